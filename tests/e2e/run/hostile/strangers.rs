//! Clients without credentials that attack the ports of a node.
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::Stdio;

use socket2::{Domain, Socket, Type};

use super::{NEIGHBOUR_PORT, Target};
use crate::support::{Cluster, wait_for};

#[test]
fn half_sent_requests_cannot_take_all_descriptors() {
    const LIMIT: usize = 768;

    minicloud_node_base::open_files::raise_limit();
    let target = Target::with_descriptors(LIMIT);
    let attacker = SocketAddr::new(target.cluster.address(200), 0);
    let port = SocketAddr::new(target.node().ip, NEIGHBOUR_PORT);

    let mut connections = Vec::new();
    for _ in 0..LIMIT {
        let mut socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&attacker.into()).unwrap();
        socket.connect(&port.into()).unwrap();
        socket.write_all(b"GET / HTTP/1.1\r\n").unwrap();
        connections.push(socket);
    }

    assert!(target.node().http(NEIGHBOUR_PORT, "/").is_some());
    target.assert_descriptors_below(LIMIT * 3 / 4);
    target.assert_unharmed();
}

#[test]
fn a_client_gets_the_response_even_if_the_task_does_not_read_its_body() {
    const BYTES: usize = 8 << 20;

    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name web -p {NEIGHBOUR_PORT}:80 hasher"
    ));
    wait_for("the service answers", || node.http(NEIGHBOUR_PORT, "/"));

    let mut client = TcpStream::connect((node.ip, NEIGHBOUR_PORT)).unwrap();
    let head = format!("POST /missing HTTP/1.1\r\nhost: web\r\ncontent-length: {BYTES}\r\n\r\n");
    client.write_all(head.as_bytes()).unwrap();
    client.write_all(&vec![0; BYTES]).unwrap();

    let mut response = String::new();
    client.read_to_string(&mut response).unwrap();
    assert!(response.ends_with("not found\n"), "{response}");
}

#[test]
fn wrong_tokens_do_not_fill_the_log() {
    const ATTEMPTS: usize = 60;

    let mut cluster = Cluster::new();
    let manager = cluster.nodes[0].ip;
    let token = cluster.nodes[0].ok("join-token -q worker");
    cluster.nodes[0].ok("join-token --rotate worker");

    let mut attempts = Vec::new();
    for _ in 0..ATTEMPTS {
        let node = cluster.add_node();
        let mut join = node.command(&format!(
            "join --listen-addr {} --token {token} {manager}",
            node.ip
        ));
        attempts.push(join.stderr(Stdio::null()).spawn().unwrap());
    }
    for mut attempt in attempts {
        assert!(!attempt.wait().unwrap().success());
    }

    let log = cluster.nodes[0].log_with("similar lines are omitted");
    assert!(log.matches("refused a join token").count() < ATTEMPTS);
}

#[test]
fn a_full_log_is_rotated() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let log = node.data_dir.join("minicloud.log");
    std::fs::write(&log, "old line\n".repeat(1 << 20)).unwrap();
    node.ok("stop");

    assert!(!node.log_with("the node has stopped").contains("old line"));
    let previous = std::fs::read_to_string(node.data_dir.join("minicloud.log.1")).unwrap();
    assert!(previous.contains("old line"));
}
