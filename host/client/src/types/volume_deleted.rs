//! Volumes that were removed, and whose data is kept for a while.
use minicloud_core::id::{Index, VolumeId};
use minicloud_core::spec::Labels;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// `GET /v1/deleted-volumes`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DeletedVolume {
    pub id: VolumeId,
    /// The name that the volume or the snapshot had.
    pub name: String,
    pub node: Option<String>,
    pub labels: Labels,
    pub deleted_at_ms: Timestamp,
    /// A full disk can end it earlier.
    pub expires_at_ms: Timestamp,
    /// Whether it belongs to a stack that the caller may not change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_foreign: bool,
}

/// `DELETE /v1/volumes/{volume}`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct RemoveVolume {
    /// Delete the data at once. This also accepts a volume that was removed earlier.
    pub purge: bool,
}

/// `POST /v1/volumes/{volume}/undelete`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UndeleteVolume {
    /// The default is the name that it had.
    pub name: Option<String>,
    /// Removes a volume that has the name, and restarts its task. Without this, such a volume is an error.
    pub force: bool,
    /// The request is refused unless the volume that it replaces has this id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<VolumeId>,
}

/// `POST /v1/volumes/{volume}/external`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ExternalVolume {
    /// Whether the volume has the label `minicloud.compose.external`.
    pub is_external: bool,
}

/// The response to a request that can remove a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ChangedVolume {
    /// The index of the change in the log.
    pub index: Index,
    pub warnings: Vec<String>,
    /// The removed volume, if its data is kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<DeletedVolume>,
}
