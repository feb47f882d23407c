//! The continuous backup of a volume, as the cluster stores it. `minicloud-node-volumes` uploads it.
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::certificate::SealedKey;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ContinuousBackup {
    /// `s3://BUCKET/PATH`
    pub url: String,
    /// How far back a restore can go.
    pub retention_ms: u64,
    /// The credentials for the bucket, and the key of its objects.
    pub access: SealedKey,
}

impl ContinuousBackup {
    pub fn new(url: String, retention_ms: u64, access: SealedKey) -> ContinuousBackup {
        ContinuousBackup {
            url,
            retention_ms,
            access,
        }
    }

    pub fn retention(&self) -> Duration {
        Duration::from_millis(self.retention_ms)
    }

    /// Whether one path is the other, or is inside it.
    pub(crate) fn overlaps(&self, other: &ContinuousBackup) -> bool {
        let (own, other) = (format!("{}/", self.url), format!("{}/", other.url));
        own.starts_with(&other) || other.starts_with(&own)
    }
}
