//! Nodes whose clocks are wrong, and are then corrected. libfaketime sets the clock of each process.
use std::path::PathBuf;
use std::process::Output;
use std::time::SystemTime;

use crate::support::programs::{LIBFAKETIME, installed, run_with_input};
use crate::support::{Cluster, Node, quote, wait_for, wait_until};

const DAY: i64 = 24 * 3600;

/// The clock of the nodes that were started with it.
struct Clock(PathBuf);

impl Clock {
    fn new(cluster: &Cluster, name: &str, seconds_ahead: i64) -> Clock {
        let clock = Clock(cluster.folder().join(name));
        clock.set(seconds_ahead);
        clock
    }

    fn set(&self, seconds_ahead: i64) {
        let new = self.0.with_extension("new");
        std::fs::write(&new, format!("{seconds_ahead:+}\n")).unwrap();
        std::fs::rename(new, &self.0).unwrap();
    }

    fn cli(&self, node: &Node, command: &str) -> Output {
        let mut command = node.command(command);
        command
            .env("LD_PRELOAD", LIBFAKETIME)
            .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
            .env("FAKETIME_CACHE_DURATION", "1")
            .env("FAKETIME_TIMESTAMP_FILE", &self.0);
        command.output().unwrap()
    }

    /// Returns the standard error of a command that succeeds.
    #[track_caller]
    fn ok(&self, node: &Node, command: &str) -> String {
        let output = self.cli(node, command);
        assert!(output.status.success(), "{command}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    }
}

fn prepare(nodes: usize) -> Cluster {
    let mut cluster = Cluster::empty();
    for _ in 0..nodes {
        cluster.add_node();
    }
    cluster
}

fn flags(cluster: &Cluster, index: usize) -> String {
    let (ip, number) = (cluster.nodes[index].ip, index + 1);
    format!("--listen-addr {ip} --dns-addr off --hostname node{number}")
}

fn init_command(cluster: &Cluster) -> String {
    format!("init {}", flags(cluster, 0))
}

fn join_command(cluster: &Cluster, index: usize, role: &str) -> String {
    let manager = &cluster.nodes[0];
    let token = manager.ok(&format!("join-token -q {role}"));
    let flags = flags(cluster, index);
    format!("join {flags} --token {} {}", token.trim(), manager.ip)
}

fn warnings(node: &Node) -> String {
    String::from_utf8(node.cli("info").stderr).unwrap()
}

fn identity(node: &Node) -> Vec<u8> {
    std::fs::read(node.data_dir.join("identity/node.pem")).unwrap()
}

/// Runs three nodes with a wrong clock, corrects it, and uses new connections.
fn a_running_cluster_survives_the_correction(seconds_ahead: i64, second_role: &str) {
    if !installed(&["faketime", "openssl"]) {
        return;
    }
    let cluster = prepare(4);
    let [first, second, worker, late] = &cluster.nodes[..] else {
        unreachable!()
    };
    let clock = Clock::new(&cluster, "clock", seconds_ahead);
    clock.ok(first, &init_command(&cluster));
    clock.ok(second, &join_command(&cluster, 1, second_role));
    clock.ok(worker, &join_command(&cluster, 2, "worker"));

    let old_token = join_command(&cluster, 3, "worker");
    let root = cluster.folder().join("root.pem");
    std::fs::write(&root, first.ok("cert ca")).unwrap();
    first.ok("service create -d --name site --replicas 0 --route a.localhost rng");
    let route_certificate = || {
        let certificates = first.json("cert inspect a.localhost")?;
        Some(certificates[0]["chain"].as_str()?.to_owned()).filter(|chain| !chain.is_empty())
    };
    wait_for("the route has a certificate", route_certificate);

    let old = [first, second, worker].map(|node| (node, identity(node)));
    clock.set(0);
    for (node, old) in old {
        wait_until("the certificate is renewed", || identity(node) != old);
    }

    late.ok(&old_token);
    first.ok("service create --name web --constraint node.hostname==node3 -p 8080:80 rng");
    for node in [first, second, late] {
        wait_until("the task answers", || {
            node.http(8080, "/").is_some_and(|(code, _)| code == 200)
        });
    }

    let verify = format!("openssl verify -CAfile {}", quote(&root));
    wait_until("the old root accepts the route", || {
        let chain = route_certificate().unwrap_or_default();
        run_with_input(&verify, chain.as_bytes()).code == Some(0)
    });
    wait_until("no node warns", || {
        cluster.nodes.iter().all(|node| warnings(node).is_empty())
    });
}

#[test]
fn a_single_manager_survives_a_jump_from_1970() {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    a_running_cluster_survives_the_correction(60 - i64::try_from(now).unwrap(), "worker");
}

#[test]
fn two_managers_survive_a_jump_backwards() {
    a_running_cluster_survives_the_correction(DAY, "manager");
}

#[test]
fn a_cluster_that_was_created_a_day_ahead_accepts_its_workers_but_no_removed_one() {
    if !installed(&["faketime"]) {
        return;
    }
    let cluster = prepare(3);
    let [manager, worker, removed] = &cluster.nodes[..] else {
        unreachable!()
    };
    let clock = Clock::new(&cluster, "clock", DAY);
    clock.ok(manager, &init_command(&cluster));
    clock.ok(worker, &join_command(&cluster, 1, "worker"));
    clock.ok(removed, &join_command(&cluster, 2, "worker"));

    worker.kill();
    removed.kill();
    wait_until("the workers are down", || {
        manager.sees("node2", "down") && manager.sees("node3", "down")
    });
    manager.ok("node rm node3");
    manager.ok("stop");

    let old = identity(removed);
    for node in &cluster.nodes {
        node.ok("start");
    }
    wait_until("the worker is ready", || manager.sees("node2", "ready"));
    wait_until("the removed node is refused", || {
        warnings(removed).contains("was removed")
    });
    assert!(identity(removed) == old);
}

#[test]
fn a_node_with_a_wrong_clock_says_so_until_it_is_corrected() {
    if !installed(&["faketime"]) {
        return;
    }
    let cluster = prepare(2);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    let manager_clock = Clock::new(&cluster, "manager", 0);
    let clock = Clock::new(&cluster, "worker", 0);
    manager_clock.ok(manager, &init_command(&cluster));
    let join = join_command(&cluster, 1, "worker");

    for (ahead, expected) in [
        (-3 * DAY, "3 days or more ahead of the clock"),
        (100 * DAY, "expired 10 days ago by the clock"),
    ] {
        clock.set(ahead);
        let refused = clock.cli(worker, &join);
        let error = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success(), "{error}");
        assert!(error.contains(expected), "{error}");
    }
    clock.set(0);
    clock.ok(worker, &join);

    // The worker accepts both certificates, so only the manager can tell it what is wrong.
    worker.kill();
    wait_until("the worker is down", || manager.sees("node2", "down"));
    let old = identity(manager);
    manager_clock.set(-3 * DAY);
    wait_until("the manager notices its clock", || identity(manager) != old);
    let warning = clock.ok(worker, "start");
    assert!(
        warning.contains("3 days or more ahead of the clock of that node"),
        "{warning}"
    );
    assert!(manager.sees("node2", "down"));

    manager_clock.set(0);
    wait_until("the worker is ready", || manager.sees("node2", "ready"));
}
