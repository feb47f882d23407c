//! Backups: the request that creates one, and the summary that each backup contains.
use std::net::SocketAddr;

use minicloud_core::id::{ClusterId, Index, VolumeId};
use minicloud_core::spec::{Digest, Role};
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The request for a backup. The response is the archive, which is not encrypted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateBackup {
    /// Names or ids of the volumes whose data the backup contains. The default is all volumes that have no
    /// continuous backup.
    #[serde(default)]
    pub volumes: Vec<String>,
    /// Whether the backup contains the data of all volumes.
    #[serde(default)]
    pub all_volumes: bool,
    /// Whether the backup contains the data of no volume.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_volumes: bool,
}

/// What a backup contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupSummary {
    /// The version of the format.
    pub format: u32,
    /// The version of minicloud that created the backup.
    pub version: String,
    pub cluster_id: ClusterId,
    pub created_at_ms: Timestamp,
    /// The position in the log to which the state belongs.
    pub index: Index,
    pub nodes: Vec<BackupNode>,
    pub services: Vec<String>,
    pub networks: Vec<String>,
    pub secrets: Vec<String>,
    pub configs: Vec<String>,
    pub volumes: Vec<BackupVolume>,
    pub images: Vec<Digest>,
    /// Images that services use, but that no available node had.
    pub missing_images: Vec<Digest>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupNode {
    pub hostname: String,
    pub role: Role,
    /// The address at which other nodes reached it.
    pub address: SocketAddr,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupVolume {
    pub id: VolumeId,
    pub name: String,
    /// The hostname of the node that had the data.
    pub node: Option<String>,
    /// Whether the backup contains the data.
    pub has_data: bool,
    /// Why the data is not in the backup, if the request has left the choice of volumes to the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub omission: Option<Omission>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Omission {
    /// The volume has a continuous backup.
    Continuous,
    /// The backup should have the data, but the node of the volume was not available.
    Unavailable,
}
