//! Load on connections that are kept alive. No request may fail, and no client repeats one.
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Resource, getrlimit, setrlimit};

use crate::support::{Cluster, Node, TIMEOUT, guest, quote, wait_for, wait_until};

const PORT: u16 = 8002;

/// Each of these tests keeps a core busy. Together, they would starve each other on a small machine.
static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

struct Client(BufReader<TcpStream>);

/// The service gets new requests all the time. Its component must still finish the old ones.
#[test]
fn no_request_to_a_0_3_service_fails_with_1000_connections() {
    load_with_1000_connections("hasher");
}

#[test]
fn no_request_to_a_0_2_service_fails_with_1000_connections() {
    load_with_1000_connections(&quote(guest("test_http2")));
}

fn load_with_1000_connections(image: &str) {
    const THREADS: usize = 8;
    const CONNECTIONS_OF_EACH: usize = 125;
    const DURATION: Duration = Duration::from_secs(8);

    let _turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    setrlimit(Resource::Nofile, limit).unwrap();

    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!("service create --name web -p {PORT}:80 {image}"));
    wait_for("the port answers", || node.http(PORT, "/"));

    let load = || {
        let mut clients: Vec<_> = (0..CONNECTIONS_OF_EACH)
            .map(|_| Client::connect(node))
            .collect();
        clients.iter_mut().for_each(Client::send);

        let end = Instant::now() + DURATION;
        while Instant::now() < end {
            for client in &mut clients {
                assert!(client.receive(), "the server closed a connection");
                client.send();
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(load);
        }
    });

    let log = node.ok("service logs web");
    assert!(!log.contains("minicloud:"), "an instance was replaced");
}

#[test]
fn no_request_to_a_0_3_service_fails_during_an_update_a_drain_and_a_scale_down() {
    change_under_load("hasher");
}

#[test]
fn no_request_to_a_0_2_service_fails_during_an_update_a_drain_and_a_scale_down() {
    change_under_load(&quote(guest("test_http2")));
}

/// Half of the clients use each node, so their tasks are on the same node or on the other one.
fn change_under_load(image: &str) {
    const CLIENTS: usize = 16;

    let _turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    manager.ok(&format!(
        "service create --name web --replicas 4 -p {PORT}:80 {image}"
    ));
    for node in &cluster.nodes {
        wait_for("the port answers", || node.http(PORT, "/"));
    }

    let (is_done, reconnects) = (AtomicBool::new(false), AtomicUsize::new(0));
    let load = |node| {
        let mut client = Client::connect(node);
        while !is_done.load(Ordering::Relaxed) {
            client.send();
            if !client.receive() {
                client = Client::connect(node);
                reconnects.fetch_add(1, Ordering::Relaxed);
            }
        }
    };

    let changes = || {
        manager.ok("service update --force web");
        manager.ok("node update --availability drain node2");
        wait_until("all tasks run on the first node", || {
            let tasks = manager.running("web");
            tasks.len() == 4 && tasks.iter().all(|task| task["node"] == "node1")
        });
        manager.ok("service scale web=1");
        wait_until("the other tasks have stopped", || {
            let tasks = manager.rows("service ps web");
            tasks
                .iter()
                .filter(|task| task["current_state"] == "running")
                .count()
                == 1
        });
    };

    thread::scope(|scope| {
        for node in cluster.nodes.iter().cycle().take(CLIENTS) {
            scope.spawn(move || load(node));
        }

        let changed = scope.spawn(changes).join();
        is_done.store(true, Ordering::Relaxed);
        changed.unwrap();
    });
    assert!(reconnects.into_inner() >= CLIENTS);
}

impl Client {
    fn connect(node: &Node) -> Client {
        let stream = TcpStream::connect(SocketAddr::new(node.ip, PORT)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Client(BufReader::new(stream))
    }

    fn send(&mut self) {
        let request = b"GET / HTTP/1.1\r\nhost: web\r\n\r\n";
        self.0.get_mut().write_all(request).unwrap();
    }

    /// Reads a response with the status 200. Returns whether the connection can be used again.
    fn receive(&mut self) -> bool {
        let lines = (&mut self.0).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        assert_eq!(head.first().map(String::as_str), Some("HTTP/1.1 200 OK"));

        let header = |name| head.iter().find_map(|line| line.strip_prefix(name));
        let mut body = vec![0; header("content-length: ").unwrap().parse().unwrap()];
        self.0.read_exact(&mut body).unwrap();
        header("connection: ") != Some("close")
    }
}
