//! Encrypts (*seals*) secrets with ChaCha20-Poly1305. The whole cluster uses one key, and each
//! sealed secret is bound to its id.
//!
//! The log, the state and snapshots contain only sealed secrets, and never the key. Each manager
//! stores the key in a file next to the key of its certificate (see `keeper`).
//! `host/decisions/0013-secrets-are-sealed-before-the-log.md` explains the design.
mod keeper;
mod service;

use std::fmt;

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use minicloud_core::id::FileId;
use minicloud_core::limits::SEAL_BYTES_MAX;
use minicloud_core::spec::{Fingerprint, Payload};
use minicloud_node_base::env::Random;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

pub use keeper::SealKeys;
pub(crate) use service::WireKey;
pub(crate) use service::open_sealed;
pub use service::{SealKeyError, SealKeyService, get_or_fetch_key};

/// The version of the sealed format: this byte, the nonce, and the ciphertext with its tag.
const VERSION: u8 = 1;
const HEADER_BYTES: usize = 1 + NONCE_LEN;
const _: () = assert!(HEADER_BYTES + 16 <= SEAL_BYTES_MAX);

/// A key that encrypts secrets. It is wiped from memory when it is dropped.
#[derive(Clone, PartialEq, Eq)]
pub struct SealKey(Zeroizing<[u8; SealKey::BYTES]>);

/// Why a secret cannot be encrypted or decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    #[error("the encrypted data is damaged or was encrypted with another key")]
    Damaged,
    #[error(
        "a newer version of minicloud encrypted it (format {0}, but this version reads format {VERSION}); upgrade this node"
    )]
    Version(u8),
}

impl SealKey {
    pub const BYTES: usize = 32;

    pub fn generate(random: &dyn Random) -> SealKey {
        let mut key = Zeroizing::new([0; SealKey::BYTES]);
        random.fill(&mut *key);
        SealKey(key)
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<SealKey> {
        Some(SealKey(Zeroizing::new(bytes.try_into().ok()?)))
    }

    pub fn bytes(&self) -> &[u8] {
        &*self.0
    }

    /// Returns the fingerprint of the key, which the replicated state contains.
    pub fn fingerprint(&self) -> Fingerprint {
        Sha256::new()
            .chain_update(b"minicloud seal key")
            .chain_update(*self.0)
            .finalize()
            .into()
    }

    /// Encrypts the content of secret `id`. The content of a secret never changes, so each id is
    /// used only once.
    pub fn seal(
        &self,
        id: FileId,
        content: &[u8],
        random: &dyn Random,
    ) -> Result<Payload, SealError> {
        let mut nonce = [0; NONCE_LEN];
        random.fill(&mut nonce);

        let mut sealed =
            Vec::with_capacity(HEADER_BYTES + content.len() + CHACHA20_POLY1305.tag_len());
        sealed.push(VERSION);
        sealed.extend(nonce);
        sealed.extend(content);

        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag = self.cipher()?.seal_in_place_separate_tag(
            nonce,
            bound_to(id),
            &mut sealed[HEADER_BYTES..],
        );

        sealed.extend(tag.map_err(|_| SealError::Damaged)?.as_ref());
        Ok(Payload::new(sealed))
    }

    /// Decrypts the content of secret `id`. Fails if the data belongs to another secret or was
    /// changed.
    pub fn open(&self, id: FileId, sealed: &[u8]) -> Result<Zeroizing<Vec<u8>>, SealError> {
        let (header, sealed) = sealed
            .split_at_checked(HEADER_BYTES)
            .ok_or(SealError::Damaged)?;
        if header[0] != VERSION {
            return Err(SealError::Version(header[0]));
        }

        let nonce =
            Nonce::try_assume_unique_for_key(&header[1..]).map_err(|_| SealError::Damaged)?;

        let mut content = Zeroizing::new(sealed.to_vec());
        let length = self
            .cipher()?
            .open_in_place(nonce, bound_to(id), &mut content)
            .map_err(|_| SealError::Damaged)?
            .len();
        content.truncate(length);
        Ok(content)
    }

    fn cipher(&self) -> Result<LessSafeKey, SealError> {
        UnboundKey::new(&CHACHA20_POLY1305, &*self.0)
            .map(LessSafeKey::new)
            .map_err(|_| SealError::Damaged)
    }
}

/// Binds the encrypted data to the id of the secret, so that it is invalid for any other secret.
fn bound_to(id: FileId) -> Aad<[u8; 8]> {
    Aad::from(id.0.to_le_bytes())
}

impl fmt::Debug for SealKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SealKey(…)")
    }
}

#[cfg(test)]
mod tests {
    use minicloud_node_base::env::Env;

    use super::*;

    fn key() -> SealKey {
        SealKey::generate(&*Env::real().random)
    }

    #[test]
    fn a_sealed_secret_can_be_opened_and_does_not_show_its_content() {
        let key = key();
        let random = Env::real().random;
        for content in [&b""[..], b"hunter2 hunter2 hunter2", &[7; 1000]] {
            let sealed = key.seal(FileId(1), content, &*random).unwrap();
            assert!(sealed.len() <= content.len() + SEAL_BYTES_MAX);
            assert_eq!(*key.open(FileId(1), &sealed).unwrap(), content);

            if !content.is_empty() {
                let start = &content[..content.len().min(8)];
                assert!(!sealed.windows(start.len()).any(|part| part == start));
            }

            let again = key.seal(FileId(1), content, &*random).unwrap();
            assert_ne!(again, sealed, "each encryption uses another nonce");
        }
        assert!(!format!("{key:?}").contains(&format!("{:?}", key.bytes())));
    }

    #[test]
    fn a_changed_secret_cannot_be_opened() {
        let key = key();
        let sealed = key
            .seal(FileId(1), b"hunter2", &*Env::real().random)
            .unwrap();

        assert_eq!(
            key.open(FileId(2), &sealed),
            Err(SealError::Damaged),
            "the secret is bound to its id"
        );
        assert_eq!(
            self::key().open(FileId(1), &sealed),
            Err(SealError::Damaged),
            "another key"
        );

        for at in 0..sealed.len() {
            let mut changed = sealed.to_vec();
            changed[at] ^= 1;
            assert!(key.open(FileId(1), &changed).is_err(), "byte {at}");
            assert!(key.open(FileId(1), &sealed[..at]).is_err(), "cut at {at}");
        }
    }
}
