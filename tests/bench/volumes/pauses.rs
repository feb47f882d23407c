//! How long a task waits for its copies: when a follower hangs, and when the volume moves.
use std::net::SocketAddr;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rustix::process::{Signal, kill_process};

use super::{COMMIT, PORT, ROUNDS, ask, start, wait_for_copies};
use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::paths::guest;

const MOVED_BYTES: u64 = 128 << 20;

pub(crate) fn pauses() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(3)?;
    let files = quote(&guest("test-files"))?;
    let address = start(&cluster, ("files", PORT, &files), 3)?;

    let delays = replication(&cluster, address)?;
    let [of_follower, of_leader] = lost_followers(&cluster, address)?;
    let with_copies = moves(&cluster, "files3", address)?;
    cluster.nodes[0].ok("service rm files3")?;
    let address = start(&cluster, ("files", PORT, &files), 1)?;
    let alone = moves(&cluster, "files1", address)?;

    let seconds = |name, description, times: Vec<Duration>, aim| {
        Figure::of_durations(name, description, Unit::Seconds, &times).at_most(aim)
    };
    Ok(vec![
        Figure::of_durations(
            "volume-delay",
            "from a write without fsync until 'volume inspect' shows it on all copies",
            Unit::Millis,
            &delays,
        )
        .at_most(100.0),
        seconds(
            "volume-lost-follower",
            "an fsync while a follower hangs",
            of_follower,
            1.5,
        ),
        seconds(
            "volume-lost-leader",
            "the same, if its node leads the cluster",
            of_leader,
            1.5,
        ),
        seconds(
            "volume-move",
            "the longest request while a volume with three copies moves",
            with_copies,
            1.0,
        ),
        seconds("volume-move-alone", "the same with one copy", alone, 1.0),
    ])
}

fn replication(cluster: &Cluster, address: SocketAddr) -> anyhow::Result<Vec<Duration>> {
    let mut delays = Vec::new();
    for _ in 0..ROUNDS * 4 {
        sleep(Duration::from_millis(200));
        ask(address, "write /data/small 0 4096 1")?;

        let began = Instant::now();
        loop {
            let copies = wait_for_copies(&cluster.nodes[0], "files3", 3)?;
            let lags = Vec::from_iter(
                copies
                    .iter()
                    .filter_map(|copy| copy["behind_bytes"].as_u64()),
            );
            if lags.len() >= 2 && lags.iter().all(|bytes| *bytes == 0) {
                break;
            }
            ensure!(began.elapsed().as_secs() < 10, "the copies stay behind");
        }
        delays.push(began.elapsed());
    }
    Ok(delays)
}

/// Returns the times for a node that does not lead the cluster, and those for one that does.
fn lost_followers(
    cluster: &Cluster,
    mut address: SocketAddr,
) -> anyhow::Result<[Vec<Duration>; 2]> {
    let mut times = [Vec::new(), Vec::new()];
    while times.iter().any(|times| times.len() < ROUNDS) {
        wait_for_copies(&cluster.nodes[0], "files3", 3)?;
        sleep(Duration::from_secs(1));
        let own = cluster.node_of("files3")?;
        let leader = wait_for("there is a leader", || cluster.leader(own))?;
        address.set_ip(cluster.nodes[own].ip);

        let lost = if leader != own && times[1].len() < ROUNDS {
            leader
        } else if times[0].len() < ROUNDS {
            (0..3)
                .find(|node| *node != own && *node != leader)
                .context("there are three nodes")?
        } else {
            move_away(cluster, own)?;
            continue;
        };

        let pid = cluster.nodes[lost].pid()?;
        kill_process(pid, Signal::STOP)?;
        let began = Instant::now();
        let synced = ask(address, COMMIT);
        times[usize::from(lost == leader)].push(began.elapsed());
        kill_process(pid, Signal::CONT)?;
        synced?;
    }
    Ok(times)
}

/// Each request has a new connection. Only the one that is open when the old task stops may break.
fn moves(cluster: &Cluster, service: &str, address: SocketAddr) -> anyhow::Result<Vec<Duration>> {
    ask(
        address,
        &format!("write /data/large 0 {MOVED_BYTES} 1\nsync /data/large"),
    )?;

    let mut pauses = Vec::new();
    for _ in 0..ROUNDS {
        let old = cluster.node_of(service)?;
        pauses.push(scope(|scope| {
            let moving = scope.spawn(|| {
                move_away(cluster, old)?;
                sleep(Duration::from_secs(2));
                anyhow::Ok(())
            });

            let (mut longest, mut broken) = (Duration::ZERO, 0);
            while !moving.is_finished() {
                let began = Instant::now();
                broken += usize::from(ask(address, COMMIT).is_err());
                longest = longest.max(began.elapsed());
                sleep(Duration::from_millis(10));
            }
            moving.join().ok().context("the move has panicked")??;
            ensure!(broken <= 1, "{broken} requests have failed");
            anyhow::Ok(longest)
        })?);
        ensure!(cluster.node_of(service)? != old, "the task has not moved");
    }
    Ok(pauses)
}

fn move_away(cluster: &Cluster, node: usize) -> anyhow::Result<()> {
    cluster.nodes[node].ok("node update --availability drain self")?;
    cluster.nodes[node].ok("node update --availability active self")?;
    Ok(())
}
