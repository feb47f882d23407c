//! The time that `compose up -d` of DockerCoins takes until the page and its data answer. No node
//! is running beforehand: the command starts one.
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;

use crate::cluster::{Cluster, Node, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths::root;

const RUNS: usize = 7;
const PROJECT: &str = "dockercoins";

/// The services of the example with bundled images, which need no build.
const BUNDLED: &str = "\
services:
  rng: {image: rng, ports: ['8001:80']}
  hasher: {image: hasher, ports: ['8002:80']}
  webui: {image: webui, ports: ['8000:80']}
  redis: {image: redis}
  worker: {image: worker}
";

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut cluster = Cluster::empty()?;
    let example = root().join("examples/dockercoins/compose.yml");
    let bundled = cluster.folder().join("compose.yml");
    std::fs::write(&bundled, BUNDLED)?;
    let (data_dir, address) = build_images(&mut cluster, &example)?;

    let mut built_times = Vec::with_capacity(RUNS);
    let mut bundled_times = Vec::with_capacity(RUNS);
    // The first run fills the cache of compiled components and does not count.
    for run in 0..=RUNS {
        // `compose down -v --purge` removes the data directory, so each run needs a copy with the images.
        let node = cluster.add_node_at(address);
        copy_folder(&data_dir, &node.data_dir)?;
        let built_time = time_up(node, &example)?;
        let bundled_time = time_up(cluster.add_node(), &bundled)?;

        if run > 0 {
            built_times.push(built_time);
            bundled_times.push(bundled_time);
        }
    }

    Ok(vec![
        Figure::of_durations(
            "compose",
            "compose up -d of DockerCoins from built images until it answers",
            Unit::Seconds,
            &built_times,
        )
        .at_most(1.0),
        Figure::of_durations(
            "compose-bundled",
            "the same from bundled images on a new node",
            Unit::Seconds,
            &bundled_times,
        )
        .at_most(1.0),
    ])
}

/// Measures the time from the command until the page and its data answer. Then takes the project
/// down.
fn time_up(node: &Node, file: &Path) -> anyhow::Result<Duration> {
    let started = Instant::now();
    compose(node, file, &format!("up -d --address {}", node.ip))?;
    for (path, text) in [("/index.html", "DockerCoins"), ("/json", "hashes")] {
        wait_until(&format!("{path} answers"), || {
            node.http(8000, path)
                .is_some_and(|body| body.contains(text))
        })?;
    }
    let elapsed = started.elapsed();

    compose(node, file, "down -v --purge")?;
    Ok(elapsed)
}

fn compose(node: &Node, file: &Path, command: &str) -> anyhow::Result<String> {
    let file = quote(file)?;
    node.ok(&format!("compose -p {PROJECT} -f {file} {command}"))
}

/// Builds the images of the example on a node, and then removes its services and stops it. Returns
/// the data directory and the address of the node.
fn build_images(cluster: &mut Cluster, example: &Path) -> anyhow::Result<(PathBuf, IpAddr)> {
    let node = cluster.add_node();
    compose(node, example, &format!("up -d --address {}", node.ip))?;

    let services = node.json("service ls")?;
    for service in services.as_array().context("service ls prints no list")? {
        let name = service["name"].as_str().context("a service has no name")?;
        node.ok(&format!("service rm {name}"))?;
    }
    node.ok(&format!("network rm {PROJECT}_default"))?;
    node.ok("stop")?;
    Ok((node.data_dir.clone(), node.ip))
}

/// Copies a folder with its files and subfolders.
fn copy_folder(from: &Path, to: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        let target = to.join(entry.file_name());
        if kind.is_dir() {
            copy_folder(&entry.path(), &target)?;
        } else if kind.is_file() {
            std::fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
