//! Nodes that continue to run after they were removed from the cluster.
use std::io::{self, Read, Write};
use std::net::TcpStream;

use rustix::process::{Signal, kill_process};

use crate::support::{Cluster, Node, wait_for, wait_until};

const PORT: u16 = 8002;

#[test]
fn a_removed_worker_stops_its_tasks_and_closes_its_ports() {
    stops_serving_after(Cluster::with_workers(1), &["node rm node2"]);
}

#[test]
fn a_removed_manager_stops_its_tasks_and_closes_its_ports() {
    stops_serving_after(
        Cluster::with_managers(3),
        &["node demote node2", "node rm node2"],
    );
}

/// The manager is down when the removed node returns, so only the worker can stop it.
#[test]
fn workers_refuse_a_removed_node() {
    let cluster = Cluster::with_workers(2);
    let [manager, removed, worker] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    manager.ok(&format!(
        "service create --name web --constraint node.hostname==node3 -p {PORT}:80 hasher"
    ));
    wait_for("the port answers", || removed.http(PORT, "/"));

    freeze_node2(&cluster);
    manager.ok("node rm node2");
    manager.ok("service create --name later -p 8003:80 hasher");
    wait_for("the worker has a new view", || worker.http(8003, "/"));
    manager.kill();
    signal(removed, Signal::CONT);

    assert_eq!(removed.http(PORT, "/"), None);
    assert!(worker.http(PORT, "/").is_some());
}

/// Runs the commands while node2 is frozen, and checks that it stops serving when it continues.
fn stops_serving_after(cluster: Cluster, commands: &[&str]) {
    let [manager, removed] = [0, 1].map(|index| &cluster.nodes[index]);
    manager.ok(&format!(
        "service create --name db --constraint node.hostname==node2 -p {PORT}:6379 redis"
    ));
    let connect = || TcpStream::connect((removed.ip, PORT)).ok();
    let mut client = wait_for("the port is open", connect);
    assert!(ping(&mut client).is_ok());

    freeze_node2(&cluster);
    for command in commands {
        manager.ok(command);
    }
    signal(removed, Signal::CONT);

    wait_until("the port is closed", || connect().is_none());
    wait_until("the task has ended", || ping(&mut client).is_err());

    let warning = String::from_utf8(removed.cli("info").stderr).unwrap();
    assert!(
        warning.contains("was removed from the cluster"),
        "{warning}"
    );
    removed.ok("leave");
}

fn ping(client: &mut TcpStream) -> io::Result<()> {
    client.write_all(b"PING\r\n")?;
    client.read_exact(&mut [0; b"+PONG\r\n".len()])
}

fn freeze_node2(cluster: &Cluster) {
    signal(&cluster.nodes[1], Signal::STOP);
    wait_until("node2 is down", || cluster.nodes[0].sees("node2", "down"));
}

fn signal(node: &Node, signal: Signal) {
    kill_process(node.pid().unwrap(), signal).unwrap();
}
