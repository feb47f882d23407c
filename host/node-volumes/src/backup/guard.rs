//! Keeps the two small objects of a backup in the bucket: its owner and its key.
use std::io;
use std::time::Duration;

use minicloud_backup::continuous::{OWNER_OBJECT, Owner};
use minicloud_core::id::FileId;
use minicloud_core::time::Timestamp;
use parking_lot::Mutex;
use tracing::warn;

use super::{Bucket, KEY_OBJECT};

/// Older objects are written again, because a lifecycle rule goes by their age.
const AGE_MAX: Duration = Duration::from_secs(24 * 3_600);

const KEY_MISSING: &str = "the object key.age is missing, so the passphrase cannot open the backup; repeat 'volume update --backup' to write it again";
const KEY_CHANGED: &str = "the object key.age has changed, so the passphrase may not open the backup; remove it if it is damaged, and repeat 'volume update --backup'";

pub(super) struct Guard {
    writer: FileId,
    /// As the bucket had it last.
    owner: Mutex<Owner>,
    /// The settings of version 0.4 lack it. It is then the first one that this node has read.
    encrypted_key: Mutex<Option<Vec<u8>>>,
}

/// What a check has found.
pub(super) enum Finding {
    Intact,
    /// The object with this name was missing, and is back.
    Repaired(&'static str),
    /// The uploads are still worth it, because the user can write the key again.
    BadKey(String),
    Foreign(Owner),
}

impl Guard {
    pub(super) fn new(writer: FileId) -> Guard {
        Guard {
            writer,
            owner: Mutex::default(),
            encrypted_key: Mutex::default(),
        }
    }

    pub(super) fn expect_key(&self, encrypted_key: Vec<u8>) {
        *self.encrypted_key.lock() = Some(encrypted_key);
    }

    pub(super) async fn check(&self, bucket: &Bucket) -> io::Result<Finding> {
        let mut finding = Finding::Intact;
        match Owner::read(bucket).await? {
            Some((owner, _)) if owner.has_writer(self.writer) => *self.owner.lock() = owner,
            Some((owner, _)) => return Ok(Finding::Foreign(owner)),
            None => {
                let mut owner = self.owner.lock().clone();
                match owner.has_writer(self.writer) {
                    true => finding = Finding::Repaired(OWNER_OBJECT),
                    false => owner.add_writer(self.writer),
                }
                owner.write(bucket).await?;
            }
        }

        let found = bucket.find_small(KEY_OBJECT).await?;
        let expected = self.encrypted_key.lock().clone();
        match (found, expected) {
            (None, None) => finding = Finding::BadKey(KEY_MISSING.to_owned()),
            (None, Some(key)) => {
                finding = match bucket.put_plain(KEY_OBJECT, key).await {
                    Ok(_) => Finding::Repaired(KEY_OBJECT),
                    Err(error) => Finding::BadKey(format!(
                        "the object {KEY_OBJECT} is missing, and cannot be written again: {error}"
                    )),
                };
            }
            (Some((key, _)), None) => self.expect_key(key),
            // The user may have given it a new passphrase, and forgotten the old one.
            (Some((key, _)), Some(expected)) if key != expected => {
                finding = Finding::BadKey(KEY_CHANGED.to_owned());
            }
            (Some(_), Some(_)) => {}
        }
        Ok(finding)
    }

    /// A failure is no problem yet. The credentials may forbid to replace objects.
    pub(super) async fn renew(&self, bucket: &Bucket, now: Timestamp) {
        let renewing = async {
            if let Some((owner, at)) = Owner::read(bucket).await?
                && now.since(at) > AGE_MAX
                && owner.has_writer(self.writer)
            {
                owner.write(bucket).await?;
            }
            if let Some((key, at)) = bucket.find_small(KEY_OBJECT).await?
                && now.since(at) > AGE_MAX
            {
                bucket.put_plain(KEY_OBJECT, key).await?;
            }
            io::Result::Ok(())
        };
        if let Err(error) = renewing.await {
            warn!(%error, "cannot renew the key and the owner of a backup");
        }
    }
}
