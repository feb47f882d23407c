//! The directory `identity`: the key of the node and its certificates, the key for stateless
//! resets, and on managers the keys that encrypt secrets. `member` reads and writes them.
use minicloud_node_base::disk::{FileError, create_dir, read_if_exists, write_atomic};
use minicloud_node_base::env::Random;
use minicloud_node_transport::identity::Identity;
use minicloud_node_transport::quic::ResetKey;
use zeroize::Zeroizing;

use super::{DataDir, IDENTITY};
use crate::manager::seal::SealKeys;
use crate::migrate;

/// The file with the key of the node, its certificate, and the certificate of the authority.
const NODE_PEM: &str = "node.pem";

impl DataDir {
    /// Reads the key and the certificates of the node.
    pub fn identity(&self) -> Result<Identity, FileError> {
        let path = self.path.join(IDENTITY).join(NODE_PEM);
        let damaged = |reason: String| FileError::Damaged {
            path: path.clone(),
            reason,
        };
        let text = match read_if_exists(&path)? {
            Some(text) => text,
            None => migrate::identity::read_parts(&self.path.join(IDENTITY))?
                .ok_or_else(|| damaged("the file does not exist".into()))?,
        };
        Identity::from_pem(&Zeroizing::new(text)).map_err(|error| damaged(error.to_string()))
    }

    /// Stores the key and the certificates in one file, so that they change together. If a crash
    /// left a new key with an old certificate, the node could not start.
    pub fn write_identity(&self, identity: &Identity) -> Result<(), FileError> {
        let folder = self.path.join(IDENTITY);
        create_dir(&folder)?;
        write_atomic(&folder.join(NODE_PEM), identity.to_pem().as_bytes())?;
        migrate::identity::remove_parts(&folder)
    }

    /// Opens the store of the keys that encrypt secrets. Only managers have such keys.
    pub fn seal_keys(&self) -> Result<SealKeys, FileError> {
        let folder = self.path.join(IDENTITY);
        create_dir(&folder)?;
        SealKeys::open(&folder)
    }

    /// Reads the key for stateless resets in QUIC. Creates it if it does not exist.
    pub fn reset_key(&self, random: &dyn Random) -> Result<ResetKey, FileError> {
        let folder = self.path.join(IDENTITY);
        create_dir(&folder)?;
        let path = folder.join("reset.key");
        if let Some(key) = read_if_exists(&path)?.and_then(|bytes| bytes.try_into().ok()) {
            return Ok(ResetKey(key));
        }

        let mut key = [0; ResetKey::BYTES];
        random.fill(&mut key);
        write_atomic(&path, &key)?;
        Ok(ResetKey(key))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use minicloud_core::id::{ClusterId, NodeId};
    use minicloud_core::state::Role;

    use super::*;

    #[test]
    fn an_identity_in_three_files_is_replaced_by_one_file() {
        use minicloud_core::id::Index;
        use minicloud_core::time::Timestamp;
        use minicloud_node_transport::identity::{Authority, NodeKey, Subject};

        let temp = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(temp.path()).unwrap();
        let now = Timestamp(1_800_000_000_000);
        let (certificate, key) = Authority::create(now).unwrap();
        let authority = Authority::from_pem(&certificate, &key).unwrap();
        let made = || {
            let key = NodeKey::generate().unwrap();
            let subject = Subject {
                node: NodeId(7),
                role: Role::Worker,
                cluster: ClusterId(42),
                issued: Index(1),
            };
            let signed = authority
                .sign(&key.request_der().unwrap(), subject, now)
                .unwrap();
            key.into_identity(signed, authority.certificate().clone())
                .unwrap()
        };
        let (old, new) = (made(), made());

        let folder = temp.path().join(IDENTITY);
        create_dir(&folder).unwrap();
        let text = old.to_pem();
        let starts: Vec<usize> = text
            .match_indices("-----BEGIN")
            .map(|(at, _)| at)
            .chain([text.len()])
            .collect();
        for (part, range) in migrate::identity::PARTS.iter().zip(starts.windows(2)) {
            fs::write(folder.join(part), &text[range[0]..range[1]]).unwrap();
        }
        assert_eq!(dir.identity().unwrap().certificate, old.certificate);

        dir.write_identity(&new).unwrap();
        assert_eq!(dir.identity().unwrap().certificate, new.certificate);
        let files: Vec<_> = fs::read_dir(&folder)
            .unwrap()
            .map(|file| file.unwrap().file_name())
            .collect();
        assert_eq!(files, [NODE_PEM]);
    }

    #[test]
    fn only_the_owner_can_read_keys() {
        use std::os::unix::fs::PermissionsExt;

        let temp = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(temp.path()).unwrap();
        let key = dir
            .reset_key(&*minicloud_node_base::env::Env::real().random)
            .unwrap();
        assert_eq!(
            key.0,
            dir.reset_key(&*minicloud_node_base::env::Env::real().random)
                .unwrap()
                .0
        );

        let mode = fs::metadata(temp.path().join("identity/reset.key"))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
    }
}
