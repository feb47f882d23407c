//! Previews of stacks.

use minicloud_core::deployment::{DeploymentFailure, DeploymentState};
use minicloud_core::id::{DeploymentId, Index, PreviewId};
use minicloud_core::preview::{PreviewState, VolumeClone};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{CreateFile, DeployService};
use crate::image::ImageDefaults;

/// `POST /v1/stacks/{stack}/previews`
///
/// All names are those that a deployment of the stack itself would have. The manager replaces them, and leaves out
/// what a preview may not have.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DeployPreview {
    /// A random id. With it, a request whose answer was lost can be repeated.
    pub id: Option<DeploymentId>,
    /// For example `pr-42`.
    pub name: String,
    /// Clones the volumes of the stack, unless the preview has their data already.
    pub with_data: bool,
    /// Discards the data of the preview. One that has had the data of the stack gets it again.
    pub reset_data: bool,
    /// Refuses to clone if the deployed stack has no job that scrubs the data.
    pub needs_scrub: bool,
    /// Refuses to clone unless the deployed stack scrubs the data with each of these services.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scrub_jobs: Vec<String>,
    /// The default is the time that the preview had before, or else seven days.
    pub expires_in_ms: Option<u64>,
    pub services: Vec<PreviewService>,
    pub internal_networks: Vec<String>,
    /// A secret that a service uses and that is not here gets a random value.
    pub secrets: Vec<CreateFile>,
    pub configs: Vec<CreateFile>,
    /// How long a service may make no progress.
    pub timeout_ms: Option<u64>,
    pub commit: Option<String>,
    /// The path of the compose file.
    pub file: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PreviewService {
    pub deploy: DeployService,
    /// The settings of an image that was uploaded without a name.
    pub defaults: Option<ImageDefaults>,
    /// The variables whose values do not come from a compose file. One that has the value of the original is left out.
    pub private_variables: Vec<String>,
}

/// `POST /v1/stacks/{stack}/previews/{preview}/update`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpdatePreview {
    /// Counts from now, and from each later deployment.
    pub expires_in_ms: Option<u64>,
    /// Replaces the link, which ends the visits of all who have used it.
    pub new_link: bool,
}

/// `GET /v1/previews`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct PreviewQuery {
    /// Only the previews of this stack.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stack: Option<String>,
    /// Only the preview with this id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<PreviewId>,
    /// With an id: wait for some seconds until the preview has a later revision, or is gone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Index>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct PreviewSummary {
    pub id: PreviewId,
    /// For example `pr-42`.
    pub name: String,
    /// The stack that the preview is, such as `shop-pr-42`.
    pub stack: String,
    /// The stack of which it is a preview.
    pub origin: String,
    pub state: PreviewState,
    /// Whether its volumes come from the original.
    pub has_data: bool,
    /// Whether the scrub has succeeded, and has had all clones.
    pub is_scrubbed: bool,
    pub clones: Vec<VolumeClone>,
    /// The main one comes first.
    pub addresses: Vec<PreviewAddress>,
    /// Whoever has this link can visit the preview. Only its owners get it.
    pub link: Option<String>,
    /// The last deployment of the branch.
    pub deployment: DeploymentId,
    /// Absent until that deployment has begun.
    pub result: Option<DeploymentState>,
    /// Why the preview is closed. Only the owners of the original get the log.
    pub failure: Option<DeploymentFailure>,
    pub user: String,
    pub commit: Option<String>,
    pub created_at_ms: Timestamp,
    pub expires_at_ms: Timestamp,
    pub revision: Index,
    /// What the preview has not got, and how it can. Only in the response to a deployment, like `warnings`.
    pub left_out: Vec<String>,
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct PreviewAddress {
    pub service: String,
    pub url: String,
}
