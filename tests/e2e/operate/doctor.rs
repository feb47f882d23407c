//! `minicloud doctor` finds faults that the test has made.
use std::net::TcpListener;

use crate::support::laptop::Laptop;
use crate::support::machines::Machines;
use crate::support::programs::installed;
use crate::support::{Cluster, Node, quote};

/// Returns the findings that are not `ok`, except for the disk of this machine.
fn complaints(node: &Node) -> String {
    let output = node.cli("doctor --format '{{.Node}} {{.Result}} {{.Check}}: {{.Detail}}'");
    let lines = String::from_utf8(output.stdout).unwrap();
    assert!(
        lines.contains("fsync: it takes") && lines.contains("MiB are free"),
        "{lines}"
    );
    assert_eq!(output.status.success(), !lines.contains(" problem "));

    let is_of_disk = |line: &str| line.contains(" fsync:") || line.contains(" disk space:");
    let found = lines
        .lines()
        .filter(|line| !line.contains(" ok ") && !is_of_disk(line));
    Vec::from_iter(found).join("\n")
}

#[test]
fn a_laptop_without_a_home_for_data_checks_the_cluster_of_its_context() {
    let cluster = Cluster::with_workers(1);
    let laptop = Laptop::of_user(&cluster.nodes[0], "--role administrator admin");

    let outcome =
        laptop.run("env -u HOME -u XDG_DATA_HOME minicloud doctor --format '{{.Node}} {{.Check}}'");
    for finding in ["node1 fsync", "node2 fsync"] {
        assert!(outcome.out.contains(finding), "{outcome:?}");
    }
}

#[test]
fn a_file_is_no_data_directory() {
    let outcome = Laptop::new(None).run("touch file; minicloud --data-dir file doctor");
    assert!(
        outcome.code == Some(1) && outcome.out.contains("Not a directory"),
        "{outcome:?}"
    );
}

#[test]
#[ignore = "waits for timeouts; cargo xtask test --full runs it"]
fn it_names_each_fault_and_its_remedy() {
    let Some(machines) = Machines::new(2).filter(|_| installed(&["iptables", "faketime"])) else {
        return;
    };
    let mut cluster = machines.prepare_nodes();
    cluster.nodes[1].clock_offset = Some("+30s");
    let [manager, worker] = &cluster.nodes[..] else {
        unreachable!()
    };

    let taken = machines
        .hub
        .enter(|| TcpListener::bind("0.0.0.0:443").unwrap());
    let (laptop, folder) = (
        Laptop::new(Some(&machines.hub)),
        quote(cluster.folder().join("new")),
    );
    let alone = laptop.run(&format!(
        "ulimit -n 1024; minicloud --data-dir {folder} doctor {}",
        manager.ip
    ));
    for expected in [
        "other programs use 443/tcp",
        "ulimit -Hn",
        "open UDP port 2377",
    ] {
        assert!(alone.out.contains(expected), "{alone:?}");
    }
    drop(taken);

    manager.ok(&format!(
        "init --hostname one --advertise-addr {}",
        manager.ip
    ));
    let token = manager.ok("join-token -q worker");
    worker.ok(&format!(
        "join --hostname two --token {} {}",
        token.trim(),
        manager.ip
    ));
    let found = complaints(manager);
    assert!(
        found.contains("two warning clock: it is") && found.contains("s ahead of one"),
        "{found}"
    );
    assert!(!found.contains("network"), "{found}");

    machines.lose_large_packets(2);
    let found = complaints(manager);
    assert!(
        found.contains("one problem network: only small packets reach 10.77.0.2"),
        "{found}"
    );

    machines.cut(&[1], 2);
    let found = complaints(manager);
    assert!(
        found.contains("answers no UDP packets") && found.contains("two problem node"),
        "{found}"
    );
}
