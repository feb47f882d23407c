//! The object `owner`, which says whose backup a path has.
//!
//! A *writer* is the id of the sealed credentials of a backup. It stays with the volume through restores and
//! failovers, and is new with each `volume update --backup`. The manager that sets a backup writes the object, and
//! the node of the volume uploads only while the object names its writer.
//!
//! The paths of version 0.4 have no such object. The first node of a later version that uploads there creates it.
use std::io;

use minicloud_client::types::BucketAccess;
use minicloud_core::id::{ClusterId, FileId, VolumeId};
use minicloud_core::time::Timestamp;
use minicloud_node_transport::frame;
use serde::{Deserialize, Serialize};

use super::catalog::Catalog;
use super::{Bucket, KEY_OBJECT};

pub const OWNER_OBJECT: &str = "owner";
/// Earlier writers stay valid, because an older backup of the cluster has one of them.
const WRITERS_MAX: usize = 64;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Owner {
    /// The newest first.
    writers: Vec<FileId>,
    /// Absent if a node has created the object.
    pub volume: Option<OwningVolume>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OwningVolume {
    pub cluster: ClusterId,
    /// It differs between a cluster and a copy that was restored from its backup.
    pub cluster_epoch: u64,
    pub id: VolumeId,
    pub name: String,
}

/// What a path contains, apart from the data.
pub struct Survey {
    /// An object that the key cannot open gives an owner without writers.
    pub owner: Option<Owner>,
    pub has_runs: bool,
    /// The content of `key.age`.
    pub encrypted_key: Option<Vec<u8>>,
}

impl Owner {
    pub fn has_writer(&self, writer: FileId) -> bool {
        self.writers.contains(&writer)
    }

    pub fn add_writer(&mut self, writer: FileId) {
        self.writers.insert(0, writer);
        self.writers.truncate(WRITERS_MAX);
    }

    pub async fn store(&self, access: &BucketAccess) -> io::Result<()> {
        self.write(&Bucket::open(access)?).await
    }

    pub async fn write(&self, bucket: &Bucket) -> io::Result<()> {
        let stored = bucket.put(OWNER_OBJECT, frame::encode(self)?).await;
        stored.map(drop)
    }

    /// Also returns when the object was written.
    pub async fn read(bucket: &Bucket) -> io::Result<Option<(Owner, Timestamp)>> {
        let Some((sealed, at)) = bucket.find_small(OWNER_OBJECT).await? else {
            return Ok(None);
        };
        let content = bucket.decrypt(OWNER_OBJECT, sealed);
        let owner = content.and_then(|content| frame::decode(&content));
        Ok(Some((owner.unwrap_or_default(), at)))
    }

    /// For example `volume 'data' of cluster 4kq0`.
    pub fn shown(&self) -> String {
        match &self.volume {
            Some(volume) => format!(
                "volume '{:.100}' of cluster {}",
                volume.name.escape_debug().to_string(),
                volume.cluster
            ),
            None => "another volume".to_owned(),
        }
    }
}

impl Survey {
    /// This only reads.
    pub async fn of(access: &BucketAccess) -> io::Result<Survey> {
        let bucket = Bucket::open(access)?;
        Ok(Survey {
            owner: Owner::read(&bucket).await?.map(|(owner, _)| owner),
            has_runs: !Catalog::runs(&bucket).await?.is_empty(),
            encrypted_key: bucket.find_small(KEY_OBJECT).await?.map(|(key, _)| key),
        })
    }
}

/// Whether the path has the data of a backup. This needs no key.
pub async fn has_runs(access: &BucketAccess) -> io::Result<bool> {
    let bucket = Bucket::new(crate::s3::open_store(access)?, &[0; super::KEY_BYTES])?;
    Ok(!Catalog::runs(&bucket).await?.is_empty())
}
