//! The registry of minicloud, compared with Debian's docker-registry: the same client pushes and
//! pulls the same blobs, in turn.
//!
//! Both write a blob to the disk before they acknowledge it. minicloud is measured twice: at the
//! node that runs the registry, and at another node, from which every byte crosses the overlay
//! network.
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::sleep;
use std::time::Duration;

use anyhow::ensure;
use minicloud_client::Client;

use crate::blob::Blob;
use crate::cluster::{Cluster, Node, wait_until};
use crate::figure::{Figure, Unit};
use crate::peer::{ReferenceServer, program};

const BLOB_BYTES: usize = 100_000_000;
const RUNS: usize = 7;
const PORT: u16 = 5000;
/// Pause between two measurements of the memory.
const MEMORY_INTERVAL: Duration = Duration::from_millis(20);

/// The addresses of the registries.
#[derive(Clone, Copy)]
struct Registries {
    /// The node that runs the registry of minicloud.
    local: SocketAddr,
    /// Another node of the same cluster.
    remote: SocketAddr,
    /// docker-registry.
    docker: SocketAddr,
}

/// Times in seconds, one for each run.
#[derive(Default)]
struct Times {
    local: Vec<f64>,
    remote: Vec<f64>,
    docker: Vec<f64>,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let docker_registry = ReferenceServer::start(
        &program("docker-registry", "docker-registry")?,
        docker_registry_arguments,
    )?;
    let cluster = Cluster::with_managers(3)?;
    let node = &cluster.nodes[0];
    node.ok("service create --quiet --name registry --publish 5000:5000 registry")?;
    let local = cluster.node_of("registry")?;
    let remote = (local + 1) % cluster.nodes.len();
    for index in [local, remote] {
        wait_until("the registry answers", || {
            cluster.nodes[index].http(PORT, "/v2/").is_some()
        })?;
    }

    let registries = Registries {
        local: SocketAddr::new(cluster.nodes[local].ip, PORT),
        remote: SocketAddr::new(cluster.nodes[remote].ip, PORT),
        docker: docker_registry.address,
    };
    let ((pushes, pulls), memory_bytes) = with_peak_memory(node, || measure(registries))?;

    Ok(vec![
        Figure::new(
            "registry-push",
            "speed of a push of 100 MB, relative to docker-registry",
            Unit::TimesOther,
            pushes.ratios(),
        )
        .at_least(0.5),
        Figure::new(
            "registry-pull",
            "speed of a pull of 100 MB, relative to docker-registry",
            Unit::TimesOther,
            pulls.ratios(),
        )
        .at_least(0.5),
        Figure::new(
            "registry-memory",
            "peak memory of the registry during these transfers",
            Unit::Mebibytes,
            vec![memory_bytes as f64 / f64::from(1 << 20)],
        )
        .at_most(64.0),
        Figure::new(
            "registry-push-rate",
            "push of 100 MB to the registry",
            Unit::MegabytesPerSecond,
            rates(&pushes.local),
        ),
        Figure::new(
            "registry-pull-rate",
            "pull of 100 MB from the registry",
            Unit::MegabytesPerSecond,
            rates(&pulls.local),
        ),
        Figure::new(
            "registry-push-across",
            "the same push through another node",
            Unit::MegabytesPerSecond,
            rates(&pushes.remote),
        ),
        Figure::new(
            "registry-pull-across",
            "the same pull through another node",
            Unit::MegabytesPerSecond,
            rates(&pulls.remote),
        ),
        Figure::new(
            "docker-registry-push",
            "docker-registry: push of 100 MB",
            Unit::MegabytesPerSecond,
            rates(&pushes.docker),
        ),
        Figure::new(
            "docker-registry-pull",
            "docker-registry: pull of 100 MB",
            Unit::MegabytesPerSecond,
            rates(&pulls.docker),
        ),
    ])
}

/// Measures pushes and pulls, in turn. Every push is of a blob that its registry does not have.
fn measure(registries: Registries) -> anyhow::Result<(Times, Times)> {
    let mut pushes = Times::default();
    let mut pulls = Times::default();
    let mut buffer = vec![0; BLOB_BYTES];
    let mut blob = Blob::random(BLOB_BYTES)?;
    // Both nodes forward to the same registry, so the pushes through the other node need their own
    // blob.
    let mut remote_blob = Blob::random(BLOB_BYTES)?;

    // The first run is a warm-up and does not count.
    for run in 0..=RUNS {
        blob.renew()?;
        remote_blob.renew()?;
        let local_push = blob.push(registries.local)?;
        let docker_push = blob.push(registries.docker)?;
        let remote_push = remote_blob.push(registries.remote)?;
        let local_pull = blob.pull(registries.local, &mut buffer)?;
        let docker_pull = blob.pull(registries.docker, &mut buffer)?;
        let remote_pull = remote_blob.pull(registries.remote, &mut buffer)?;
        if run > 0 {
            pushes.add(local_push, remote_push, docker_push);
            pulls.add(local_pull, remote_pull, docker_pull);
        }
    }
    Ok((pushes, pulls))
}

impl Times {
    fn add(&mut self, local: Duration, remote: Duration, docker: Duration) {
        self.local.push(local.as_secs_f64());
        self.remote.push(remote.as_secs_f64());
        self.docker.push(docker.as_secs_f64());
    }

    /// The speed of minicloud relative to docker-registry in each run.
    fn ratios(&self) -> Vec<f64> {
        self.local
            .iter()
            .zip(&self.docker)
            .map(|(local, docker)| docker / local)
            .collect()
    }
}

/// Converts times in seconds to megabytes per second.
fn rates(times: &[f64]) -> Vec<f64> {
    times
        .iter()
        .map(|seconds| BLOB_BYTES as f64 / 1e6 / seconds)
        .collect()
}

/// Writes a configuration like that of the Debian package, but without a login and with a folder of
/// its own.
fn docker_registry_arguments(folder: &Path, address: SocketAddr) -> anyhow::Result<Vec<String>> {
    let text = format!(
        "version: 0.1
log: {{level: error, accesslog: {{disabled: true}}}}
storage:
  cache: {{blobdescriptor: inmemory}}
  filesystem: {{rootdirectory: {}}}
  delete: {{enabled: true}}
http: {{addr: '{address}'}}
",
        folder.join("data").display()
    );
    let config = folder.join("config.yml");
    std::fs::write(&config, text)?;
    Ok(vec!["serve".to_owned(), config.display().to_string()])
}

/// Runs `work`, and measures the memory of the registry through the API during that time. Returns
/// the result of `work` and the peak in bytes.
fn with_peak_memory<T>(
    node: &Node,
    work: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, u64)> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let memory_bytes = async || {
        let client = Client::connect_data_dir(&node.data_dir).await?;
        let usage = client.service_usage("registry").await?;
        anyhow::Ok(usage.total.memory_bytes)
    };
    let done = AtomicBool::new(false);
    let peak = AtomicU64::new(0);

    let result = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !done.load(Ordering::Relaxed) {
                if let Ok(bytes) = runtime.block_on(memory_bytes()) {
                    peak.fetch_max(bytes, Ordering::Relaxed);
                }
                sleep(MEMORY_INTERVAL);
            }
        });
        let result = work();
        done.store(true, Ordering::Relaxed);
        result
    })?;

    let peak = peak.into_inner();
    ensure!(peak > 0, "the API reported no memory of the registry");
    Ok((result, peak))
}
