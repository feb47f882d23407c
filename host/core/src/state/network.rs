//! Networks: their rows, and the commands that create and remove them.
use std::net::Ipv4Addr;
use std::sync::Arc;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

use crate::access::ObjectKey;
use crate::command::Rejection;
use crate::id::{Index, NetworkId};
use crate::limits;
use crate::spec::{EgressRule, NetworkSpec};
use crate::state::Rule;
use crate::time::Timestamp;

use super::{ClusterState, Row, RowKey, Writer, find, validate};

/// The name of the built-in network that connects published ports to tasks.
pub const INGRESS: &str = "ingress";
/// The name of a built-in network that only clusters from before version 0.3 have.
pub(super) const EGRESS: &str = "egress";
/// Tasks get their addresses on `ingress` from this reserved range once its subnet is full. No other network can
/// overlap it, and nobody dials these addresses.
const INGRESS_OVERFLOW: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::new(240, 0, 0, 0), 8);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Network {
    pub id: NetworkId,
    pub spec: NetworkSpec,
    /// The subnet. It is `None` until the allocator has chosen one.
    pub subnet: Option<Ipv4Net>,
    /// The last allocated address. The search for a free address continues after it, so that
    /// addresses are not reused soon.
    #[serde(default)]
    pub cursor: Option<Ipv4Addr>,
    pub created_at: Timestamp,
    pub version: Index,
}

impl Network {
    pub fn is_ingress(&self) -> bool {
        self.spec.name == INGRESS
    }
}

impl Writer<'_> {
    pub(super) fn create_network(
        &mut self,
        id: NetworkId,
        spec: &NetworkSpec,
    ) -> Result<(), Rejection> {
        let name = &spec.name;
        validate::network(spec, self.state.cluster_version())?;
        self.state
            .check_preview_labels("network", name, &spec.labels)?;

        if name == INGRESS || (name == EGRESS && self.state.egress_network().is_some()) {
            return Err(Rejection::Conflict(validate::built_in(name)));
        }
        if self.state.network_named(name).is_some() {
            return Err(Rejection::Conflict(format!(
                "network '{name}' already exists; choose another name, or remove it with 'minicloud network rm {name}'"
            )));
        }
        validate::fresh_id("network", self.state.networks.contains_key(&id))?;
        if let Some(subnet) = spec.subnet {
            self.check_subnet(subnet)?;
        }

        self.put_network(id, spec);
        self.record_owner(ObjectKey::Network(id));
        Ok(())
    }

    fn check_subnet(&self, subnet: Ipv4Net) -> Result<(), Rejection> {
        validate::subnet(subnet)?;

        let Some(other) = self.state.network_overlapping(subnet) else {
            return Ok(());
        };
        let other_subnet = match other.subnet {
            Some(subnet) => subnet.to_string(),
            None => "no subnet yet".to_owned(),
        };
        Err(Rejection::Conflict(format!(
            "subnet {subnet} overlaps network '{}' ({other_subnet}); choose another subnet with --subnet",
            other.spec.name
        )))
    }

    pub(super) fn put_network(&mut self, id: NetworkId, spec: &NetworkSpec) {
        let network = Network {
            id,
            spec: spec.clone(),
            subnet: spec.subnet,
            cursor: None,
            created_at: self.at,
            version: self.index,
        };
        self.put(Row::Network(Arc::new(network)));
    }

    pub(super) fn remove_network(&mut self, id: NetworkId) -> Result<(), Rejection> {
        let Some(network) = self.state.networks.get(&id) else {
            return Err(find::no_such("network", id));
        };
        let name = &network.spec.name;
        if network.is_ingress() || self.state.egress_network() == Some(id) {
            return Err(Rejection::Invalid(format!(
                "network '{name}' is built in and cannot be removed"
            )));
        }

        let mut users = Vec::new();
        for service in self.state.services.values() {
            if service.spec.networks.iter().any(|at| at.network == id) {
                users.push(service.spec.name.as_str());
            }
        }
        if let Some(users) = validate::list_services(&users) {
            return Err(Rejection::Conflict(format!(
                "network '{name}' is used by {users}; it can be removed when no service uses it"
            )));
        }

        self.remove(RowKey::Network(id));
        Ok(())
    }
}

impl ClusterState {
    pub(crate) fn network_named(&self, name: &str) -> Option<&Arc<Network>> {
        let mut networks = self.networks.values();
        networks.find(|network| network.spec.name == name)
    }

    /// Returns a network whose subnet shares addresses with `subnet`.
    pub(crate) fn network_overlapping(&self, subnet: Ipv4Net) -> Option<&Arc<Network>> {
        let overlaps = |other: Ipv4Net| other.contains(&subnet) || subnet.contains(&other);
        self.networks
            .values()
            .find(|network| network.subnet.is_some_and(overlaps))
    }

    /// Returns the first free subnet of the address pool that none of the rules `also` covers either.
    pub fn free_subnet(&self, also: &[EgressRule]) -> Option<Ipv4Net> {
        let pool = self.cluster.as_ref()?.settings.address_pool;

        // A pool with room for fewer than 16 subnets of the usual size is divided into 16 smaller ones.
        let prefix_of_sixteenth = (pool.prefix_len() + 4).min(limits::SUBNET_PREFIX_MAX);
        let prefix = limits::SUBNET_PREFIX.max(prefix_of_sixteenth);
        let mut subnets = pool.subnets(prefix).ok()?;
        subnets.find(|subnet| {
            self.is_free_subnet(*subnet) && !also.iter().any(|rule| rule.overlaps(*subnet))
        })
    }

    pub(super) fn is_free_subnet(&self, subnet: Ipv4Net) -> bool {
        self.network_overlapping(subnet).is_none() && self.rule_overlapping(subnet).is_none()
    }

    /// Returns the ranges from which the addresses of a network come, in the order in which they are used.
    pub(crate) fn address_ranges(&self, id: NetworkId) -> impl Iterator<Item = Ipv4Net> {
        let subnet = self.networks.get(&id).and_then(|network| network.subnet);
        let overflows = self.ingress_network() == Some(id) && self.follows(Rule::IngressOverflow);
        let overflow = subnet.filter(|_| overflows).map(|_| INGRESS_OVERFLOW);
        subnet.into_iter().chain(overflow)
    }

    /// Returns the id of the built-in network that connects published ports to tasks.
    pub fn ingress_network(&self) -> Option<NetworkId> {
        self.cluster
            .as_ref()
            .map(|cluster| cluster.settings.ingress_network)
    }
}
