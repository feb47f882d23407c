//! Volumes and their copies.
use minicloud_core::copies::CopiesChange;
use minicloud_core::id::VolumeId;
use minicloud_core::spec::Labels;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::VolumeBackup;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VolumeSummary {
    pub id: VolumeId,
    pub name: String,
    /// Always `local`.
    pub driver: String,
    /// The hostname of the node that stores the data, or the leading copy. Absent until the first task that mounts the
    /// volume is assigned to a node.
    pub node: Option<String>,
    /// The size limit. Absent if the volume has none, because an older version created it.
    #[serde(default)]
    pub size_bytes: Option<u64>,
    #[serde(default)]
    pub labels: Labels,
    /// The number of copies that the volume should have.
    #[serde(default = "one")]
    pub copies: u32,
    /// The number of copies that have all data, on nodes that are not down.
    #[serde(default = "one")]
    pub copies_in_sync: u32,
    /// Whether a clone or a restore is still writing its data, or was interrupted.
    #[serde(default)]
    pub is_incomplete: bool,
}

/// `GET /v1/volumes/{volume}`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VolumeDetail {
    #[serde(flatten)]
    pub summary: VolumeSummary,
    /// The names of the services that mount the volume.
    pub services: Vec<String>,
    pub created_at_ms: Timestamp,
    /// The task waits while fewer copies are reachable.
    #[serde(default = "one")]
    pub min_copies: u32,
    /// The label over whose values the copies are spread.
    #[serde(default)]
    pub spread: Option<String>,
    /// The copies, the leading one first.
    #[serde(default)]
    pub copy_details: Vec<VolumeCopy>,
    /// Its continuous backup.
    #[serde(default)]
    pub backup: Option<VolumeBackup>,
}

/// One copy of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct VolumeCopy {
    /// The hostname of its node.
    pub node: String,
    /// `leading`, `in sync`, `repairing` or `behind`.
    pub state: String,
    /// Since when it is not in sync.
    pub behind_since_ms: Option<Timestamp>,
    /// The size of the changes that it has not confirmed. Absent if it is not connected.
    pub behind_bytes: Option<u64>,
    /// How much of the current repair is done, in percent.
    pub repair_percent: Option<u8>,
    /// What its current or last repair has sent and received.
    pub repair_traffic_bytes: Option<u64>,
    pub problem: Option<String>,
}

/// `POST /v1/volumes`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateVolume {
    pub name: String,
    /// The driver. Only `local` is supported, which is the default.
    #[serde(default)]
    pub driver: Option<String>,
    #[serde(default)]
    pub labels: Labels,
    #[serde(default, skip_serializing_if = "CopiesChange::is_empty")]
    pub replication: CopiesChange,
}

/// `POST /v1/volumes/{volume}/recover`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RecoverVolume {
    /// Without this, the request fails with a description of what may be lost.
    pub accept_data_loss: bool,
    /// The node whose copy should lead. The default is the newest copy that is available.
    pub node: Option<String>,
}

fn one() -> u32 {
    1
}
