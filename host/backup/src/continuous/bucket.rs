//! The objects below the path of one backup: compressed, encrypted, and bound to their names.
//!
//! ```text
//! object = format: u8 | nonce: 12 bytes | ChaCha20-Poly1305 of the deflated content
//! ```
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use futures::{StreamExt, TryStreamExt};
use minicloud_client::types::BucketAccess;
use minicloud_core::time::Timestamp;
use minicloud_node_base::env::spawn_blocking;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec_with_limit;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt};
use zeroize::Zeroizing;

use crate::invalid;
use crate::limits::OBJECT_BYTES_MAX;
use crate::s3::{Retries, explained, is_missing, open_store_with};

/// The name of the object with the key.
pub const KEY_OBJECT: &str = "key.age";
pub const KEY_BYTES: usize = 32;
const FORMAT: u8 = 1;
const HEADER_BYTES: usize = 1 + NONCE_LEN;
/// If so many bytes at the start of an object do not shrink, it is stored without compression.
const SAMPLE_BYTES: usize = 64 << 10;
/// The key and the owner are much smaller.
const SMALL_OBJECT_BYTES_MAX: u64 = 16 << 10;

/// It changes when an object is replaced.
#[derive(Clone, PartialEq, Eq)]
pub struct Version {
    bytes: u64,
    tag: Option<String>,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Bucket {
    store: Arc<dyn ObjectStore>,
    keys: Arc<Keys>,
}

struct Keys {
    cipher: LessSafeKey,
    /// For the names of pieces, which must not reveal their content.
    naming: Zeroizing<[u8; KEY_BYTES]>,
}

impl Bucket {
    pub fn open(access: &BucketAccess) -> io::Result<Bucket> {
        Bucket::new(open_store_with(access, Retries::Forever)?, &access.key.0)
    }

    pub fn new(store: Arc<dyn ObjectStore>, key: &[u8]) -> io::Result<Bucket> {
        let derive = |purpose| Zeroizing::new(blake3::derive_key(purpose, key));
        let cipher = UnboundKey::new(&CHACHA20_POLY1305, &*derive("minicloud backup 1 cipher"));
        let cipher = cipher.ok().filter(|_| key.len() == KEY_BYTES);
        let keys = Arc::new(Keys {
            cipher: LessSafeKey::new(cipher.ok_or_else(|| invalid("the key is invalid"))?),
            naming: derive("minicloud backup 1 names"),
        });
        Ok(Bucket { store, keys })
    }

    pub fn name_of(&self, content: &[u8]) -> String {
        blake3::keyed_hash(&self.keys.naming, content).to_hex()[..32].to_owned()
    }

    pub async fn put(&self, name: &str, content: Vec<u8>) -> io::Result<Version> {
        let (keys, own) = (Arc::clone(&self.keys), name.to_owned());
        let sealed = spawn_blocking(move || keys.seal(&own, &content)).await??;
        self.put_plain(name, sealed).await
    }

    /// Stores an object without encrypting it.
    pub async fn put_plain(&self, name: &str, content: Vec<u8>) -> io::Result<Version> {
        let bytes = content.len() as u64;
        let stored = self.store.put(&name.into(), content.into()).await;
        Ok(Version::new(bytes, stored.map_err(explained)?.e_tag))
    }

    /// Returns an object as it is stored, and when it was written. One that is too large seems empty.
    pub async fn find_small(&self, name: &str) -> io::Result<Option<(Vec<u8>, Timestamp)>> {
        let object = match self.store.get(&name.into()).await {
            Err(error) if is_missing(&error) => return Ok(None),
            object => object.map_err(explained)?,
        };
        let at = Timestamp(object.meta.last_modified.timestamp_millis().unsigned_abs());
        if object.meta.size > SMALL_OBJECT_BYTES_MAX {
            return Ok(Some((Vec::new(), at)));
        }
        Ok(Some((object.bytes().await.map_err(explained)?.into(), at)))
    }

    pub fn decrypt(&self, name: &str, sealed: Vec<u8>) -> io::Result<Vec<u8>> {
        self.keys.open(name, sealed)
    }

    pub async fn get(&self, name: &str) -> io::Result<Vec<u8>> {
        let object = match self.store.get(&name.into()).await {
            Err(error) if is_missing(&error) => {
                return Err(invalid(format!("the object {name} is missing")));
            }
            object => object.map_err(explained)?,
        };
        if object.meta.size > OBJECT_BYTES_MAX as u64 {
            return Err(damaged(name));
        }

        let sealed = object.bytes().await.map_err(explained)?;
        let (keys, name) = (Arc::clone(&self.keys), name.to_owned());
        spawn_blocking(move || keys.open(&name, sealed.into())).await?
    }

    pub async fn copy(&self, from: &str, to: &str) -> io::Result<()> {
        let copied = self.store.copy(&from.into(), &to.into()).await;
        copied.map_err(explained)
    }

    /// Returns the last parts of the names of the folders, and of the objects, that are directly in a folder.
    pub async fn children(&self, folder: &str) -> io::Result<(Vec<String>, Vec<String>)> {
        let listed = self.store.list_with_delimiter(Some(&folder.into())).await;
        let listed = listed.map_err(explained)?;
        let last = |path: &Path| path.filename().map(str::to_owned);

        let folders = listed.common_prefixes.iter().filter_map(last);
        let objects = listed
            .objects
            .iter()
            .filter_map(|object| last(&object.location));
        Ok((folders.collect(), objects.collect()))
    }

    /// Lists the objects that are directly in a folder.
    pub async fn versions(&self, folder: &str) -> io::Result<BTreeMap<String, Version>> {
        let listed = self.store.list_with_delimiter(Some(&folder.into())).await;
        let objects = listed.map_err(explained)?.objects;
        Ok(objects.into_iter().map(Version::with_name).collect())
    }

    /// Lists the objects below a folder whose names are later than `after`.
    pub async fn versions_after(
        &self,
        folder: &str,
        after: &str,
    ) -> io::Result<BTreeMap<String, Version>> {
        let (folder, after) = (Path::from(folder), Path::from(after));
        let listed = self.store.list_with_offset(Some(&folder), &after);
        let versions = listed.map_ok(Version::with_name).try_collect().await;
        versions.map_err(explained)
    }

    /// Removes those objects below a folder whose last part is chosen.
    pub async fn remove(
        &self,
        folder: &str,
        is_chosen: impl Fn(&str) -> bool + Send + 'static,
    ) -> io::Result<()> {
        let names = self.store.list(Some(&folder.into()));
        let names = names.map_ok(|object| object.location);
        let chosen = names
            .try_filter(move |name| std::future::ready(name.filename().is_some_and(&is_chosen)));

        let mut removed = self.store.delete_stream(chosen.boxed());
        while removed.try_next().await.map_err(explained)?.is_some() {}
        Ok(())
    }

    pub async fn remove_one(&self, name: &str) -> io::Result<()> {
        self.store.delete(&name.into()).await.map_err(explained)
    }
}

impl Version {
    fn new(bytes: u64, tag: Option<String>) -> Version {
        // Some servers quote it only in headers.
        let tag = tag.map(|tag| tag.trim_matches('"').to_owned());
        Version { bytes, tag }
    }

    fn with_name(object: ObjectMeta) -> (String, Version) {
        let version = Version::new(object.size, object.e_tag);
        (object.location.into(), version)
    }
}

impl Keys {
    fn seal(&self, name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
        if content.len() > OBJECT_BYTES_MAX / 2 {
            return Err(invalid("the list of its files is too large"));
        }
        let failed = |_| io::Error::other("cannot encrypt an object");
        let mut nonce = [0; NONCE_LEN];
        SystemRandom::new().fill(&mut nonce).map_err(failed)?;

        let sample = &content[..content.len().min(SAMPLE_BYTES)];
        let shrinks = compress_to_vec(sample, 1).len() < sample.len() / 10 * 9;
        let mut body = compress_to_vec(content, shrinks.into());
        let unique = Nonce::assume_unique_for_key(nonce);
        let sealing = self
            .cipher
            .seal_in_place_append_tag(unique, bound_to(name), &mut body);
        sealing.map_err(failed)?;
        Ok([&[FORMAT][..], &nonce, &body].concat())
    }

    fn open(&self, name: &str, mut sealed: Vec<u8>) -> io::Result<Vec<u8>> {
        let Some(([format, nonce @ ..], body)) = sealed.split_first_chunk_mut::<HEADER_BYTES>()
        else {
            return Err(damaged(name));
        };
        if *format != FORMAT {
            return Err(invalid(format!(
                "the object {name} is damaged, or needs a newer version of minicloud"
            )));
        }

        let nonce = Nonce::assume_unique_for_key(*nonce);
        let opened = self.cipher.open_in_place(nonce, bound_to(name), body);
        let deflated = opened.map_err(|_| damaged(name))?;
        decompress_to_vec_with_limit(deflated, OBJECT_BYTES_MAX).map_err(|_| damaged(name))
    }
}

/// A piece is bound only to its own name, so that the server can copy it to the next base.
fn bound_to(name: &str) -> Aad<&str> {
    match name.rsplit_once('/') {
        Some((folder, piece)) if folder.contains("/pieces-") => Aad::from(piece),
        _ => Aad::from(name),
    }
}

fn damaged(name: &str) -> io::Error {
    invalid(format!("the object {name} is damaged, or has another key"))
}
