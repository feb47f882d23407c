//! How tasks reach the HTTP routes of the cluster by their names. This needs no egress rule.
//!
//! A socket looks a name up before it names a port, and the mail server of `example.com` can be outside
//! although its web site is a route. Each name therefore resolves to a reserved address of its own, and the
//! port decides later where the connection goes.
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use minicloud_core::spec::RoutePorts;

use crate::connection::Connection;
use crate::egress::{first_to_connect, normal_form};
use crate::error::NetError;
use crate::route_table::RouteTable;
use crate::switch::Switch;
use crate::task::Task;
use crate::task_net::TaskNet;

/// The addresses of names are in 240.0.0.0/5, which is reserved (RFC 1112).
const NAME_ADDRESSES: Ipv4Addr = Ipv4Addr::new(240, 0, 0, 0);
const NAME_ADDRESSES_PREFIX: u32 = 5;

/// What the client of a route sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteEntry {
    /// HTTP/1 without TLS, which gets a redirect.
    Http,
    Tls,
    /// HTTP/2 for an `https` request by `wasi:http`. The node is client and server, so it needs no TLS.
    Direct,
}

impl TaskNet {
    /// Opens a [`RouteEntry::Direct`] connection. Returns `None` if no route has this host and HTTPS port.
    pub async fn connect_https_route(
        &self,
        host: &str,
        port: u16,
    ) -> Result<Option<Connection>, NetError> {
        match self.route_entry(host, port) {
            Some((remote, RouteEntry::Tls)) => self
                .enter_routes(remote, RouteEntry::Direct)
                .await
                .map(Some),
            _ => Ok(None),
        }
    }

    /// The names of services come before those of routes.
    pub(crate) fn route_entry(&self, host: &str, port: u16) -> Option<(SocketAddr, RouteEntry)> {
        let name = normal_form(host).ok()?;
        let entry = self.routes().entry(&name, port)?;
        let remote = SocketAddr::new(address_of(&name), port);
        self.resolve(host).is_err().then_some((remote, entry))
    }

    pub(crate) async fn enter_routes(
        &self,
        remote: SocketAddr,
        entry: RouteEntry,
    ) -> Result<Connection, NetError> {
        let (switch, task) = self.parts();
        if !task.registry.has_room() {
            task.count_if_full(NetError::TooManySockets);
            return Err(NetError::TooManySockets);
        }

        task.registry.traffic.count_connect();
        let source = SocketAddr::new(task.address_towards_outside().into(), task.ephemeral_port());
        let mut connection = switch.open_entry(task, source, remote, entry).await?;
        connection.attach(&task.registry)?;
        Ok(connection)
    }
}

impl Task {
    fn check_calls_routes(&self) -> Result<(), NetError> {
        if !self
            .settings
            .get()
            .is_some_and(|settings| settings.no_routes)
        {
            return Ok(());
        }

        let line = "connection to a route denied, because this is a preview; call its services by their names, or see 'minicloud preview allow --routes'";
        self.egress
            .refusals
            .report("a route".to_owned(), line.to_owned());
        Err(NetError::Denied)
    }

    /// Returns the name of a route, if the task has got this address for it.
    pub(crate) fn route_name(&self, ip: IpAddr) -> Option<String> {
        let mut names = self.egress.looked_up.names(ip).into_iter();
        names.rfind(|name| address_of(name) == ip)
    }
}

impl Switch {
    /// Connects a socket to the name of a route. Other ports than those of routes lead outside.
    pub(crate) async fn connect_route_name(
        &self,
        task: &Arc<Task>,
        source: SocketAddr,
        name: String,
        port: u16,
        first: &[u8],
    ) -> Result<Connection, NetError> {
        if let Some(entry) = self.routes().entry(&name, port) {
            let remote = SocketAddr::new(address_of(&name), port);
            let mut connection = self.open_entry(task, source, remote, entry).await?;
            connection.writer.push_copy(first)?;
            return Ok(connection);
        }

        let addresses = self.resolve_outside(task, &name, Some(port)).await?;
        let names = [name];
        let connect =
            |ip| self.connect_outside(task, source, SocketAddr::new(ip, port), Some(&names), first);
        first_to_connect(addresses, connect).await
    }

    async fn open_entry(
        &self,
        task: &Task,
        source: SocketAddr,
        remote: SocketAddr,
        entry: RouteEntry,
    ) -> Result<Connection, NetError> {
        task.check_calls_routes()?;
        let capacity_bytes = task.registry.pipe_capacity_bytes();
        let (near, far) = Connection::pair_with_capacity(source, remote, capacity_bytes);

        let sent = self.route_server()?.send((far, entry)).await;
        sent.map(|()| near).map_err(|_| NetError::Refused)
    }
}

impl RouteTable {
    /// Tasks can use every port that a client outside may need, so one URL works on all nodes.
    fn entry(&self, name: &str, port: u16) -> Option<RouteEntry> {
        let all = [
            self.https.ports,
            RoutePorts::STANDARD,
            RoutePorts::UNPRIVILEGED,
        ];
        let ports = all.into_iter().find(|ports| ports.contains(port))?;
        let entry = if port == ports.https {
            RouteEntry::Tls
        } else {
            RouteEntry::Http
        };
        self.http.has_host(name).then_some(entry)
    }
}

pub(crate) fn address_of(name: &str) -> IpAddr {
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(name) as u32;
    Ipv4Addr::from_bits(NAME_ADDRESSES.to_bits() | hash >> NAME_ADDRESSES_PREFIX).into()
}
