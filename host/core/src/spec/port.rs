//! Published ports: ports of tasks that clients outside the cluster can connect to.
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PublishedPort {
    /// The port on the nodes. 0 means that the cluster chooses one.
    #[serde(default)]
    pub published: u16,
    /// The port of the task.
    pub target: u16,
    #[serde(default)]
    pub protocol: Protocol,
    #[serde(default)]
    pub mode: PublishMode,
    /// The address to bind on each node. If it is `None`, each node binds its ingress address.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub address: Option<IpAddr>,
}

impl PublishedPort {
    /// Whether a node cannot bind both ports. A port that the cluster has not chosen yet clashes
    /// with no other port.
    pub fn clashes(&self, other: &PublishedPort) -> bool {
        let is_any = |address: Option<IpAddr>| address.is_none_or(|ip| ip.is_unspecified());
        let same_address =
            is_any(self.address) || is_any(other.address) || self.address == other.address;

        self.published != 0
            && self.published == other.published
            && self.protocol == other.protocol
            && same_address
    }

    /// Whether two services cannot have these ports.
    ///
    /// Two services can publish the same port in host mode, because the scheduler places their
    /// tasks on different nodes.
    pub fn excludes(&self, other: &PublishedPort) -> bool {
        self.clashes(other)
            && (self.mode == PublishMode::Ingress || other.mode == PublishMode::Ingress)
    }
}

#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Protocol {
    #[default]
    Tcp,
    Udp,
}

#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum PublishMode {
    /// Every node listens on the port and forwards connections to any task of the service.
    #[default]
    Ingress,
    /// Only nodes with a task of the service listen, and forward connections to their own task.
    Host,
}
