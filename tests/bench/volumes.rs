//! What the copies of a volume cost, and how quickly they take over. The three nodes share one disk.
//!
//! A client connects to the node of its task. The services with one and with three copies take turns.
mod background;
mod bare;
mod idle;
mod pauses;
mod peers;

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::Value;

use crate::cluster::{Cluster, Node, quote, wait_for, wait_gone, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths::guest;
use crate::peer::program;
use crate::redis::parse_rate;
pub(crate) use background::{backup, repair};
pub(crate) use idle::idle;
pub(crate) use pauses::pauses;
pub(crate) use peers::{peers, reads};

const ROUNDS: usize = 5;
const COMMITS: u32 = 2_000;
const WRITTEN_BYTES: u64 = 256 << 20;
const PORT: u16 = 7000;
const COMMIT: &str = "write /data/small 0 4096 1\nsync /data/small";
const SQLITE: &str = "/data/db 'pragma locking_mode=exclusive' 'pragma journal_mode=wal' \
                      'pragma synchronous=full' 'create table if not exists t(a)'";

pub(crate) fn speed() -> anyhow::Result<Vec<Figure>> {
    let benchmark = program("redis-benchmark", "redis-tools")?;
    let cluster = Cluster::with_managers(3)?;
    let sqlite = format!("{} {SQLITE}", quote(&guest("test-sqlite"))?);
    let commit = |address| {
        let command = format!("repeat {COMMITS} insert into t values (randomblob(100))");
        Ok(f64::from(COMMITS) / seconds(|| ask(address, &command))?)
    };
    let commits = in_turns(&cluster, ("sqlite", PORT, &sqlite), commit)?;

    let redis = ("redis", 6379, "redis --appendonly yes --appendfsync always");
    let sets = in_turns(&cluster, redis, |address| {
        let (ip, port) = (address.ip(), address.port());
        let options = format!("-h {ip} -p {port} -c 50 -n 30000 -t set --csv");
        let output = Command::new(&benchmark).args(options.split(' ')).output()?;
        parse_rate(&String::from_utf8_lossy(&output.stdout), "SET")
            .context("redis-benchmark has failed")
    })?;

    let files = start(&cluster, ("files", PORT, &quote(&guest("test-files"))?), 3)?;
    let mut writes = [Vec::new(), Vec::new()];
    for round in 0..ROUNDS {
        let command = format!("write /data/{round} 0 {WRITTEN_BYTES} 1\nsync /data/{round}");
        let megabytes = WRITTEN_BYTES as f64 / 1e6;
        writes[0].push(megabytes / write_to_disk(&cluster)?);
        writes[1].push(megabytes / seconds(|| ask(files, &command))?);
    }

    let mut figures = Vec::new();
    for ([name, ratio_name], description, unit, [base, copied], aim) in [
        (
            ["volume-sqlite", "volume-sqlite-ratio"],
            "commits of SQLite with three copies",
            Unit::PerSecond,
            commits,
            0.5,
        ),
        (
            ["volume-redis", "volume-redis-ratio"],
            "writes to Redis with three copies",
            Unit::PerSecond,
            sets,
            0.6,
        ),
        (
            ["volume-writes", "volume-writes-ratio"],
            "sequential writes with three copies",
            Unit::MegabytesPerSecond,
            writes,
            0.8,
        ),
    ] {
        let ratios = copied
            .iter()
            .zip(&base)
            .map(|(copied, base)| copied / base)
            .collect();
        let compared = match unit {
            Unit::PerSecond => "the same, relative to one copy",
            _ => "the same, relative to a fifth of the speed of the disk",
        };
        figures.push(Figure::new(name, description, unit, copied));
        figures.push(Figure::new(ratio_name, compared, Unit::TimesOther, ratios).at_least(aim));
    }
    Ok(figures)
}

/// Kills the node of a task with 2 GiB, changes a hundredth of the blocks, and starts the node again.
pub(crate) fn faults() -> anyhow::Result<Vec<Figure>> {
    const BLOCK_BYTES: u64 = 4 << 10;
    const BLOCKS: u64 = (2 << 30) / BLOCK_BYTES;
    let cluster = Cluster::with_managers(3)?;
    let mut address = start(&cluster, ("files", PORT, &quote(&guest("test-files"))?), 3)?;
    ask(
        address,
        &format!(
            "write /data/large 0 {} 1\nsync /data/large",
            BLOCKS * BLOCK_BYTES
        ),
    )?;

    let (mut failovers, mut traffic) = (Vec::new(), Vec::new());
    for round in 0..3 {
        let old = cluster.node_of("files3")?;
        address.set_ip(cluster.nodes[(old + 1) % 3].ip);
        let (began, pid) = (Instant::now(), cluster.nodes[old].kill()?);
        wait_until("the task answers", || {
            ask_within(address, "sync", Duration::from_millis(200)).is_ok()
        })?;
        failovers.push(began.elapsed());

        let blocks = (round..BLOCKS).step_by(100);
        let write = |block| {
            format!(
                "write /data/large {} {BLOCK_BYTES} {block}",
                block * BLOCK_BYTES
            )
        };
        let writes = Vec::from_iter(blocks.map(write));
        for some in writes.chunks(100) {
            ask(address, &some.join("\n"))?;
        }
        wait_gone(pid)?;
        cluster.nodes[old].ok("start")?;

        let copies = wait_for_copies(&cluster.nodes[old], "files3", 3)?;
        let sent = copies
            .iter()
            .filter_map(|copy| copy["repair_traffic_bytes"].as_f64());
        traffic.push(sent.sum::<f64>() / (writes.len() as u64 * BLOCK_BYTES) as f64);
    }

    let description = "from kill -9 of the node of a volume to the next fsync on another";
    Ok(vec![
        Figure::of_durations("volume-failover", description, Unit::Seconds, &failovers)
            .at_most(3.0),
        Figure::new(
            "volume-repair",
            "traffic of a repair, relative to the changed bytes",
            Unit::TimesLeast,
            traffic,
        )
        .at_most(1.5),
    ])
}

/// A name, the port of the task, and its image with the arguments.
type Service<'a> = (&'a str, u16, &'a str);

/// Returns the rates with one copy, and those with three.
fn in_turns(
    cluster: &Cluster,
    service: Service<'_>,
    measure: impl Fn(SocketAddr) -> anyhow::Result<f64>,
) -> anyhow::Result<[Vec<f64>; 2]> {
    let addresses = [start(cluster, service, 1)?, start(cluster, service, 3)?];
    let mut rates = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (address, rates) in addresses.iter().zip(&mut rates) {
            rates.push(measure(*address)?);
        }
    }
    cluster.nodes[0].ok(&format!("service rm {0}1 {0}3", service.0))?;
    Ok(rates)
}

/// The service and its volume get the name with the number of copies.
fn start(
    cluster: &Cluster,
    (name, port, image): Service<'_>,
    copies: u16,
) -> anyhow::Result<SocketAddr> {
    let (name, published) = (format!("{name}{copies}"), port + copies);
    cluster.nodes[0].ok(&format!(
        "service create --quiet --name {name} --publish {published}:{port} \
         --mount source={name},target=/data,copies={copies} {image}"
    ))?;
    wait_for_copies(&cluster.nodes[0], &name, copies)?;
    sleep(Duration::from_millis(500));
    Ok((cluster.nodes[cluster.node_of(&name)?].ip, published).into())
}

fn wait_for_copies(node: &Node, volume: &str, count: u16) -> anyhow::Result<Vec<Value>> {
    wait_for("the copies are in sync", || {
        let volume = inspect(node, volume)?;
        let copies = volume["copy_details"].as_array().cloned();
        copies.filter(|_| volume["copies_in_sync"] == count)
    })
}

fn inspect(node: &Node, volume: &str) -> Option<Value> {
    let answer = node.json(&format!("volume inspect {volume}")).ok()?;
    Some(answer.get(0).unwrap_or(&answer).clone())
}

fn ask(address: SocketAddr, lines: &str) -> anyhow::Result<()> {
    ask_within(address, lines, Duration::from_secs(300))
}

fn ask_within(address: SocketAddr, lines: &str, timeout: Duration) -> anyhow::Result<()> {
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(format!("{lines}\n").as_bytes())?;

    let mut answers = BufReader::new(stream).lines();
    for line in lines.lines() {
        let answer = answers
            .next()
            .context("the task has closed the connection")??;
        ensure!(answer == "ok", "{line}: {answer}");
    }
    Ok(())
}

/// Returns the seconds for as many bytes as the disk gets from three copies. A shorter write would measure its
/// burst rate.
fn write_to_disk(cluster: &Cluster) -> anyhow::Result<f64> {
    let mut file = tempfile::tempfile_in(cluster.folder())?;
    let piece = Vec::from_iter((0..256 << 10).map(|index: u32| (index % 251) as u8));
    seconds(|| {
        for _ in 0..5 * WRITTEN_BYTES / piece.len() as u64 {
            file.write_all(&piece)?;
        }
        Ok(file.sync_all()?)
    })
}

fn seconds(work: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<f64> {
    let began = Instant::now();
    work()?;
    Ok(began.elapsed().as_secs_f64())
}
