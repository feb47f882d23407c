//! Machines with limits: no cache directory, a small address space, a cgroup, and a small MTU.
use std::process::{Command, Output};

use crate::support::machines::Machines;
use crate::support::programs::{installed, run_command, skip};
use crate::support::{Cluster, Node, guest, quote, wait_until};

const MTU_ADVICE: &str = "ip link set dev eth0 mtu 1280";

fn init_command(node: &Node) -> String {
    format!(
        "init --listen-addr {} --dns-addr off --hostname node1",
        node.ip
    )
}

/// Whether the test can change the mounts of its own processes. If not, it is skipped.
fn can_mount() -> bool {
    let can = installed(&["unshare"]) && run_command("unshare --mount true").code == Some(0);
    if !can {
        skip("cannot create a mount namespace, which needs root");
    }
    can
}

/// Runs a command in a mount namespace of its own, after a script has changed it.
#[track_caller]
fn with_mounts(node: &Node, script: &str, command: &str) -> Output {
    let command = node.command(command);
    let mut shell = Command::new("unshare");
    let script = format!(r#"{script} && exec "$@""#);
    shell.args(["--mount", "sh", "-c", &script, "sh"]);
    shell.arg(command.get_program()).args(command.get_args());

    let output = shell.env_remove("MINICLOUD_CACHE_DIR").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    output
}

/// The cache of root is not in its home directory.
const NO_CACHE: &str = "mount -t tmpfs -o ro none /var/cache";

#[test]
fn a_node_uses_its_data_directory_if_the_cache_cannot_be_written() {
    if !can_mount() {
        return;
    }
    let read_only = "mount -t tmpfs none /var/cache && mkdir /var/cache/minicloud \
                     && mount -o remount,ro /var/cache";
    let of_another_user = "mount -t tmpfs none /var/cache && mkdir -m 777 /var/cache/minicloud \
                           && for name in $NAMES; do mkdir -m 777 /var/cache/minicloud/$name; done";

    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let cache = node.data_dir.join("cache");
    with_mounts(node, NO_CACHE, &init_command(node));
    let name = cache.read_dir().unwrap().next().unwrap().unwrap();
    let of_another_user = of_another_user.replace("$NAMES", name.file_name().to_str().unwrap());

    for script in [read_only, &of_another_user] {
        node.ok("stop");
        std::fs::remove_dir_all(&cache).unwrap();
        with_mounts(node, script, "start");
        assert!(cache.is_dir(), "{script}");
    }
}

#[test]
#[ignore = "compiles the converter without a cache, which takes minutes in a development build"]
fn build_uses_the_data_directory_if_the_cache_cannot_be_written() {
    if !can_mount() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];

    let build = format!("build -t cli {}", quote(guest("test-cli2")));
    with_mounts(node, NO_CACHE, &build);
    assert!(node.data_dir.join("cache").is_dir());
}

#[test]
fn a_node_reports_the_memory_limit_of_its_cgroup() {
    if !can_mount() {
        return;
    }
    // These files stand in for the root of each kind of hierarchy, so no real cgroup changes.
    let script = "mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory unified \
                  && echo 536870912 | tee memory.max unified/memory.max memory/memory.limit_in_bytes";
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    with_mounts(node, script, &init_command(node));

    node.ok("service create -d --name large --reserve-memory 600m --limit-memory 600m rng");
    wait_until("the task has no room", || {
        node.ok("service ps --no-trunc large").contains("memory")
    });
    assert!(node.ok("node inspect node1").contains("536870912"));
}

#[test]
fn tasks_run_in_an_address_space_of_4_gib() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    node.init_with_ulimit(&format!("-v {}", 4 << 20));

    node.ok("service create -d --name rng --replicas 20 -p 8080:80 rng");
    let eat = |limit: &str, mib: u32| {
        let image = quote(guest("test-cli2"));
        format!("run --rm --limit-memory {limit} {image} eat {mib}")
    };
    assert_eq!(node.ok(&eat("256m", 200)), "allocated 200 MiB\n");
    wait_until("all tasks run", || node.running("rng").len() == 20);
    assert_eq!(node.http(8080, "/32").unwrap().0, 200);
}

#[test]
fn a_task_that_does_not_fit_into_the_address_space_gets_the_right_advice() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    node.init_with_ulimit(&format!("-v {}", 4 << 20));

    let component = cluster.folder().join("large.wasm");
    std::fs::write(&component, wat::parse_str(NEEDS_3_GIB).unwrap()).unwrap();
    let node = &cluster.nodes[0];
    let error = node.refused(&format!("run --limit-memory 4g {}", quote(component)));
    assert!(error.contains("limited to 4096 MiB"), "{error}");
    assert!(error.contains("ulimit -v unlimited"), "{error}");
}

const NEEDS_3_GIB: &str = r#"(component
    (core module $m
        (memory 49152)
        (func (export "run") (result i32) i32.const 0))
    (core instance $i (instantiate $m))
    (func $run (result (result)) (canon lift (core func $i "run")))
    (instance $cli (export "run" (func $run)))
    (export "wasi:cli/run@0.2.0" (instance $cli)))"#;

/// Starts a manager, and returns the command with which the second node joins it.
fn join_command(cluster: &Cluster) -> String {
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    manager.ok(&init_command(manager));
    format!(
        "join --listen-addr {} --dns-addr off --hostname node2 --token {} {}",
        worker.ip,
        manager.ok("join-token -q worker").trim(),
        manager.ip
    )
}

#[test]
fn join_names_an_mtu_that_is_too_small() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let cluster = machines.prepare_nodes();
    let join = join_command(&cluster);
    let assert_refused = |cause: &str| {
        let error = cluster.nodes[1].refused(&join);
        assert!(error.contains(cause), "{error}");
        assert!(error.contains(MTU_ADVICE), "{error}");
    };

    machines.machine(2).ip("link set eth0 mtu 1200");
    assert_refused("an MTU of only 1200 bytes");
    machines.machine(2).ip("link set eth0 mtu 1280");

    machines.lose_large_packets(1);
    assert_refused("only small packets reach 10.77.0.1:2377");
    machines.heal();
    machines.lose_large_packets(2);
    assert_refused("the MTU of the path back");
    machines.heal();

    cluster.nodes[1].ok(&join);
}

#[test]
fn a_running_node_names_an_mtu_that_has_become_too_small() {
    let Some(machines) = Machines::new(2) else {
        return;
    };
    let cluster = machines.prepare_nodes();
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    worker.ok(&join_command(&cluster));
    let warns =
        |node: &Node| String::from_utf8_lossy(&node.cli("info").stderr).contains(MTU_ADVICE);

    // The assignment of this task needs large packets.
    machines.lose_large_packets(2);
    let large = "x".repeat(20_000);
    manager.ok(&format!(
        "service create -d --constraint node.role==worker -e LARGE={large} rng"
    ));
    wait_until("the worker names the MTU", || warns(worker));

    machines.heal();
    wait_until("the worker is back", || {
        manager.sees("node2", "ready") && !warns(worker)
    });
}
