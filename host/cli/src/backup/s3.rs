//! Reads and writes a backup in an S3 bucket. `place` calls it.
mod environment;
mod process;
mod profile;
mod settings;

use std::io::{self, Read};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use anyhow::Context;
use bytes::Bytes;
pub(super) use minicloud_backup::s3::explain;
use minicloud_backup::s3::{Retries, with_checksum_on_demand, with_limits};
use minicloud_client::types::BucketAccess;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::buffered::BufWriter;
use object_store::path::Path as ObjectPath;
use object_store::{GetOptions, ObjectStore, ObjectStoreExt};

use crate::runtime::block_on;
use environment::Environment;
use profile::Profile;

pub(super) const SCHEME: &str = "s3://";
/// Objects are uploaded and downloaded in pieces of this size. An object can have 10,000 pieces.
const PIECE_BYTES: usize = 32 << 20;
/// The number of pieces that are uploaded at the same time.
const UPLOADS_MAX: usize = 2;

/// Prepares an upload. It sends nothing before the first write.
pub(super) fn writer(url: &str) -> anyhow::Result<BufWriter> {
    let (store, path) = object(url)?;
    let writer = BufWriter::with_capacity(store, path, PIECE_BYTES);
    Ok(writer.with_max_concurrency(UPLOADS_MAX))
}

/// Returns what a node needs to reach a path as this machine does, but not yet its key.
pub(super) async fn access(url: &str) -> anyhow::Result<BucketAccess> {
    let mut access = BucketAccess::default();
    url.trim_end_matches('/').clone_into(&mut access.url);
    let (bucket, _) = access.location().map_err(anyhow::Error::msg)?;
    let environment = Environment::of_process();
    let builder = builder(bucket, &environment)?;

    let setting = |key| builder.get_config_value(&key);
    access.region = setting(Key::Region).or_else(|| setting(Key::DefaultRegion));
    access.endpoint = setting(Key::S3Endpoint).or_else(|| setting(Key::Endpoint));
    let in_host = setting(Key::VirtualHostedStyleRequest);
    access.has_bucket_in_host = in_host.is_some_and(|value| settings::is_true(&value));
    let profile = Profile::read(&environment).unwrap_or_default();
    access.authorities = settings::authorities(&environment, &profile)?.map(|(text, _)| text);

    let keys = builder.build()?.credentials().get_credential().await;
    let keys = keys.map_err(|error| explain(io::Error::other(error)))?;
    access.access_key_id.clone_from(&keys.key_id);
    access.secret_access_key.clone_from(&keys.secret_key);
    access.session_token.clone_from(&keys.token);
    Ok(access)
}

/// Returns the bucket of an object, and the path of the object in it.
fn object(url: &str) -> anyhow::Result<(Arc<dyn ObjectStore>, ObjectPath)> {
    let (bucket, path) = url
        .trim_start_matches(SCHEME)
        .split_once('/')
        .context("use s3://BUCKET/PATH")?;
    let store = with_checksum_on_demand(builder(bucket, &Environment::of_process())?)?;
    Ok((store.into(), ObjectPath::parse(path)?))
}

fn builder(bucket: &str, environment: &Environment) -> anyhow::Result<AmazonS3Builder> {
    let builder = settings::builder(bucket, environment)?;
    Ok(with_limits(builder, Retries::Minutes))
}

/// Reads an object, which a separate thread downloads.
pub(super) struct ObjectReader {
    pieces: Receiver<io::Result<Bytes>>,
    current: Bytes,
}

impl ObjectReader {
    pub(super) fn new(url: &str) -> anyhow::Result<ObjectReader> {
        let (store, path) = object(url).with_context(|| format!("cannot open {url}"))?;
        let (sender, pieces) = sync_channel(1);
        std::thread::spawn(move || {
            let received = block_on(async {
                let received = receive(store, path, &sender).await;
                received.map_err(|error| explain(io::Error::other(error)))
            });
            if let Err(error) = received {
                let _ = sender.send(Err(io::Error::other(error)));
            }
        });
        Ok(ObjectReader {
            pieces,
            current: Bytes::new(),
        })
    }
}

/// Downloads an object with one request for each piece, so that no connection waits for a slow
/// reader.
async fn receive(
    store: Arc<dyn ObjectStore>,
    path: ObjectPath,
    pieces: &SyncSender<io::Result<Bytes>>,
) -> object_store::Result<()> {
    let object = store.head(&path).await?;
    let mut start = 0;
    while start < object.size {
        let end = object.size.min(start + PIECE_BYTES as u64);
        let options = GetOptions {
            range: Some((start..end).into()),
            if_match: object.e_tag.clone(),
            ..GetOptions::default()
        };
        let piece = store.get_opts(&path, options).await?.bytes().await?;
        if pieces.send(Ok(piece)).is_err() {
            break;
        }
        start = end;
    }
    Ok(())
}

impl Read for ObjectReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.current.is_empty() {
            match self.pieces.recv() {
                Ok(piece) => self.current = piece?,
                Err(_) => return Ok(0),
            }
        }
        let count = self.current.len().min(buffer.len());
        buffer[..count].copy_from_slice(&self.current.split_to(count));
        Ok(count)
    }
}
