//! The key of the continuous backup of a volume. The bucket has it, encrypted with the passphrase.
//!
//! The passphrase never leaves this machine. The nodes get the key, and the credentials for the bucket.
use std::io::{self, Read, Write};

use anyhow::{Context, bail};
use bytes::Bytes;
use minicloud_backup::archive::age;
use minicloud_backup::continuous::{KEY_BYTES, KEY_OBJECT, has_runs};
use minicloud_backup::s3::{explain, open_store, while_busy};
use minicloud_client::Client;
use minicloud_client::types::{Base64, BucketAccess};
use minicloud_node_base::env::Env;
use object_store::{Error, ObjectStore, ObjectStoreExt};

use super::{PassphraseArgs, s3};
use crate::terminal::output::warn;

/// An encrypted key has 214 bytes.
const KEY_OBJECT_BYTES_MAX: u64 = 16 << 10;

/// Opens the backup at a path.
pub(crate) async fn open(url: &str, passphrase: &PassphraseArgs) -> anyhow::Result<BucketAccess> {
    let opening = async {
        let mut access = s3::access(url).await?;
        let store = open_store(&access)?;
        let Some(encrypted) = while_busy(|| read_key(&*store)).await? else {
            if has_runs(&access).await? {
                bail!(
                    "its object {KEY_OBJECT} is missing; get it back from an older version in the bucket, or repeat 'volume update --backup' in the cluster that wrote the backup"
                );
            }
            bail!("the path has no backup of a volume");
        };
        access.key = decrypt(&encrypted, passphrase)?;
        Ok(access)
    };
    opening.await.with_context(|| format!("cannot open {url}"))
}

/// Opens the backup at a path, or writes its key. The current path of the volume keeps its key.
pub(crate) async fn prepare(
    url: &str,
    passphrase: &PassphraseArgs,
    client: &Client,
    volume: &str,
) -> anyhow::Result<BucketAccess> {
    let current = client.volume(volume).await?.backup.map(|backup| backup.url);
    let preparing = async {
        let mut access = lasting_access(url).await?;
        let store = open_store(&access)?;
        let existing = read_key(&*store).await?;
        let (has_data, is_current) = (
            has_runs(&access).await?,
            current.as_ref() == Some(&access.url),
        );

        let own_key = match existing.is_none() && is_current {
            true => client.volume_backup_key(volume).await.ok(),
            false => None,
        };

        access.key = match (existing, own_key) {
            (Some(encrypted), _) => {
                decrypt(&encrypted, passphrase).context("it has a key already")?
            }
            (None, Some(own)) => {
                write_key(&*store, &own.key, &passphrase.get_new()?).await?;
                warn(&[format!(
                    "{url} had no object {KEY_OBJECT}; it has one again, encrypted with this passphrase"
                )]);
                own.key
            }
            (None, None) if has_data => bail!(
                "it has a backup whose object {KEY_OBJECT} is missing, and a new key could not open that; choose another path"
            ),
            (None, None) => {
                let mut key = Base64(vec![0; KEY_BYTES]);
                Env::real().random.fill(&mut key.0);
                write_key(&*store, &key, &passphrase.get_new()?).await?;
                key
            }
        };
        Ok(access)
    };
    preparing.await.with_context(|| format!("cannot use {url}"))
}

/// Returns the credentials for a path, if nodes can keep using them.
pub(crate) async fn lasting_access(url: &str) -> anyhow::Result<BucketAccess> {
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

async fn write_key(store: &dyn ObjectStore, key: &Base64, passphrase: &str) -> io::Result<()> {
    let mut encryptor = age::Encryptor::new(passphrase)?;
    encryptor.write_all(&key.0)?;

    let stored = store
        .put(&KEY_OBJECT.into(), encryptor.finish()?.into())
        .await;
    stored
        .map(drop)
        .map_err(|error| explain(io::Error::other(error)))
}

fn foreign() -> io::Error {
    io::Error::other(format!(
        "its object {KEY_OBJECT} is not the key of a backup"
    ))
}
