//! The key of the continuous backup of a volume. The bucket has it, encrypted with the passphrase.
//!
//! The passphrase never leaves this machine. The nodes get the key, and the credentials for the bucket.
use std::io::{self, Read, Write};

use anyhow::{Context, bail};
use bytes::Bytes;
use minicloud_client::types::{Base64, BucketAccess};
use minicloud_node::backup::age;
use minicloud_node::buckets::{KEY_BYTES, KEY_OBJECT, explain, open_store};
use minicloud_node::env::Env;
use object_store::{Error, ObjectStore, ObjectStoreExt};

use super::{PassphraseArgs, s3};

/// An encrypted key has 214 bytes.
const KEY_OBJECT_BYTES_MAX: u64 = 16 << 10;

/// Opens the backup at a path.
pub async fn open(url: &str, passphrase: &PassphraseArgs) -> anyhow::Result<BucketAccess> {
    let opening = async {
        let mut access = s3::access(url).await?;
        let Some(encrypted) = read_key(&*open_store(&access)?).await? else {
            bail!("the path has no backup of a volume");
        };
        access.key = decrypt(&encrypted, passphrase)?;
        Ok(access)
    };
    opening.await.with_context(|| format!("cannot open {url}"))
}

/// Opens the backup at a path, or creates its key. Also returns whether the key has existed.
pub async fn prepare(
    url: &str,
    passphrase: &PassphraseArgs,
) -> anyhow::Result<(BucketAccess, bool)> {
    let preparing = async {
        let mut access = lasting_access(url).await?;
        let store = open_store(&access)?;
        let existing = read_key(&*store).await?;
        access.key = match &existing {
            Some(encrypted) => decrypt(encrypted, passphrase)?,
            None => create_key(&*store, &passphrase.get_new()?).await?,
        };
        anyhow::Ok((access, existing.is_some()))
    };
    preparing.await.with_context(|| format!("cannot use {url}"))
}

/// Returns the credentials for a path, if nodes can keep using them.
pub async fn lasting_access(url: &str) -> anyhow::Result<BucketAccess> {
    let access = s3::access(url).await?;
    if access.session_token.is_some() {
        bail!("the credentials are temporary, so the backup would stop; use the keys of a user");
    }
    Ok(access)
}

async fn read_key(store: &dyn ObjectStore) -> io::Result<Option<Bytes>> {
    let failed = |error: Error| explain(io::Error::other(error));
    let object = match store.get(&KEY_OBJECT.into()).await {
        Err(error @ Error::NotFound { .. }) if !error.to_string().contains("NoSuchBucket") => {
            return Ok(None);
        }
        object => object.map_err(failed)?,
    };
    if object.meta.size > KEY_OBJECT_BYTES_MAX {
        return Err(foreign());
    }
    object.bytes().await.map(Some).map_err(failed)
}

fn decrypt(encrypted: &[u8], passphrase: &PassphraseArgs) -> anyhow::Result<Base64> {
    let mut key = Vec::new();
    age::Decryptor::new(encrypted, &passphrase.get()?)?.read_to_end(&mut key)?;
    if key.len() != KEY_BYTES {
        return Err(foreign().into());
    }
    Ok(Base64(key))
}

async fn create_key(store: &dyn ObjectStore, passphrase: &str) -> io::Result<Base64> {
    let mut key = vec![0; KEY_BYTES];
    Env::real().random.fill(&mut key);
    let mut encryptor = age::Encryptor::new(passphrase)?;
    encryptor.write_all(&key)?;

    let stored = store
        .put(&KEY_OBJECT.into(), encryptor.finish()?.into())
        .await;
    stored.map_err(|error| explain(io::Error::other(error)))?;
    Ok(Base64(key))
}

fn foreign() -> io::Error {
    io::Error::other(format!(
        "its object {KEY_OBJECT} is not the key of a backup"
    ))
}
