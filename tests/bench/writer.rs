//! Writes to the state of a cluster through the API, and measures the time of writes.
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use minicloud_client::socket;
use serde_json::{Value, json};

/// Writes of one client, one after the other. They show how long one write takes.
const SINGLE_WRITES: usize = 300;

/// A client of the API of one node. It keeps its connection, as that of etcd does.
pub(crate) struct Writer {
    runtime: tokio::runtime::Runtime,
    sender: SendRequest<Full<Bytes>>,
}

impl Writer {
    pub(crate) fn connect(data_dir: &Path) -> anyhow::Result<Writer> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let sender = runtime.block_on(async {
            let stream = socket::connect(&socket::path(data_dir)).await?;
            let (sender, connection) = handshake(TokioIo::new(stream)).await?;
            tokio::spawn(connection);
            anyhow::Ok(sender)
        })?;
        Ok(Writer { runtime, sender })
    }

    /// Creates a volume.
    pub(crate) fn put(&mut self, name: &str) -> anyhow::Result<()> {
        self.post("/v1/volumes", &json!({ "name": name }))
    }

    /// Sends what `service update --label-add` does.
    pub(crate) fn label(&mut self, service: &str, value: &str) -> anyhow::Result<()> {
        let change = json!({ "labels_add": { "revision": value } });
        self.post(&format!("/v1/services/{service}/update"), &change)
    }

    fn post(&mut self, path: &str, body: &Value) -> anyhow::Result<()> {
        let request = http::Request::post(path)
            .header("host", "minicloud")
            .header("content-type", "application/json")
            .body(Full::from(body.to_string()))?;

        self.runtime.block_on(async {
            self.sender.ready().await?;
            let (head, body) = self.sender.send_request(request).await?.into_parts();
            let body = body.collect().await?.to_bytes();
            ensure!(head.status.is_success(), "a write has failed: {body:?}");
            Ok(())
        })
    }
}

/// Measures writes, one after the other.
pub(crate) fn time_writes(
    run: usize,
    mut put: impl FnMut(&str) -> anyhow::Result<()>,
) -> anyhow::Result<Vec<Duration>> {
    let mut times = Vec::with_capacity(SINGLE_WRITES);
    for number in 0..SINGLE_WRITES {
        let started = Instant::now();
        put(&format!("single-{run}-{number}"))?;
        times.push(started.elapsed());
    }
    Ok(times)
}

/// Measures writes of several threads, each with a client of its own. `connect` gets the number of the thread.
pub(crate) fn writes_per_second<C>(
    run: usize,
    (writers, writes_per_writer): (usize, usize),
    connect: impl Fn(usize) -> anyhow::Result<C> + Sync,
    put: impl Fn(&mut C, &str) -> anyhow::Result<()> + Sync,
) -> anyhow::Result<f64> {
    let (connect, put) = (&connect, &put);
    let write = |writer: usize| -> anyhow::Result<()> {
        let mut client = connect(writer)?;
        for number in 0..writes_per_writer {
            put(&mut client, &format!("many-{run}-{writer}-{number}"))?;
        }
        Ok(())
    };

    let started = Instant::now();
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..writers)
            .map(|writer| scope.spawn(move || write(writer)))
            .collect();
        for thread in threads {
            thread.join().ok().context("a writer panicked")??;
        }
        anyhow::Ok(())
    })?;
    Ok((writers * writes_per_writer) as f64 / started.elapsed().as_secs_f64())
}
