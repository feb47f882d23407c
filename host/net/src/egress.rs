//! Connections, datagrams and look-ups that leave the cluster.
//!
//! `minicloud_core::egress` decides what the rules allow, and a [`crate::Gateway`] owns the sockets. The
//! gateway needs an [`EgressPermit`] for each socket, so no traffic can bypass the check.
mod advice;
mod flows;
mod host;
mod look_up;
mod permit;
mod refusals;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, OnceLock};

use minicloud_core::egress::Policy;
use minicloud_core::spec::Egress;

use crate::connection::Connection;
use crate::error::NetError;
use crate::monitor;
use crate::route_table::RouteTable;
use crate::switch::Switch;
use crate::task::Task;
pub use flows::FlowReceiver;
pub(crate) use flows::Flows;
pub(crate) use host::first_to_connect;
use look_up::LookedUp;
pub(crate) use look_up::normal_form;
pub use permit::EgressPermit;
use refusals::Refusals;

/// It is reserved for hosts behind a translator, and never appears in a packet (RFC 7335).
const ADDRESS_WITHOUT_NETWORK: Ipv4Addr = Ipv4Addr::new(192, 0, 0, 2);

/// The egress settings of a task, and what it has tried so far.
#[derive(Debug, Default)]
pub(crate) struct TaskEgress {
    pub(crate) settings: OnceLock<Egress>,
    pub(crate) looked_up: LookedUp,
    pub(crate) refusals: Refusals,
}

impl TaskEgress {
    pub(crate) fn new(counter: monitor::Refusals) -> TaskEgress {
        let mut egress = TaskEgress::default();
        egress.refusals.counter = counter;
        egress
    }

    pub(crate) fn settings(&self) -> &Egress {
        self.settings.get_or_init(Egress::default)
    }
}

impl Task {
    fn policy<'a>(&'a self, table: &'a RouteTable) -> Policy<'a> {
        let networks = self
            .addresses
            .keys()
            .filter(|id| table.ingress() != Some(**id));

        // A network can be removed while its last tasks stop. It may have been internal.
        let are_internal = networks.map(|id| {
            table
                .networks
                .get(id)
                .is_none_or(|network| network.internal)
        });
        Policy::new(self.egress.settings(), &table.egress, are_internal)
    }

    /// Whether an address is in the subnet of a network over which this task can connect.
    pub(crate) fn is_on_own_network(&self, table: &RouteTable, ip: IpAddr) -> bool {
        let IpAddr::V4(ip) = ip else {
            return false;
        };
        let mut networks = self
            .addresses
            .keys()
            .filter_map(|id| table.networks.get(id));
        networks.any(|network| network.subnet.contains(&ip) && table.dialable(network.id))
    }

    /// Whether traffic to an address is meant for the outside, if no socket of the task is bound to it.
    /// A loopback address means the task itself, unless a rule opens it.
    pub(crate) fn is_outside(&self, table: &RouteTable, remote: SocketAddr) -> bool {
        let ip = remote.ip().to_canonical();
        if ip.is_loopback() {
            self.policy(table).opens(ip, Some(remote.port()))
        } else {
            !self.is_on_own_network(table, ip)
        }
    }

    /// Returns the address that the task sees as its own in traffic with the outside. As behind a NAT
    /// router, the peer sees another one.
    pub(crate) fn address_towards_outside(&self) -> Ipv4Addr {
        let first = self.addresses.values().next();
        first.copied().unwrap_or(ADDRESS_WITHOUT_NETWORK)
    }

    /// Returns the source address of a socket that is bound to `bound`.
    pub(crate) fn outside_source(
        &self,
        bound: Option<IpAddr>,
        remote: IpAddr,
    ) -> Result<IpAddr, NetError> {
        match bound {
            Some(ip) if ip.is_loopback() && !remote.is_loopback() => Err(NetError::Unreachable),
            Some(ip) if !ip.is_unspecified() => Ok(ip),
            _ if remote.is_loopback() => Ok(remote),
            _ => Ok(self.address_towards_outside().into()),
        }
    }
}

impl Switch {
    /// Whether a TCP connection of the task to this address would leave the cluster.
    pub(crate) fn connects_outside(&self, task: &Task, remote: SocketAddr) -> bool {
        let is_own_port = remote.ip().is_loopback() && task.ports.listener(remote).is_some();
        !is_own_port && task.is_outside(&self.routes(), remote)
    }

    /// Reports a loopback port that leads nowhere. Clients of `localhost` try both address families, so
    /// the port must be closed in both.
    pub(crate) fn explain_closed_loopback(&self, task: &Task, remote: SocketAddr) {
        let is_closed = |ip: IpAddr| {
            let address = SocketAddr::new(ip, remote.port());
            task.ports.listener(address).is_none() && !task.is_outside(&self.routes(), address)
        };

        let addresses = [
            remote.ip(),
            Ipv4Addr::LOCALHOST.into(),
            Ipv6Addr::LOCALHOST.into(),
        ];
        if self.gateway().is_ok() && addresses.into_iter().all(is_closed) {
            task.egress.explain_loopback(remote);
        }
    }

    /// Connects to a server outside the cluster. `names` have resolved to its address. By default,
    /// they are those that the sockets of the task have looked up.
    pub(crate) async fn connect_outside(
        &self,
        task: &Arc<Task>,
        source: SocketAddr,
        remote: SocketAddr,
        names: Option<&[String]>,
        first: &[u8],
    ) -> Result<Connection, NetError> {
        let names = match names {
            Some(names) => names.to_vec(),
            None => task.egress.looked_up.names(remote.ip()),
        };
        let mut permit = EgressPermit::new(self, task, remote, names)?;

        let capacity_bytes = task.registry.pipe_capacity_bytes();
        let (mut near, far) = Connection::pair_with_capacity(source, remote, capacity_bytes);
        near.set_outside(&task.registry.allowance.account, permit.add_user());
        near.writer.push_copy(first)?;

        self.gateway()?.connect(permit, far).await?;
        Ok(near)
    }
}
