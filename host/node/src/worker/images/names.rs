//! The names that users gave to the components on this node. They are stored in one file, which is
//! always replaced as a whole.
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use minicloud_core::spec::Digest;
use minicloud_node_base::disk::write_atomic;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use minicloud_client::image::{ImageDefaults, Reference};

/// The maximum number of names on a node.
const NAMES_MAX: usize = 10_000;

/// The component that a name stands for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Named {
    pub digest: Digest,
    /// When the component got this name, in milliseconds since the Unix epoch.
    pub named_at_ms: u64,
    #[serde(default)]
    pub defaults: ImageDefaults,
    /// The digest of the manifest in the registry that the image was pulled from or pushed to.
    #[serde(default)]
    pub manifest: Option<String>,
}

pub(super) struct Names {
    path: PathBuf,
    named: Mutex<BTreeMap<String, Named>>,
    /// Held during a change, so that readers need not wait for the disk.
    changing: Mutex<()>,
}

impl Names {
    /// Reads `names.json` in `directory`, if it exists.
    pub(super) fn open(directory: &Path) -> io::Result<Names> {
        let path = directory.join("names.json");
        let named = match std::fs::read(&path) {
            Ok(text) => serde_json::from_slice(&text).map_err(|error| {
                io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!("{}: {error}", path.display()),
                )
            })?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => BTreeMap::new(),
            Err(error) => return Err(error),
        };

        Ok(Names {
            path,
            named: Mutex::new(named),
            changing: Mutex::default(),
        })
    }

    pub(super) fn get(&self, reference: &Reference) -> Option<Named> {
        self.named.lock().get(&reference.to_string()).cloned()
    }

    /// Returns all names, in order.
    pub(super) fn all(&self) -> Vec<(String, Named)> {
        self.named
            .lock()
            .iter()
            .map(|(name, named)| (name.clone(), named.clone()))
            .collect()
    }

    pub(super) fn digests(&self) -> BTreeSet<Digest> {
        self.named
            .lock()
            .values()
            .map(|named| named.digest)
            .collect()
    }

    /// Returns the content of the file with the names.
    pub(super) fn to_json(&self) -> io::Result<Vec<u8>> {
        serde_json::to_vec_pretty(&*self.named.lock()).map_err(io::Error::other)
    }

    /// Returns the defaults of a component from any of its names. `name` is preferred.
    pub(super) fn defaults(&self, name: &str, digest: Digest) -> Option<ImageDefaults> {
        let named = self.named.lock();
        let own = named.get(name).filter(|named| named.digest == digest);
        own.or_else(|| named.values().find(|named| named.digest == digest))
            .map(|named| named.defaults.clone())
    }

    /// Gives a component a name. If another component has the name, the name moves to this one.
    pub(super) fn set(&self, reference: &Reference, new: Named) -> io::Result<()> {
        self.change(|named| {
            if named.len() >= NAMES_MAX && !named.contains_key(&reference.to_string()) {
                return Err(io::Error::other(format!(
                    "this node has the maximum of {NAMES_MAX} image names: remove some with 'minicloud image rm'"
                )));
            }
            named.insert(reference.to_string(), new);
            Ok(())
        })
    }

    /// Removes a name. Returns `None` if it does not exist.
    pub(super) fn remove(&self, reference: &Reference) -> io::Result<Option<Named>> {
        self.change(|named| Ok(named.remove(&reference.to_string())))
    }

    /// Changes a copy of the names, and writes it to the file. Only then does the change become
    /// visible.
    fn change<T>(
        &self,
        change: impl FnOnce(&mut BTreeMap<String, Named>) -> io::Result<T>,
    ) -> io::Result<T> {
        let _changing = self.changing.lock();
        let mut changed = self.named.lock().clone();
        let outcome = change(&mut changed)?;

        let text = serde_json::to_vec_pretty(&changed).map_err(io::Error::other)?;
        write_atomic(&self.path, &text).map_err(io::Error::other)?;

        *self.named.lock() = changed;
        Ok(outcome)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(byte: u8) -> Named {
        Named {
            digest: Digest([byte; 32]),
            named_at_ms: 1,
            defaults: ImageDefaults::default(),
            manifest: None,
        }
    }

    #[test]
    fn names_survive_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let (app, other) = ("app:v1".parse().unwrap(), "r.io/app".parse().unwrap());
        let names = Names::open(folder.path()).unwrap();

        names.set(&app, named(1)).unwrap();
        names.set(&app, named(2)).unwrap();
        names
            .set(
                &other,
                Named {
                    defaults: ImageDefaults {
                        concurrency: Some(3),
                        ..Default::default()
                    },
                    ..named(4)
                },
            )
            .unwrap();
        assert_eq!(names.remove(&"none".parse().unwrap()).unwrap(), None);

        let again = Names::open(folder.path()).unwrap();
        assert_eq!(again.get(&app), Some(named(2)));
        assert_eq!(
            again.digests(),
            BTreeSet::from([Digest([2; 32]), Digest([4; 32])])
        );
        assert_eq!(
            again.defaults("?", Digest([4; 32])).unwrap().concurrency,
            Some(3)
        );

        again.remove(&app).unwrap().unwrap();
        assert_eq!(Names::open(folder.path()).unwrap().all().len(), 1);
    }

    #[test]
    fn a_damaged_file_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("names.json"), b"{").unwrap();
        assert!(
            Names::open(folder.path())
                .err()
                .unwrap()
                .to_string()
                .contains("names.json")
        );
    }
}
