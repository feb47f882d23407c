//! Reads and writes a backup in an S3 bucket. `place` calls it.
mod environment;
mod process;
mod profile;
mod progress;
mod settings;

use std::io::{self, Read};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use minicloud_node::transport::identity::explain_untimely_server;
use object_store::aws::AmazonS3;
use object_store::buffered::BufWriter;
use object_store::path::Path as ObjectPath;
use object_store::{GetOptions, ObjectStore, ObjectStoreExt, RetryConfig};

use crate::runtime::block_on;
use environment::Environment;

pub const SCHEME: &str = "s3://";
/// The error code of S3 for a request whose signature has a wrong time.
const CLOCK_SKEW_CODE: &str = "RequestTimeTooSkewed";
/// Objects are uploaded and downloaded in pieces of this size. An object can have 10,000 pieces.
const PIECE_BYTES: usize = 32 << 20;
/// The number of pieces that are uploaded at the same time.
const UPLOADS_MAX: usize = 2;
/// How often a request that has failed is repeated.
const RETRIES_MAX: usize = 10;
/// The time after which a request is not repeated. Its signature is valid for 15 minutes.
const RETRY_TIMEOUT: Duration = Duration::from_secs(300);

/// Prepares an upload. It sends nothing before the first write.
pub fn writer(url: &str) -> anyhow::Result<BufWriter> {
    let (store, path) = object(url)?;
    let writer = BufWriter::with_capacity(Arc::new(store), path, PIECE_BYTES);
    Ok(writer.with_max_concurrency(UPLOADS_MAX))
}

/// Returns the bucket of an object, and the path of the object in it.
fn object(url: &str) -> anyhow::Result<(AmazonS3, ObjectPath)> {
    // This only fails if the process already has a provider, which works as well.
    #[expect(
        deprecated,
        reason = "the provider with post-quantum algorithms is much larger"
    )]
    let _ = rustls::crypto::ring::default_provider().install_default();

    let (bucket, path) = url
        .trim_start_matches(SCHEME)
        .split_once('/')
        .context("use s3://BUCKET/PATH")?;
    let retry = RetryConfig {
        max_retries: RETRIES_MAX,
        retry_timeout: RETRY_TIMEOUT,
        ..RetryConfig::default()
    };
    let store = settings::builder(bucket, &Environment::of_process())?
        .with_http_connector(progress::Connector)
        .with_retry(retry)
        .build()?;
    Ok((store, ObjectPath::parse(path)?))
}

/// Shortens an error of the object store. The original repeats each cause, and contains the whole
/// response.
pub fn explain(error: io::Error) -> io::Error {
    use object_store::Error;

    let store_error = error.get_ref().and_then(|inner| inner.downcast_ref());
    match store_error {
        Some(Error::NotFound { .. }) => io::Error::new(
            io::ErrorKind::NotFound,
            "the bucket or the object does not exist",
        ),
        Some(Error::PermissionDenied { .. }) if error.to_string().contains(CLOCK_SKEW_CODE) => {
            io::Error::other(
                "the server refuses the request, because its clock differs from that of this machine by more than 15 minutes; check 'date -u', and correct the clock",
            )
        }
        Some(Error::PermissionDenied { .. } | Error::Unauthenticated { .. }) => io::Error::new(
            io::ErrorKind::PermissionDenied,
            "access denied; check the credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in the AWS profile",
        ),
        _ => {
            let mut cause: &dyn std::error::Error = &error;
            while let Some(next) = cause.source() {
                cause = next;
            }
            let text = cause.to_string();
            let text = explain_untimely_server(&text).unwrap_or(text);
            let end = text.find(": <").unwrap_or(text.len());
            io::Error::other(&text[..end])
        }
    }
}

/// Reads an object, which a separate thread downloads.
pub struct ObjectReader {
    pieces: Receiver<io::Result<Bytes>>,
    current: Bytes,
}

impl ObjectReader {
    pub fn new(url: &str) -> anyhow::Result<ObjectReader> {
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
    store: AmazonS3,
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

#[cfg(test)]
mod tests {
    use rustls::CertificateError::ExpiredContext;
    use rustls::pki_types::UnixTime;

    use super::*;

    fn explained(error: object_store::Error) -> String {
        explain(io::Error::other(error)).to_string()
    }

    #[test]
    fn errors_that_a_wrong_clock_causes_name_it() {
        let day = |number: u64| UnixTime::since_unix_epoch(Duration::from_secs(number * 86_400));
        let expired = rustls::Error::InvalidCertificate(ExpiredContext {
            time: day(9),
            not_after: day(6),
        });
        let error = explained(object_store::Error::Generic {
            store: "S3",
            source: io::Error::other(expired).into(),
        });
        assert!(error.contains("3 days ago by the clock"), "{error}");

        let denied = |code: &str| {
            explained(object_store::Error::PermissionDenied {
                path: "backup".into(),
                source: format!("403 Forbidden: <Code>{code}</Code>").into(),
            })
        };
        assert!(denied(CLOCK_SKEW_CODE).contains("correct the clock"));
        assert!(denied("AccessDenied").contains("check the credentials"));
    }
}
