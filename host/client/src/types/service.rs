//! Services: the requests that create and change them, and their descriptions in responses.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use minicloud_core::automation::{Runs, Sizing};
use minicloud_core::id::{Index, ServiceId};
use minicloud_core::spec::{
    Autoscale, EndpointMode, HttpRoute, Labels, Mount, PublishedPort, ServiceChange, ServiceMode,
    ServiceSpec,
};
use minicloud_core::state::UpdateProgress;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{FileUse, ScheduleStatus};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceSummary {
    pub id: ServiceId,
    pub name: String,
    pub mode: Mode,
    pub replicas_running: u32,
    /// For a job, the maximum number of tasks that run at the same time.
    pub replicas_desired: u32,
    /// Only present for a job.
    #[serde(default)]
    pub job: Option<JobCount>,
    pub image: String,
    pub ports: Vec<PublishedPort>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub routes: Vec<HttpRoute>,
    /// The percentage of the requests on shared routes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<u8>,
    #[serde(default)]
    pub labels: Labels,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub autoscale: Option<Autoscale>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<ScheduleStatus>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    #[default]
    Replicated,
    Global,
    ReplicatedJob,
    GlobalJob,
}

impl Mode {
    /// Whether the service is a job, so that its tasks are expected to end.
    pub fn is_job(self) -> bool {
        matches!(self, Mode::ReplicatedJob | Mode::GlobalJob)
    }

    /// Whether the service has one task per node, so that it has no number of replicas.
    pub fn is_per_node(self) -> bool {
        matches!(self, Mode::Global | Mode::GlobalJob)
    }
}

impl From<ServiceMode> for Mode {
    fn from(mode: ServiceMode) -> Mode {
        match mode {
            ServiceMode::Replicated { .. } => Mode::Replicated,
            ServiceMode::Global => Mode::Global,
            ServiceMode::ReplicatedJob { .. } => Mode::ReplicatedJob,
            ServiceMode::GlobalJob => Mode::GlobalJob,
        }
    }
}

/// The progress of a job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobCount {
    /// The number of complete tasks.
    pub completed: u32,
    /// The number of tasks that must complete.
    pub total: u32,
}

/// `GET /v1/services/{service}`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServiceDetail {
    #[serde(flatten)]
    pub summary: ServiceSummary,
    pub spec: ServiceSpec,
    pub previous_spec: Option<ServiceSpec>,
    /// The virtual IP of the service on each network.
    pub vips: Vec<ServiceVip>,
    pub update: Option<UpdateProgress>,
    /// Why the service cannot get its virtual IPs or published ports. Empty if it can.
    #[serde(default)]
    pub missing_endpoint: String,
    /// The published ports that a node could not open.
    #[serde(default)]
    pub port_problems: Vec<PortProblem>,
    /// The address of each route, with the port of one node that answers for it.
    #[serde(default)]
    pub urls: Vec<String>,
    /// What users must know about the routes, such as nodes that use other ports.
    #[serde(default)]
    pub route_warnings: Vec<String>,
    /// Whether a node has not received the routes or their certificates yet.
    #[serde(default)]
    pub routes_pending: bool,
    /// The last decision of the autoscaler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sizing: Option<Sizing>,
    /// Empty without a schedule.
    #[serde(default, skip_serializing_if = "Runs::is_empty")]
    pub runs: Runs,
    pub created_at_ms: Timestamp,
    pub updated_at_ms: Timestamp,
    pub version: Index,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceVip {
    /// The name of the network.
    pub network: String,
    #[schema(value_type = Option<String>)]
    pub address: Option<Ipv4Addr>,
}

/// A published port that a node could not open. The node tries again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PortProblem {
    /// The hostname of the node.
    pub node: String,
    /// The address and protocol, such as `0.0.0.0:8000/tcp`.
    pub listen: String,
    pub error: String,
}

/// `POST /v1/services`. The manager that processes the request replaces names of networks, secrets
/// and configs with their ids.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreateService {
    /// The default is derived from the name of the image.
    #[serde(default)]
    pub name: Option<String>,
    /// The name of an image, such as `redis`, or the digest (`sha256:…`) of a component that was
    /// uploaded with `POST /v1/images`.
    pub image: String,
    /// The text that is shown instead of a digest, for example the path of the file.
    #[serde(default)]
    pub image_name: Option<String>,
    #[serde(default)]
    pub mode: Mode,
    /// The number of replicas, by default 1. For a replicated job, the number of tasks that must
    /// complete. Services with one task per node do not support it.
    #[serde(default)]
    pub replicas: Option<u32>,
    /// The maximum number of tasks of a replicated job that run at the same time. By default, and
    /// if it is 0, all run at the same time.
    #[serde(default)]
    pub max_concurrent: Option<u32>,
    #[serde(default)]
    pub networks: Vec<String>,
    /// Whether a user runs the service in the foreground, as with `minicloud run`. Its networks
    /// must then be attachable.
    #[serde(default)]
    pub foreground: bool,
    /// Whether the client attaches to the task with `POST /v1/services/{service}/console`.
    #[serde(default)]
    pub console: bool,
    /// A service from which a job that runs once takes its image and all its settings, except ports, routes and
    /// aliases. The request then needs a `name`. It can also have `labels`, `console`, `args`, further `env`, and the
    /// `settings` `entrypoint`, `workdir` and `beside`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<String>,
    /// The additional names of the service on each network.
    #[serde(default)]
    pub aliases: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    pub endpoint_mode: EndpointMode,
    #[serde(default)]
    pub ports: Vec<PublishedPort>,
    /// The HTTP routes, such as `shop.example.com/api,port=8080`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub routes: Vec<HttpRoute>,
    /// The percentage of the requests that the service gets on routes that other services have too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<u8>,
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    #[serde(default)]
    pub args: Vec<String>,
    #[serde(default)]
    pub mounts: Vec<Mount>,
    #[serde(default)]
    pub secrets: Vec<FileUse>,
    #[serde(default)]
    pub configs: Vec<FileUse>,
    /// The buckets of `wasi:keyvalue`, such as `default=redis://redis:6379,password-secret=NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keyvalue: Vec<String>,
    /// The placement constraints, such as `node.role==worker`.
    #[serde(default)]
    pub constraints: Vec<String>,
    /// The placement preferences, such as `spread=node.labels.zone`. The first one is the most
    /// important.
    #[serde(default)]
    pub placement_preferences: Vec<String>,
    #[serde(default)]
    pub labels: Labels,
    #[serde(flatten)]
    pub change: ServiceChange,
}

/// `POST /v1/services/{service}/update`. Absent fields do not change. Each `*_rm` field takes
/// effect before its `*_add` field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct UpdateService {
    /// The version of the service that the change is based on. If the service has another version,
    /// the request is rejected. By default, the change applies to any version.
    #[serde(default)]
    pub version: Option<Index>,
    #[serde(default)]
    pub image: Option<String>,
    #[serde(default)]
    pub image_name: Option<String>,
    #[serde(default)]
    pub mode: Option<Mode>,
    #[serde(default)]
    pub replicas: Option<u32>,
    /// 0 means that all tasks run at the same time.
    #[serde(default)]
    pub max_concurrent: Option<u32>,
    #[serde(default)]
    pub networks_add: Vec<String>,
    #[serde(default)]
    pub networks_rm: Vec<String>,
    #[serde(default)]
    pub endpoint_mode: Option<EndpointMode>,
    #[serde(default)]
    pub ports_add: Vec<PublishedPort>,
    /// The target ports of the ports to remove, as in `--publish-rm 80`.
    #[serde(default)]
    pub ports_rm: Vec<u16>,
    /// A new route replaces the one with the same host and path.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub routes_add: Vec<HttpRoute>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub routes_rm: Vec<HttpRoute>,
    /// The percentage of the requests that the service gets on routes that other services have too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<u8>,
    /// Removes the weight.
    #[serde(default)]
    pub weight_rm: bool,
    #[serde(default)]
    pub env_add: BTreeMap<String, String>,
    #[serde(default)]
    pub env_rm: Vec<String>,
    #[serde(default)]
    pub args: Option<Vec<String>>,
    #[serde(default)]
    pub mounts_add: Vec<Mount>,
    /// The target paths of the mounts to remove.
    #[serde(default)]
    pub mounts_rm: Vec<String>,
    #[serde(default)]
    pub secrets_add: Vec<FileUse>,
    /// The names or ids of the secrets to remove.
    #[serde(default)]
    pub secrets_rm: Vec<String>,
    #[serde(default)]
    pub configs_add: Vec<FileUse>,
    /// The names or ids of the configs to remove.
    #[serde(default)]
    pub configs_rm: Vec<String>,
    /// A new bucket replaces the one with the same name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keyvalue_add: Vec<String>,
    /// The names of the buckets to remove.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keyvalue_rm: Vec<String>,
    #[serde(default)]
    pub constraints_add: Vec<String>,
    #[serde(default)]
    pub constraints_rm: Vec<String>,
    #[serde(default)]
    pub placement_preferences_add: Vec<String>,
    #[serde(default)]
    pub placement_preferences_rm: Vec<String>,
    #[serde(default)]
    pub labels_add: Labels,
    #[serde(default)]
    pub labels_rm: Vec<String>,
    /// Replaces all tasks, even if nothing else has changed.
    #[serde(default)]
    pub force: bool,
    #[serde(flatten)]
    pub change: ServiceChange,
}

/// `POST /v1/services/{service}/rollback`
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RollbackService {
    /// The version of the service that is replaced. If the service has another version, the request
    /// is rejected. By default, any version is replaced.
    #[serde(default)]
    pub version: Option<Index>,
}

/// `POST /v1/services/scale`. If one of the services is rejected, none changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ScaleServices {
    /// The number of replicas by the name or id of the service.
    pub services: BTreeMap<String, u32>,
}
