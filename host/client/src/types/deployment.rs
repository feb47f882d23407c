//! Deployments of stacks. The history has no settings of services, so everybody may read it.
use minicloud_core::deployment::{
    DeploymentFailure, DeploymentKind, DeploymentOrigin, DeploymentSnapshot, DeploymentState,
    StepAction,
};
use minicloud_core::id::{DeploymentId, Index, ServiceId};
use minicloud_core::spec::{Digest, FileKind, Image};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::CreateService;

/// `POST /v1/stacks/{stack}/deployments`
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateDeployment {
    /// A random id. With it, a request whose answer was lost can be repeated.
    pub id: Option<DeploymentId>,
    /// `deploy`, `stack_deploy` or `detached`.
    pub kind: DeploymentKind,
    /// Their networks, secrets and configs must exist.
    pub services: Vec<DeployService>,
    /// The names of services of the stack that are removed.
    pub remove: Vec<String>,
    /// The jobs that scrub the data for previews. They do not run in this stack.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scrub: Vec<DeployService>,
    /// The names of the services that these jobs need.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scrub_needs: Vec<String>,
    /// How long a service may make no progress.
    pub timeout_ms: Option<u64>,
    /// Run jobs without a snapshot of the bundled databases.
    pub no_snapshot: bool,
    pub commit: Option<String>,
    /// The path of the compose file.
    pub file: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DeployService {
    pub service: CreateService,
    /// A group starts when all lower ones have converged.
    pub group: u32,
    /// Whether later groups wait until the service has completed.
    pub is_awaited: bool,
    /// The request is refused as stale if the name of the image stands for another component by now.
    pub digest: Option<Digest>,
}

/// `POST /v1/stacks/{stack}/rollback`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RollbackStack {
    /// A random id. With it, a request whose answer was lost can be repeated.
    pub id: Option<DeploymentId>,
    /// The default is the last deployment that succeeded before the current one.
    pub number: Option<u64>,
    pub timeout_ms: Option<u64>,
    /// The request is refused unless the newest deployment of the stack has this number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub newest: Option<u64>,
}

/// `POST /v1/stacks/{stack}/cancel`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct CancelQuery {
    /// The request is refused unless the running deployment has this number.
    pub number: Option<u64>,
    /// The request is refused unless the running deployment is in this state.
    pub state: Option<DeploymentState>,
}

/// `GET /v1/stacks/{stack}/deployments`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct DeploymentQuery {
    /// Only the deployment with this id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<DeploymentId>,
    /// With an id: wait for some seconds until the deployment has a later revision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Index>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DeploymentSummary {
    pub id: DeploymentId,
    pub stack: String,
    pub number: u64,
    pub kind: DeploymentKind,
    /// For a rollback, the number of the deployment to which it returns.
    pub returns_to: Option<u64>,
    pub origin: DeploymentOrigin,
    pub state: DeploymentState,
    pub started_at_ms: Timestamp,
    pub ended_at_ms: Option<Timestamp>,
    /// In the order of the deployment.
    pub services: Vec<DeployedService>,
    pub snapshots: Vec<DeploymentSnapshot>,
    pub failure: Option<DeploymentFailure>,
    /// The secrets and configs that the history no longer needed.
    #[schema(value_type = Vec<(String, String)>)]
    pub removed_files: Vec<(FileKind, String)>,
    pub revision: Index,
    /// Only in the response to the request that has started the deployment.
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DeployedService {
    pub name: String,
    /// Absent until the deployment has reached the service, like `action`.
    pub id: Option<ServiceId>,
    /// Absent if the service is removed.
    pub image: Option<Image>,
    pub action: Option<StepAction>,
    /// What was done to take the change back.
    pub undo: Option<StepAction>,
}

/// `GET /v1/stacks/{stack}/differences`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct DifferenceQuery {
    /// The number of a deployment. The default is what `to` has replaced. Without `to`, it is the last deployment that
    /// succeeded and was not a rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<u64>,
    /// The default is the services as they are now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<u64>,
    /// Instead of `from` and `to`: list what a rollback to the deployment with this number would change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollback: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ServiceDifference {
    pub service: String,
    /// `added`, `removed` or `changed`.
    pub change: String,
    /// Empty unless the service has changed. Also empty if a deployment has only undone changes that are not kept.
    pub settings: Vec<SettingDifference>,
}

/// The values are JSON. One that is absent has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SettingDifference {
    /// For example `env.LOG`.
    pub name: String,
    pub old: Option<String>,
    pub new: Option<String>,
}
