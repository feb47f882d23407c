//! The work on a volume that runs beside its task: a continuous backup, and a repair.
use std::net::SocketAddr;
use std::process::Command;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use super::{COMMIT, PORT, ask, inspect, seconds, start, wait_for_copies};
use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::paths::{self, guest};
use crate::peer::{Missing, ReferenceServer};
use crate::writer::Writer;

const BACKUP_TIME: Duration = Duration::from_secs(30);
const BACKUP_WRITE_BYTES: u64 = 256 << 10;
const BACKUP_WRITE_INTERVAL: Duration = Duration::from_millis(100);
const REPAIRED_BYTES: u64 = 1 << 30;
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// How far the bucket is behind a task that writes all the time.
pub(crate) fn backup() -> anyhow::Result<Vec<Figure>> {
    let server = start_s3()?;
    let cluster = Cluster::with_managers(3)?;
    let address = start(&cluster, ("files", PORT, &quote(&guest("test-files"))?), 3)?;
    start_backup(&cluster, server.address)?;
    let saved_at_ms = || inspect(&cluster.nodes[0], "files3")?["backup"]["saved_at_ms"].as_i64();
    wait_for("the bucket has the volume", saved_at_ms)?;

    let (began, mut offset, mut longest_ms) = (Instant::now(), 0, 0);
    while began.elapsed() < BACKUP_TIME {
        ask(
            address,
            &format!("write /data/log {offset} {BACKUP_WRITE_BYTES} 1\nsync /data/log"),
        )?;
        offset += BACKUP_WRITE_BYTES;
        sleep(BACKUP_WRITE_INTERVAL);

        let saved = saved_at_ms().context("the backup has started again")?;
        longest_ms = longest_ms.max(jiff::Timestamp::now().as_millisecond() - saved);
    }

    let description = "the longest lag of a continuous backup";
    let lag = vec![longest_ms as f64 / 1e3];
    Ok(vec![
        Figure::new("volume-backup", description, Unit::Seconds, lag).at_most(10.0),
    ])
}

/// What the task and the managers notice of a third copy that is made from nothing.
pub(crate) fn repair() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(3)?;
    let node = &cluster.nodes[0];
    let address = start(&cluster, ("files", PORT, &quote(&guest("test-files"))?), 2)?;
    ask(
        address,
        &format!("write /data/large 0 {REPAIRED_BYTES} 1\nsync /data/large"),
    )?;
    let (leader, mut writer) = (cluster.leader(0), Writer::connect(&node.data_dir)?);

    let (mut commits, mut writes) = (Vec::new(), Vec::new());
    let took = scope(|scope| {
        let repairing = scope.spawn(|| {
            seconds(|| {
                node.ok("volume update --copies 3 files2")?;
                wait_for_copies(node, "files2", 3).map(drop)
            })
        });
        while !repairing.is_finished() {
            commits.push(seconds(|| ask(address, COMMIT))?);
            writes.push(seconds(|| writer.put(&format!("v{}", commits.len())))?);
            sleep(PROBE_INTERVAL);
        }
        repairing.join().ok().context("the repair has panicked")?
    })?;
    ensure!(
        cluster.leader(0) == leader,
        "the repair has caused an election"
    );

    let longest = |name, description, times: Vec<f64>| {
        let longest = times.into_iter().fold(0.0, f64::max);
        Figure::new(name, description, Unit::Millis, vec![longest * 1e3])
    };
    let rate = vec![REPAIRED_BYTES as f64 / 1e6 / took];
    Ok(vec![
        Figure::new(
            "volume-new-copy",
            "a new copy of 1 GiB",
            Unit::MegabytesPerSecond,
            rate,
        ),
        longest(
            "volume-new-copy-fsync",
            "the longest fsync of the task meanwhile",
            commits,
        ),
        longest(
            "volume-new-copy-raft",
            "the longest write to the cluster meanwhile",
            writes,
        ),
    ])
}

/// Starts moto with the bucket `backups`.
fn start_s3() -> anyhow::Result<ReferenceServer> {
    let program = paths::release("../moto/bin/moto_server");
    if !program.exists() {
        return Err(Missing::because("the Python package moto is not installed".to_owned()).into());
    }
    let server = ReferenceServer::start(&program, |_, address| {
        Ok(vec![
            format!("--host={}", address.ip()),
            format!("--port={}", address.port()),
        ])
    })?;

    let created = Command::new("curl")
        .args(["--silent", "--fail", "--noproxy", "*", "-X", "PUT"])
        .arg(format!("http://{}/backups", server.address))
        .output()?;
    ensure!(created.status.success(), "cannot create a bucket");
    Ok(server)
}

fn start_backup(cluster: &Cluster, server: SocketAddr) -> anyhow::Result<()> {
    let (passphrase, endpoint) = (
        cluster.folder().join("passphrase"),
        format!("http://{server}"),
    );
    std::fs::write(&passphrase, "sesame")?;

    // No setting of the user may lead to a real bucket.
    let output = cluster.nodes[0]
        .command("volume update files3 --backup s3://backups/files --passphrase-file")?
        .arg(passphrase)
        .env_clear()
        .env("HOME", cluster.folder())
        .env("AWS_ACCESS_KEY_ID", "key")
        .env("AWS_SECRET_ACCESS_KEY", "secret")
        .env("AWS_ENDPOINT_URL", &endpoint)
        .env("AWS_METADATA_ENDPOINT", &endpoint)
        .output()?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}
