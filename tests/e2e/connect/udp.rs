//! Published UDP ports on real nodes.
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

/// Sends a datagram to port 5300 of the node until the service answers, because a datagram may be
/// lost. Returns the address of the client and the answer.
fn ask(node: &Node, question: &[u8]) -> (SocketAddr, Vec<u8>) {
    let client = UdpSocket::bind((node.ip, 0)).unwrap();
    client.connect((node.ip, 5300)).unwrap();
    client
        .set_read_timeout(Some(Duration::from_millis(500)))
        .unwrap();

    let mut answer = vec![0; 65_536];
    let length = wait_for("the service answers", || {
        // Either call fails while the port is not open yet.
        client.send(question).ok()?;
        client.recv(&mut answer).ok()
    });
    answer.truncate(length);
    (client.local_addr().unwrap(), answer)
}

#[test]
fn tasks_beyond_the_subnet_of_ingress_answer_by_tcp_and_udp() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    node.ok(&format!("init --listen-addr {}:2377 --dns-addr off --hostname node1 --default-addr-pool 10.0.0.0/24", node.ip));
    cluster.join("worker");

    // The subnet has 13 addresses for tasks.
    let (manager, flags) = (&cluster.nodes[0], "--constraint node.hostname==node2");
    manager.ok("service create --name first --replicas 13 -p 8001:80 hasher");
    manager.ok(&format!(
        "service create --name web {flags} -p 8002:80 hasher"
    ));
    manager.ok(&format!(
        "service create --name who {flags} -p 5300:53/udp {} udp-who 53",
        quote(guest("test_cli3"))
    ));

    for node in &cluster.nodes {
        assert_eq!(wait_for("the port answers", || node.http(8002, "/")).0, 200);
        assert!(ask(node, b"hello").1.ends_with(b" said hello"));
    }
}

#[test]
fn a_udp_service_answers_through_every_node_and_sees_its_client() {
    let cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    manager.ok(&format!(
        "service create --name who --constraint node.hostname==node2 -p 5300:53/udp \
         {} udp-who 53",
        quote(guest("test_cli3"))
    ));
    assert_eq!(manager.running("who")[0]["node"], "node2");

    for node in &cluster.nodes {
        // The shortest question fits into one packet between the nodes, and the longest does not.
        for length in [5, 1_200, 40_000] {
            let question = vec![b'x'; length];
            let (client, answer) = ask(node, &question);
            let mut expected = format!("{client} said ").into_bytes();
            expected.extend(question);
            assert!(
                answer == expected,
                "{client} got {} bytes instead of {}",
                answer.len(),
                expected.len()
            );
        }
    }

    manager.ok("service update --publish-rm 53/udp who");
    wait_until("the port is closed on every node", || {
        cluster
            .nodes
            .iter()
            .all(|node| UdpSocket::bind((node.ip, 5300)).is_ok())
    });
}
