//! Networks.
use ipnet::Ipv4Net;
use minicloud_core::id::NetworkId;
use minicloud_core::spec::{EgressRule, Labels};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkSummary {
    pub id: NetworkId,
    pub name: String,
    /// Always `overlay`.
    pub driver: String,
    /// Always `cluster`.
    pub scope: String,
    /// Absent until the cluster has chosen it, a moment after the creation of the network.
    #[schema(value_type = Option<String>)]
    pub subnet: Option<Ipv4Net>,
    pub internal: bool,
    pub attachable: bool,
    #[serde(default)]
    pub labels: Labels,
}

/// `GET /v1/networks/{network}`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NetworkDetail {
    #[serde(flatten)]
    pub summary: NetworkSummary,
    /// The names of the services on the network.
    pub services: Vec<String>,
    /// The number of tasks that have an address on the network and are not stopping.
    pub tasks: usize,
    pub created_at_ms: Timestamp,
}

/// `POST /v1/networks`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateNetwork {
    pub name: String,
    /// The driver. Only `overlay` is supported, which is the default.
    #[serde(default)]
    pub driver: Option<String>,
    #[serde(default)]
    #[schema(value_type = Option<String>)]
    pub subnet: Option<Ipv4Net>,
    /// The egress rules of services that do not exist yet. The cluster chooses a subnet outside them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub avoid: Vec<EgressRule>,
    #[serde(default)]
    pub internal: bool,
    #[serde(default)]
    pub attachable: bool,
    #[serde(default)]
    pub labels: Labels,
}
