//! What the dashboard shows: the cluster with its current load, and the load of the past.
use minicloud_core::access::UserRole;
use minicloud_core::deployment::DeploymentState;
use minicloud_core::id::ClusterId;
use minicloud_core::state::UpdateProgress;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{
    CertificateDetail, NodeSummary, Problem, ServiceSummary, TaskSummary, VolumeCopy, VolumeSummary,
};

/// `GET /v1/overview`. Rates are averages over the last few seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Overview {
    /// The clock of the manager.
    pub now_ms: Timestamp,
    pub cluster_id: ClusterId,
    /// The hostname of the manager that has answered.
    pub manager: String,
    /// Without a quorum, the rest can be outdated.
    pub has_quorum: bool,
    /// Absent for the owner of a manager's socket.
    pub user: Option<String>,
    pub role: UserRole,
    /// Why this session of the dashboard gets no files, SQL, secrets and users, and how to get one that does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restriction: Option<String>,
    pub nodes: Vec<NodeOverview>,
    pub services: Vec<ServiceOverview>,
    /// The stacks that have a history, also those without services.
    pub stacks: Vec<StackOverview>,
    /// Each pair that has exchanged a request since its nodes started.
    pub calls: Vec<Call>,
    /// The service that limits the others.
    pub bottleneck: Option<String>,
    pub volumes: Vec<VolumeOverview>,
    pub routes: Vec<RouteOverview>,
    pub certificates: Vec<CertificateDetail>,
    /// The worst comes first.
    pub problems: Vec<Problem>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeOverview {
    #[serde(flatten)]
    pub summary: NodeSummary,
    #[serde(flatten)]
    pub facts: NodeFacts,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServiceOverview {
    #[serde(flatten)]
    pub summary: ServiceSummary,
    #[serde(flatten)]
    pub facts: ServiceFacts,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VolumeOverview {
    #[serde(flatten)]
    pub summary: VolumeSummary,
    /// The leading copy comes first. Only `GET /v1/volumes/{volume}` has the progress of a repair.
    pub copy_details: Vec<VolumeCopy>,
    /// The space that it uses, as its size limit counts it. Absent until its node has measured that.
    #[serde(default)]
    pub used_bytes: Option<u64>,
    /// Whether the caller may read and replace its data.
    #[serde(default)]
    pub is_own: bool,
    /// How long its data would be kept if a restore replaced it. With 0, it would be deleted at once.
    #[serde(default)]
    pub kept_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct StackOverview {
    pub name: String,
    /// The state of its newest deployment.
    pub state: DeploymentState,
    /// Whether the caller may deploy it.
    pub is_own: bool,
}

/// The measurements are absent if the node does not answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct NodeFacts {
    pub version: String,
    pub tasks_running: usize,
    pub cores: f64,
    pub memory_total_bytes: u64,
    pub cores_used: Option<f64>,
    pub memory_bytes: Option<u64>,
    pub disk_free_bytes: Option<u64>,
    pub disk_total_bytes: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ServiceFacts {
    pub stack: Option<String>,
    /// The latest update or rollback.
    pub update: Option<UpdateProgress>,
    /// The running tasks that have the current settings.
    pub tasks_updated: u32,
    pub tasks_sleeping: u64,
    pub can_roll_back: bool,
    /// Whether the caller may change the service, and read its logs.
    pub is_own: bool,
    /// Whether it has the image `sqlite`.
    pub is_database: bool,
    /// Whether it does its work once, as a migration does. A change of its tasks runs it again.
    pub runs_once: bool,
    /// The volumes that get a snapshot before such a change.
    pub snapshots: Vec<String>,
    /// The names of its secrets. Only its owners get them.
    pub secrets: Vec<String>,
    /// The requests as its tasks answer them.
    pub traffic: Traffic,
    pub requests_queued: u64,
    pub cores_used: f64,
    pub memory_bytes: u64,
}

/// A request lasts until its response begins. For other protocols than HTTP, it lasts until the first byte of the answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Traffic {
    pub requests_per_second: f64,
    /// The requests that got no response, or a status of 500 or more.
    pub errors_per_second: f64,
    /// The mean. Absent without requests.
    pub latency_ms: Option<f64>,
    pub latency_p95_ms: Option<f64>,
}

/// The requests from one service to another, as the caller sees them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Call {
    /// Absent for clients outside the cluster.
    pub from: Option<String>,
    /// Absent for servers outside the cluster.
    pub to: Option<String>,
    pub traffic: Traffic,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RouteOverview {
    pub host: String,
    pub path: String,
    pub service: String,
    /// Absent if no node answers for routes.
    pub url: Option<String>,
    pub problem: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct TaskPageQuery {
    pub service: Option<String>,
    pub node: Option<String>,
    /// A part of the name, the node, the state or the error.
    pub search: String,
    /// Includes the tasks that have ended.
    pub all: bool,
    pub offset: usize,
    /// The default is 100, and the maximum 1,000.
    pub limit: Option<usize>,
}

/// `GET /v1/overview/tasks`
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct TaskPage {
    /// The number of tasks on all pages.
    pub total: usize,
    pub tasks: Vec<TaskSummary>,
}

/// Without a service or a node, it selects the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct HistoryQuery {
    pub service: Option<String>,
    pub node: Option<String>,
    /// The period until now. The default is one hour, and the maximum 24.
    pub seconds: Option<u64>,
}

/// `GET /v1/history`. All lists have the same length. A value is `null` where the manager has measured nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct History {
    pub at_ms: Vec<Timestamp>,
    pub requests_per_second: Vec<Option<f32>>,
    pub errors_per_second: Vec<Option<f32>>,
    pub latency_ms: Vec<Option<f32>>,
    pub latency_p95_ms: Vec<Option<f32>>,
    pub cores_used: Vec<Option<f32>>,
    pub memory_bytes: Vec<Option<f32>>,
    pub tasks: Vec<Option<f32>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct DashboardLoginQuery {
    /// The link will not lead to the host name of the dashboard, so no worker sees it.
    pub direct: bool,
}

/// `POST /v1/dashboard/logins`
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DashboardLogin {
    /// Works once. A link to the dashboard ends with `/#login=CODE`.
    pub code: String,
    /// The address of the dashboard, if it has a host name.
    pub url: Option<String>,
    /// Why that address does not work yet.
    pub warnings: Vec<String>,
}

impl NodeOverview {
    pub fn new(summary: NodeSummary, facts: NodeFacts) -> NodeOverview {
        NodeOverview { summary, facts }
    }
}

impl ServiceOverview {
    pub fn new(summary: ServiceSummary, facts: ServiceFacts) -> ServiceOverview {
        ServiceOverview { summary, facts }
    }
}

impl VolumeOverview {
    pub fn new(summary: VolumeSummary, copy_details: Vec<VolumeCopy>) -> VolumeOverview {
        VolumeOverview {
            summary,
            copy_details,
            used_bytes: None,
            is_own: false,
            kept_ms: 0,
        }
    }
}
