//! Stores the keys that encrypt secrets, as files with mode 0600 next to the key of the node's
//! certificate: `identity/seal-<fingerprint>.key`.
//!
//! Normally there is one key. While a cluster chooses its first key, a manager can have several
//! that were proposed at the same time.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use minicloud_core::spec::Fingerprint;
use minicloud_node_base::disk::{FileError, write_atomic};
use parking_lot::Mutex;

use super::SealKey;
use crate::limits::SEAL_KEYS_MAX;

/// The keys that this node stores. Cheap to clone.
#[derive(Clone)]
pub struct SealKeys {
    shared: Arc<Shared>,
}

struct Shared {
    folder: PathBuf,
    keys: Mutex<BTreeMap<Fingerprint, SealKey>>,
}

impl SealKeys {
    /// Reads the keys in the folder. Fails if the content of a file does not match the fingerprint
    /// in its name. Such a file is not skipped, because the secrets of the cluster are lost without
    /// their key.
    pub fn open(folder: &Path) -> Result<SealKeys, FileError> {
        let mut keys = BTreeMap::new();
        for path in files(folder)? {
            let bytes = std::fs::read(&path).map_err(|error| FileError::Io {
                path: path.clone(),
                error,
            })?;
            let bytes = zeroize::Zeroizing::new(bytes);

            let key =
                SealKey::from_bytes(&bytes).filter(|key| path == file(folder, &key.fingerprint()));
            let key = key.ok_or_else(|| FileError::Damaged {
                path,
                reason: "its content does not match the fingerprint in its name".into(),
            })?;
            keys.insert(key.fingerprint(), key);
        }

        Ok(SealKeys {
            shared: Arc::new(Shared {
                folder: folder.to_owned(),
                keys: Mutex::new(keys),
            }),
        })
    }

    pub fn get(&self, fingerprint: &Fingerprint) -> Option<SealKey> {
        self.shared.keys.lock().get(fingerprint).cloned()
    }

    /// Returns any of the stored keys.
    pub fn any(&self) -> Option<SealKey> {
        self.shared.keys.lock().values().next().cloned()
    }

    /// Stores a key. It is on disk when this returns.
    pub fn keep(&self, key: &SealKey) -> Result<(), FileError> {
        let mut keys = self.shared.keys.lock();
        let fingerprint = key.fingerprint();
        if keys.contains_key(&fingerprint) {
            return Ok(());
        }

        let path = file(&self.shared.folder, &fingerprint);
        if keys.len() >= SEAL_KEYS_MAX {
            return Err(FileError::Io {
                path,
                error: std::io::Error::other(format!("there are already {SEAL_KEYS_MAX} keys")),
            });
        }

        write_atomic(&path, key.bytes())?;
        keys.insert(fingerprint, key.clone());
        Ok(())
    }

    /// Deletes all keys except the one that the cluster has chosen. With `None`, this deletes all
    /// keys, because the node is no longer a manager.
    pub fn remove_all_except(&self, chosen: Option<&Fingerprint>) -> Result<(), FileError> {
        let mut keys = self.shared.keys.lock();
        let others: Vec<Fingerprint> = keys
            .keys()
            .filter(|known| Some(*known) != chosen)
            .copied()
            .collect();

        for fingerprint in others {
            let path = file(&self.shared.folder, &fingerprint);
            std::fs::remove_file(&path).map_err(|error| FileError::Io { path, error })?;
            keys.remove(&fingerprint);
        }
        Ok(())
    }
}

const PREFIX: &str = "seal-";
const SUFFIX: &str = ".key";
/// The number of bytes of the fingerprint that are in the file name.
const NAME_BYTES: usize = 8;

fn file(folder: &Path, fingerprint: &Fingerprint) -> PathBuf {
    let name: String = fingerprint[..NAME_BYTES]
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    folder.join(format!("{PREFIX}{name}{SUFFIX}"))
}

fn files(folder: &Path) -> Result<Vec<PathBuf>, FileError> {
    let failed = |error| FileError::Io {
        path: folder.to_owned(),
        error,
    };

    let mut paths = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name();
        let is_key = name
            .to_str()
            .is_some_and(|name| name.starts_with(PREFIX) && name.ends_with(SUFFIX));
        if is_key {
            paths.push(entry.path());
        }
    }
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use minicloud_node_base::env::Env;

    use super::*;

    #[test]
    fn keys_are_stored_and_only_the_owner_can_read_them() {
        let folder = tempfile::tempdir().unwrap();
        let keys = SealKeys::open(folder.path()).unwrap();
        let one = SealKey::generate(&*Env::real().random);
        let other = SealKey::generate(&*Env::real().random);
        keys.keep(&one).unwrap();
        keys.keep(&other).unwrap();

        let again = SealKeys::open(folder.path()).unwrap();
        assert_eq!(again.get(&one.fingerprint()), Some(one.clone()));

        let path = file(folder.path(), &one.fingerprint());
        let mode = std::fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);

        again.remove_all_except(Some(&one.fingerprint())).unwrap();
        assert_eq!(again.get(&other.fingerprint()), None);
        assert_eq!(files(folder.path()).unwrap(), [path]);
        again.remove_all_except(None).unwrap();
        assert_eq!(files(folder.path()).unwrap(), Vec::<PathBuf>::new());
    }

    #[test]
    fn the_error_names_a_damaged_key() {
        let folder = tempfile::tempdir().unwrap();
        let keys = SealKeys::open(folder.path()).unwrap();
        let key = SealKey::generate(&*Env::real().random);
        keys.keep(&key).unwrap();

        let path = file(folder.path(), &key.fingerprint());
        for content in [&b"short"[..], &[7; SealKey::BYTES]] {
            std::fs::write(&path, content).unwrap();
            let error = SealKeys::open(folder.path()).err().unwrap().to_string();
            assert!(
                error.contains("seal-") && error.contains("damaged"),
                "{error}"
            );
        }
    }
}
