//! The distribution of a new component of 10 MB from one node to four others.
//!
//! Each run measures two times. The first one covers the copies: it starts when one node has
//! stored and checked the component, and ends when all five nodes have. The second one is what a
//! user waits for: `service create --mode global` with the file, until five tasks run. It includes
//! the upload to the first node and the compilation, which happens once for all nodes of this
//! machine.
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use sha2::{Digest, Sha256};

use crate::blob::Blob;
use crate::cluster::{Cluster, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths::root;

const RUNS: usize = 5;
const COMPONENT_BYTES: usize = 10_000_000;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::with_managers(3)?;
    cluster.join("worker")?;
    cluster.join("worker")?;

    let mut copy_times = Vec::with_capacity(RUNS);
    let mut create_times = Vec::with_capacity(RUNS);
    for run in 0..RUNS {
        let (file, digest) = create_component(cluster.folder())?;
        let service = format!("big{run}");
        let (copy_time, create_time) = create_service(&cluster, &service, &file, &digest)?;
        copy_times.push(copy_time);
        create_times.push(create_time);
        cluster.nodes[0].ok(&format!("service rm {service}"))?;
    }

    Ok(vec![
        Figure::of_durations(
            "distribution",
            "copy of a component of 10 MB from one node to 4 others",
            Unit::Seconds,
            &copy_times,
        )
        .at_most(1.0),
        Figure::of_durations(
            "distribution-run",
            "service create of this component until 5 tasks run, including the compilation",
            Unit::Seconds,
            &create_times,
        ),
    ])
}

/// Returns how long the copies took, and how long the command took.
fn create_service(
    cluster: &Cluster,
    service: &str,
    file: &Path,
    digest: &str,
) -> anyhow::Result<(Duration, Duration)> {
    let stored: Vec<PathBuf> = cluster
        .nodes
        .iter()
        .map(|node| node.data_dir.join("images/sha256").join(digest))
        .collect();

    std::thread::scope(|scope| {
        let watcher = scope.spawn(|| time_copies(&stored));
        let node = &cluster.nodes[0];
        let create_time = node.time(&format!(
            "service create --quiet --mode global --name {service} {}",
            quote(file)?
        ))?;
        ensure!(
            node.running(service)? == cluster.nodes.len(),
            "not every node runs a task"
        );
        let copy_time = watcher
            .join()
            .ok()
            .context("the thread that watches the files panicked")??;
        Ok((copy_time, create_time))
    })
}

/// Measures the time from the first of these files to the last. A file appears when it is complete.
fn time_copies(files: &[PathBuf]) -> anyhow::Result<Duration> {
    wait_until("one node has the component", || {
        files.iter().any(|file| file.exists())
    })?;
    let started = Instant::now();
    wait_until("every node has the component", || {
        files.iter().all(|file| file.exists())
    })?;
    Ok(started.elapsed())
}

/// Writes a component that no cluster has seen: the hasher with random bytes in a section that has
/// no effect. Returns the path and the digest in hexadecimal.
fn create_component(folder: &Path) -> anyhow::Result<(PathBuf, String)> {
    let hasher = root().join("guests/target/wasm32-wasip2/release/hasher.wasm");
    let mut component = std::fs::read(&hasher).with_context(|| hasher.display().to_string())?;
    let missing_bytes = COMPONENT_BYTES
        .checked_sub(component.len())
        .context("hasher.wasm is larger than 10 MB")?;
    component.extend(padding(missing_bytes)?);

    let digest = Sha256::digest(&component)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    let file = folder.join("big.wasm");
    std::fs::write(&file, component)?;
    Ok((file, digest))
}

/// Creates a custom section named `pad` that has this length in total.
fn padding(bytes: usize) -> anyhow::Result<Vec<u8>> {
    const NAME: &[u8] = b"\x03pad";
    // One byte for the kind of the section, which is 0, and five for its length.
    let content_bytes = bytes
        .checked_sub(6 + NAME.len())
        .context("the section is too small")?;
    let mut length = u32::try_from(NAME.len() + content_bytes)?;

    // The length is encoded as LEB128: each byte contains seven bits, and its highest bit is set if
    // another byte follows.
    let mut section = vec![0];
    for _ in 0..4 {
        section.push((length & 0x7f) as u8 | 0x80);
        length >>= 7;
    }
    section.push(length as u8);

    section.extend(NAME);
    section.extend(Blob::random(content_bytes)?.content);
    Ok(section)
}
