//! The continuous backup of a volume.
use std::fmt;

use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Base64;

/// S3 allows 1,024 bytes for the whole name of an object.
const URL_BYTES_MAX: usize = 800;

/// The problem of each backup of a cluster that continues from a backup, until it is taken over.
pub const BACKUP_PAUSED: &str =
    "it is paused, because the cluster was restored from a backup, and the original may still run";

/// All that a node needs to read and write a backup. The cluster stores it encrypted, and never shows it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct BucketAccess {
    /// `s3://BUCKET/PATH`
    pub url: String,
    pub access_key_id: String,
    pub secret_access_key: String,
    pub session_token: Option<String>,
    pub region: Option<String>,
    /// The URL of a server other than Amazon's.
    pub endpoint: Option<String>,
    /// Whether requests name the bucket in the host, and not in the path.
    pub has_bucket_in_host: bool,
    /// The certificate authorities to trust instead of those of the system, in PEM format.
    pub authorities: Option<String>,
    /// The 32 bytes that the object `key.age` contains.
    pub key: Base64,
    /// The object `key.age`, so that a node can write it again. The cluster sets this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encrypted_key: Option<Base64>,
    /// The interval of the uploads, unless it is the default. The cluster sets this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval_ms: Option<u64>,
    /// Whether the cluster may only read the bucket. A restore of the cluster sets this.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_paused: bool,
}

/// `POST /v1/volumes/{volume}/backup`. An absent field keeps its value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SetVolumeBackup {
    pub bucket: Option<BucketAccess>,
    /// How far back a restore can go. The default is seven days.
    pub retention_ms: Option<u64>,
    /// How often the changes are uploaded. The default is four seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval_ms: Option<u64>,
    /// Whether to use a path that has the backup of another volume, or to resume a paused backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub take_over: Option<bool>,
}

/// `POST /v1/volumes/{volume}/backup/key`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct BackupKey {
    /// The 32 bytes that the object `key.age` must contain.
    pub key: Base64,
}

/// `POST /v1/volumes/{volume}/backup/verify`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct VerifyBackup {
    /// The restore uses only this, and nothing that the cluster has stored.
    pub bucket: BucketAccess,
}

/// How a restored backup compares with its volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct VerifiedBackup {
    /// The time of the last change that was restored.
    pub at_ms: Timestamp,
    /// The number of restored files, folders and links.
    pub files: u64,
    pub bytes: u64,
    /// The number of those that differ, or that only one side has.
    pub different_files: u64,
    /// The first of them.
    pub different_paths: Vec<String>,
    /// Whether the node uploads the volume again because of the differences.
    pub is_repairing: bool,
    /// Why new changes do not reach the backup.
    pub problem: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct VolumeBackup {
    pub url: String,
    pub retention_ms: u64,
    #[serde(flatten)]
    pub progress: BackupProgress,
}

/// What the node of a volume knows about its backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct BackupProgress {
    /// The bucket has all changes until this time. Absent until this node has uploaded the whole volume, and
    /// while it knows that a restore would fail.
    pub saved_at_ms: Option<Timestamp>,
    /// The earliest time that a restore can choose.
    pub oldest_ms: Option<Timestamp>,
    /// How much of an upload of the whole volume is done, in percent.
    pub upload_percent: Option<u8>,
    pub problem: Option<String>,
    /// Whether the uploads have ended, because they are paused or because another volume has the path.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_take_over: bool,
    /// When the node has last found an object missing or damaged. Earlier times may be lost.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damaged_at_ms: Option<Timestamp>,
    /// The interval of the uploads, unless it is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval_ms: Option<u64>,
}

impl BucketAccess {
    /// Returns the bucket and the path in it, or what is wrong with the URL.
    pub fn location(&self) -> Result<(&str, &str), String> {
        let is_bucket = |name: &str| {
            let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
            !name.is_empty() && name.bytes().all(is_allowed)
        };
        let is_part =
            |part: &str| !matches!(part, "" | "." | "..") && !part.contains(char::is_control);

        let location = self
            .url
            .strip_prefix("s3://")
            .and_then(|rest| rest.split_once('/'));
        location
            .filter(|(bucket, path)| is_bucket(bucket) && path.split('/').all(is_part))
            .filter(|_| self.url.len() <= URL_BYTES_MAX)
            .ok_or_else(|| {
                format!(
                    "invalid location '{:.100}': use s3://BUCKET/PATH",
                    self.url.escape_debug().to_string()
                )
            })
    }
}

impl fmt::Debug for BucketAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BucketAccess({})", self.url)
    }
}
