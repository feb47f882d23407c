//! The objects that a restore of the newest time needs, and the check that the bucket still has them.
//!
//! A listing shows what is missing or was replaced. Damage that it does not show is found by chance: each check
//! also reads one object.
use std::collections::BTreeMap;
use std::io;

use minicloud_backup::continuous::{BaseName, Version};
use parking_lot::Mutex;

use super::Bucket;

#[derive(Default)]
pub(super) struct Inventory(Mutex<Contents>);

#[derive(Default)]
struct Contents {
    base: Option<BaseName>,
    /// A piece that the server has copied has no version until the first listing.
    objects: BTreeMap<String, Option<Version>>,
}

impl Inventory {
    pub(super) fn add(&self, name: String, version: Option<Version>) {
        self.0.lock().objects.insert(name, version);
    }

    /// Forgets all but the log that the new base needs.
    pub(super) fn set_base(&self, base: BaseName, objects: BTreeMap<String, Option<Version>>) {
        let (logs, first) = (base.run.logs(), base.run.log(base.first_log));
        let mut contents = self.0.lock();
        contents
            .objects
            .retain(|name, _| name.starts_with(&logs) && *name >= first);
        contents.objects.extend(objects);
        contents.base = Some(base);
    }

    /// Returns what is wrong with the first object that is missing or damaged. `sample` chooses the one to read.
    pub(super) async fn check(&self, bucket: &Bucket, sample: u64) -> io::Result<Option<String>> {
        // The listing must be newer than these.
        let (base, expected) = {
            let contents = self.0.lock();
            (contents.base, contents.objects.clone())
        };
        let Some(base) = base else {
            return Ok(None);
        };

        // The log of a week can have 150,000 objects. Each name has this one at its start, or is later.
        let mut before_log = base.run.log(base.first_log);
        before_log.pop();
        let mut listed = bucket.versions(&base.run.name()).await?;
        let pieces = base.run.pieces(base.first_log);
        listed.extend(bucket.versions(&pieces).await?);
        listed.extend(bucket.versions_after(&base.run.logs(), &before_log).await?);

        let sample = (sample % expected.len().max(1) as u64) as usize;
        for (index, (name, version)) in expected.into_iter().enumerate() {
            let Some(found) = listed.remove(&name) else {
                return Ok(Some(format!("the object {name} is missing")));
            };
            // A server can also change a version by itself, when it moves or encrypts an object.
            if index == sample || version.is_some_and(|version| version != found) {
                match bucket.get(&name).await {
                    Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                        return Ok(Some(error.to_string()));
                    }
                    read => drop(read?),
                }
            }
            self.add(name, Some(found));
        }
        Ok(None)
    }
}
