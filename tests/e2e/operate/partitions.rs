//! Nodes on separate machines, whose cables the test can unplug.

use crate::support::machines::Machines;
use crate::support::namespace::Namespace;
use crate::support::programs::installed;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

/// Runs `curl` on a machine. Returns `None` if it fails.
fn curl(machine: &Namespace, url: &str) -> Option<String> {
    let output = machine
        .command("curl")
        .args(["--silent", "--fail", "--globoff", "--max-time", "5", url])
        .output()
        .ok()?;
    if !output.status.success() {
        return None;
    }
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Starts a manager and workers, one on each machine. The commands have as few flags as possible,
/// like those of a user.
fn start_cluster(machines: &Machines) -> Cluster {
    let cluster = machines.prepare_nodes();
    cluster.nodes[0].ok("init --hostname node1");
    let token = cluster.nodes[0].ok("join-token -q worker");
    for (node, number) in cluster.nodes.iter().zip(1..).skip(1) {
        node.ok(&format!(
            "join --hostname node{number} --advertise-addr eth0 --token {} 10.77.0.1",
            token.trim()
        ));
    }
    cluster
}

#[test]
fn tasks_move_from_a_node_that_is_cut_off_and_its_old_task_stops_when_it_is_back() {
    if !installed(&["curl"]) {
        return;
    }
    let Some(machines) = Machines::new(3) else {
        return;
    };
    let cluster = start_cluster(&machines);
    let manager = &cluster.nodes[0];
    manager.ok("service create --name rng --replicas 3 -p 8001:80 rng");
    for number in 1..=3 {
        check_rng(&machines, number);
    }
    check_client_addresses(&machines, manager);

    machines.unplug(3);
    wait_until("the node is down", || manager.sees("node3", "down"));
    wait_until("its task runs elsewhere", || {
        let tasks = manager.running("rng");
        tasks.len() == 3 && tasks.iter().all(|task| task["node"] != "node3")
    });
    let answer = curl(machines.machine(3), "http://127.0.0.1:8001/")
        .expect("the node that is cut off still runs its task");
    assert!(answer.starts_with("RNG running on rng-"), "{answer}");

    machines.plug_in(3);
    wait_until("the node is back", || manager.sees("node3", "ready"));
    wait_until("the old task on it has stopped", || {
        manager
            .rows("node ps node3")
            .iter()
            .all(|task| task["current_state"] != "running")
    });
    assert_eq!(manager.running("rng").len(), 3);
    check_rng(&machines, 3);
}

/// Checks that the service answers through this machine.
fn check_rng(machines: &Machines, number: usize) {
    let answer = wait_for("the service answers", || {
        curl(&machines.hub, &format!("http://10.77.0.{number}:8001/"))
    });
    assert!(answer.starts_with("RNG running on rng-"), "{answer}");
}

/// Checks that a task on one machine sees the address of its client through every machine, both
/// with IPv4 and with IPv6.
fn check_client_addresses(machines: &Machines, manager: &Node) {
    manager.ok(&format!(
        "service create --name web --constraint node.hostname==node2 -p 8080:80 {}",
        quote(guest("test_http2"))
    ));
    for number in 1..=3 {
        for (machine, client) in [
            (format!("10.77.0.{number}"), "10.77.0.100"),
            (format!("[fd77::{number}]"), "fd77::100"),
        ] {
            let headers = wait_for("the service answers", || {
                curl(&machines.hub, &format!("http://{machine}:8080/headers"))
            });
            assert!(
                headers.contains(&format!("x-forwarded-for: {client}\n")),
                "through {machine}: {headers}"
            );
        }
    }
}
