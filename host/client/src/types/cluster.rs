//! General information about the cluster and the node.
use std::net::SocketAddr;
use std::path::PathBuf;

use minicloud_core::automation::Rebalancing;
use minicloud_core::certificate::AcmeChange;
use minicloud_core::copies::VolumeDefaultsChange;
use minicloud_core::id::{ClusterId, NodeId};
use minicloud_core::monitoring::{MonitoringChange, MonitoringSettings};
use minicloud_core::spec::{Egress, EgressChange, HttpsChange, HttpsSettings, RouteClientsChange};
use minicloud_core::state::Role;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ManagerStatus;

/// `GET /v1/version`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Version {
    pub version: String,
    pub api_version: String,
    pub os: String,
    pub arch: String,
}

/// `GET /v1/info`. A worker leaves out what only managers know.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Info {
    pub node_id: NodeId,
    pub hostname: String,
    pub role: Role,
    /// Whether this node was removed from the cluster. What it knows about the cluster is then outdated.
    #[serde(default)]
    pub removed: bool,
    pub cluster_id: ClusterId,
    pub leader: Option<LeaderSummary>,
    /// The managers that this node knows.
    pub managers: Vec<ManagerSummary>,
    /// The number of nodes in the cluster.
    pub nodes: usize,
    /// The number of nodes that are ready.
    pub nodes_ready: usize,
    pub services: Option<usize>,
    /// The number of running tasks in the cluster.
    pub tasks_running: Option<usize>,
    /// The default rules for services, and the certificates that all tasks trust.
    #[serde(default)]
    pub egress: Egress,
    /// Which nodes answer for routes, and on which ports.
    #[serde(default)]
    pub https: Option<HttpsSettings>,
    /// The contact address for ACME, if ACME is on.
    #[serde(default)]
    pub acme_email: Option<String>,
    #[serde(default)]
    pub acme_directory: Option<String>,
    /// The number of copies of a new volume.
    #[serde(default)]
    pub volume_copies: Option<u32>,
    /// A copy of a volume that is away or behind for this long is created again on another node.
    #[serde(default)]
    pub volume_replace_after_ms: Option<u64>,
    /// The address at which other nodes reach this node.
    #[schema(value_type = String)]
    pub address: SocketAddr,
    /// The UDP address on which the node listens for other nodes.
    #[schema(value_type = String)]
    pub listen_address: SocketAddr,
    /// The IP address on which the node listens for published ports. `0.0.0.0` means all addresses.
    #[schema(value_type = String)]
    pub ingress_address: std::net::IpAddr,
    /// Why an address of this node does not work, and what to do.
    #[serde(default)]
    pub address_problems: Vec<String>,
    /// The address at which the node answers DNS queries.
    #[schema(value_type = Option<String>)]
    pub dns_address: Option<SocketAddr>,
    /// Why the node does not answer DNS queries at the default address.
    #[serde(default)]
    pub dns_problem: Option<String>,
    /// The address at which the node serves `/metrics`.
    #[serde(default)]
    #[schema(value_type = Option<String>)]
    pub metrics_address: Option<SocketAddr>,
    /// Why the node does not serve them.
    #[serde(default)]
    pub metrics_problem: Option<String>,
    /// Only managers know these settings.
    #[serde(default, skip_serializing_if = "Rebalancing::is_default")]
    pub rebalancing: Rebalancing,
    #[serde(default)]
    pub monitoring: MonitoringSettings,
    /// The URL of the webhook, without its path.
    #[serde(default)]
    pub notify: Option<String>,
    /// Why this node does not use the route ports of the cluster.
    #[serde(default)]
    pub route_problems: Vec<String>,
    /// Why connections to other nodes fail, if the cause is a wrong clock or a small MTU.
    #[serde(default)]
    pub connection_problems: Vec<String>,
    #[schema(value_type = String)]
    pub data_dir: PathBuf,
    pub pid: u32,
    pub version: String,
}

impl Info {
    /// What a node that was removed writes to its log, and what the command line prints for it.
    pub const REMOVED_WARNING: &str = "this node was removed from the cluster, so it runs no tasks; \
        run 'minicloud leave', and join it again if you need it";
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LeaderSummary {
    pub id: NodeId,
    pub hostname: String,
    #[schema(value_type = String)]
    pub address: SocketAddr,
    pub term: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ManagerSummary {
    pub id: NodeId,
    pub hostname: String,
    #[schema(value_type = String)]
    pub address: SocketAddr,
    /// Absent in the response of a worker.
    pub status: Option<ManagerStatus>,
}

/// `POST /v1/update`. Absent fields do not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UpdateCluster {
    #[serde(default)]
    pub egress: EgressChange,
    #[serde(default)]
    pub https: HttpsChange,
    #[serde(default)]
    pub acme: AcmeChange,
}

/// `POST /v1/settings`. Absent fields do not change.
///
/// Unlike `POST /v1/update`, it fails if the node does not know a group of settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpdateSettings {
    pub egress: EgressChange,
    pub https: HttpsChange,
    pub acme: AcmeChange,
    pub route_clients: RouteClientsChange,
    pub volumes: VolumeDefaultsChange,
    #[serde(skip_serializing_if = "MonitoringChange::is_empty")]
    pub monitoring: MonitoringChange,
    /// The URL of the webhook. An empty text removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notify: Option<String>,
    /// Whether the cluster evens out its load by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rebalance: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rebalance_after_ms: Option<u64>,
    /// The domain of the host names of previews. An empty text selects the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preview_domain: Option<String>,
}

impl From<UpdateCluster> for UpdateSettings {
    fn from(change: UpdateCluster) -> UpdateSettings {
        UpdateSettings {
            egress: change.egress,
            https: change.https,
            acme: change.acme,
            ..UpdateSettings::default()
        }
    }
}

/// `POST /v1/leave`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Left {
    /// What the other managers need to work without this node.
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// `GET /v1/join-token/{role}`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JoinToken {
    pub role: Role,
    pub token: String,
    /// The address of this node. A new node can use it to join.
    #[schema(value_type = String)]
    pub address: SocketAddr,
}
