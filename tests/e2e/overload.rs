//! Overload by large services, many idle clients, and many requests at the same time. Everything
//! else keeps working.
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::{Cluster, TIMEOUT, wait_for, wait_until};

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

/// The service gets new requests all the time. Its component must still finish the old ones.
#[test]
fn no_request_fails_with_512_connections() {
    const THREADS: usize = 8;
    const CONNECTIONS_OF_EACH: usize = 64;
    const DURATION: Duration = Duration::from_secs(8);

    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name hasher -p 8002:80 hasher");
    wait_for("the port answers", || node.http(8002, "/"));

    let address = SocketAddr::new(node.ip, 8002);
    let client = || {
        let connect = |_| BufReader::new(TcpStream::connect(address).unwrap());
        let mut connections: Vec<_> = (0..CONNECTIONS_OF_EACH).map(connect).collect();
        for connection in &mut connections {
            connection
                .get_ref()
                .set_read_timeout(Some(TIMEOUT))
                .unwrap();
            send_request(connection);
        }

        let end = Instant::now() + DURATION;
        let mut answers = 0;
        while Instant::now() < end {
            for connection in &mut connections {
                assert_eq!(read_status(connection), 200, "after {answers} answers");
                answers += 1;
                send_request(connection);
            }
        }
        answers
    };

    let answers: usize = thread::scope(|scope| {
        let clients: Vec<_> = (0..THREADS).map(|_| scope.spawn(client)).collect();
        clients
            .into_iter()
            .map(|client| client.join().unwrap())
            .sum()
    });
    assert!(answers >= THREADS * CONNECTIONS_OF_EACH, "{answers}");
    let log = node.ok("service logs hasher");
    assert!(!log.contains("minicloud:"), "an instance was replaced");
}

fn send_request(connection: &mut BufReader<TcpStream>) {
    let request = b"GET / HTTP/1.1\r\nhost: hasher\r\n\r\n";
    connection.get_mut().write_all(request).unwrap();
}

/// Reads one response and returns its status.
fn read_status(connection: &mut BufReader<TcpStream>) -> u16 {
    let mut status = None;
    let mut body_bytes = 0;
    loop {
        let mut line = String::new();
        connection.read_line(&mut line).unwrap();
        let line = line.trim_end().to_ascii_lowercase();
        if line.is_empty() {
            break;
        }
        if status.is_none() {
            status = line
                .split(' ')
                .nth(1)
                .and_then(|status| status.parse().ok());
        }
        if let Some(length) = line.strip_prefix("content-length: ") {
            body_bytes = length.parse().unwrap();
        }
    }

    let mut body = vec![0; body_bytes];
    connection.read_exact(&mut body).unwrap();
    status.expect("a response starts with a status line")
}
