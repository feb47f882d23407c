//! How much longer a command takes from a distant laptop than on the node.
use std::net::{SocketAddr, UdpSocket};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::thread::{Scope, scope, sleep};
use std::time::{Duration, Instant};

use anyhow::ensure;

use crate::cluster::Cluster;
use crate::figure::{Figure, Unit};

const ROUND_TRIP: Duration = Duration::from_millis(100);
/// Two round trips, and the time to compute the handshake. A third one would exceed it.
const LONGER_MAX_MS: f64 = 250.0;
const ROUNDS: usize = 9;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let node = &cluster.nodes[0];
    node.ok("service create --quiet --name hasher hasher")?;
    let token = node.ok("user create -q --role administrator laptop")?;

    let program = node.command("version")?.get_program().to_owned();
    let laptop = |words: &[&str]| {
        let began = Instant::now();
        let mut command = Command::new(&program);
        let output = command
            .env("XDG_CONFIG_HOME", cluster.folder())
            .args(words)
            .output()?;
        ensure!(output.status.success(), "{words:?}: {output:?}");
        Ok(began.elapsed())
    };

    let (relay, ended) = (UdpSocket::bind((node.ip, 0))?, AtomicBool::new(false));
    relay.set_read_timeout(Some(ROUND_TRIP))?;
    let address = relay.local_addr()?.to_string();
    let measure = || {
        laptop(&["login", token.trim(), &address])?;
        let mut delays = Vec::new();
        for _ in 0..ROUNDS {
            sleep(ROUND_TRIP * 2);
            let longer = laptop(&["service", "ls"])?.saturating_sub(node.time("service ls")?);
            delays.push(longer);
        }
        anyhow::Ok(delays)
    };

    let delays = scope(|scope| {
        scope.spawn(|| delay(scope, &relay, (node.ip, 2377).into(), &ended));
        let delays = measure();
        ended.store(true, Ordering::Relaxed);
        delays
    })?;
    let description = "what 'service ls' takes longer from a laptop, with a round trip of 100 ms";
    Ok(vec![
        Figure::of_durations("remote", description, Unit::Millis, &delays).at_most(LONGER_MAX_MS),
    ])
}

/// Passes packets between the node and the latest client, in order and half a round trip late.
fn delay<'scope>(
    scope: &'scope Scope<'scope, '_>,
    relay: &'scope UdpSocket,
    node: SocketAddr,
    ended: &AtomicBool,
) {
    let (queue, waiting) = channel::<(Instant, Vec<u8>, SocketAddr)>();
    scope.spawn(move || {
        for (due, packet, to) in waiting {
            sleep(due.saturating_duration_since(Instant::now()));
            relay.send_to(&packet, to).ok();
        }
    });

    let (mut client, mut packet) = (node, [0; 1 << 16]);
    while !ended.load(Ordering::Relaxed) {
        let Ok((length, from)) = relay.recv_from(&mut packet) else {
            continue;
        };
        let to = if from == node { client } else { node };
        client = if from == node { client } else { from };

        let due = Instant::now() + ROUND_TRIP / 2;
        queue.send((due, packet[..length].to_vec(), to)).ok();
    }
}
