//! Overload by large services and many idle clients. Everything else keeps working.
use std::net::{SocketAddr, TcpStream};

use crate::support::{Cluster, wait_for, wait_until};

/// The tasks of the large service have 12 MB of environment variables in total, which do not fit
/// into one command of the leader.
#[test]
fn a_plan_that_is_too_large_for_one_command_blocks_no_service() {
    const REPLICAS: usize = 100;

    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let text = "x".repeat(120_000);
    node.ok(&format!(
        "service create -d --name large --replicas {REPLICAS} --env A={text} redis"
    ));
    node.ok("service create --name small hasher");
    wait_until("all tasks of the large service run", || {
        node.running("large").len() == REPLICAS
    });
}

#[test]
fn idle_clients_do_not_block_the_api() {
    const LIMIT: usize = 256;

    // The node starts with a low soft limit for open files, and must raise it.
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    node.init_with_ulimit(&format!("-S -n {LIMIT}"));

    node.ok("service create --name hasher -p 8002:80 hasher");
    wait_for("the port answers", || node.http(8002, "/"));
    let address = SocketAddr::new(node.ip, 8002);
    let clients: Vec<TcpStream> = (0..2 * LIMIT)
        .map(|_| TcpStream::connect(address).unwrap())
        .collect();

    node.ok("service ls");
    assert!(node.http(8002, "/").is_some());
    drop(clients);
}
