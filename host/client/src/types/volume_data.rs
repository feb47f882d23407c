//! The data of volumes: snapshots, files and verification.
use minicloud_core::copies::CopiesChange;
use minicloud_core::id::VolumeId;
use minicloud_core::spec::Labels;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::BucketAccess;

/// `GET /v1/snapshots`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SnapshotSummary {
    pub id: VolumeId,
    /// `VOLUME@NAME`. The endpoints for volumes accept it.
    pub name: String,
    /// The name of its volume, which need not exist any more.
    pub volume: String,
    pub created_at_ms: Timestamp,
    pub node: Option<String>,
    pub copies: u32,
    pub copies_in_sync: u32,
    /// False while it is being created, and if that was interrupted.
    pub is_complete: bool,
    /// Whether it belongs to a stack that the caller may not change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_foreign: bool,
}

/// `POST /v1/volumes/{volume}/snapshots` and `POST /v1/volumes/{volume}/clone`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CopyVolume {
    /// The name of the new volume or snapshot. That of a snapshot is the time by default.
    pub name: Option<String>,
    pub labels: Labels,
    /// By default, it has as many copies as its source.
    pub replication: CopiesChange,
}

/// `POST /v1/volumes/{volume}/restore`. It has one source. Without any, that is the backup of the volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RestoreVolume {
    /// A snapshot, as `VOLUME@NAME`.
    pub snapshot: Option<String>,
    /// The volume whose backup is the source.
    pub backup_of: Option<String>,
    pub bucket: Option<BucketAccess>,
    /// The time in a backup. The default is its end.
    pub at_ms: Option<Timestamp>,
    /// Restarts the task that has the volume. Without this, such a task is an error.
    pub force: bool,
    /// Deletes the replaced data at once. Otherwise it is kept like that of a removed volume.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub purge: bool,
    /// The request is refused unless the volume that it replaces has this id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<VolumeId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RestoredVolume {
    /// A restore gives the volume a new id.
    pub id: VolumeId,
    pub name: String,
    /// The volume is as it was at this time.
    pub at_ms: Timestamp,
    /// The replaced volume, if its data is kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<super::DeletedVolume>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A part of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct VolumePath {
    /// A path from the top of the volume. No symbolic link is followed.
    #[param(required = false)]
    pub path: String,
}

/// `POST /v1/volumes/{volume}/export`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ExportVolume {
    /// The file or folder to export. The default is the whole volume.
    pub path: String,
    /// Its name in the archive. Without one, the archive has only the content of a folder.
    pub name: Option<String>,
}

/// `GET /v1/volumes/{volume}/files`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ListFiles {
    /// The file or folder to list. The default is the top of the volume.
    #[param(required = false)]
    pub path: String,
    /// How many levels of folders to list. The default is 1. With 0, the result is the entry of `path` itself.
    pub depth: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct VolumeFile {
    /// The path from the top of the volume.
    pub path: String,
    /// `file`, `folder` or `link`.
    pub kind: String,
    pub size_bytes: u64,
    pub modified_at_ms: Timestamp,
    /// The target of a symbolic link.
    pub target: Option<String>,
}

/// The result of `POST /v1/volumes/{volume}/import`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ImportedFiles {
    /// The number of files, folders and links.
    pub entries: u64,
    pub size_bytes: u64,
    pub warnings: Vec<String>,
}

/// `POST /v1/volumes/{volume}/verify`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct VerifyVolume {
    /// The node whose copy is right where no majority exists.
    pub trust: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct VerifiedVolume {
    /// The hostnames of the nodes whose copies were compared.
    pub nodes: Vec<String>,
    pub compared_bytes: u64,
    /// Blocks have 4 KiB.
    pub repaired_blocks: u64,
    /// The blocks that still differ, because no majority exists.
    pub undecided_blocks: u64,
    pub files: Vec<DamagedFile>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DamagedFile {
    pub path: String,
    /// The offset of the first block that differs.
    pub offset: u64,
    pub blocks: u64,
    /// The nodes whose copies were repaired. Empty if no majority exists.
    pub repaired_on: Vec<String>,
}
