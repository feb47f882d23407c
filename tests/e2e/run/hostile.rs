//! Components and clients that try to exhaust a node. Another service runs on the same node, and none
//! of its requests may fail.
#[cfg(target_os = "linux")]
mod components;
mod connections;
mod files;
mod memory;
mod strangers;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::support::requests::Requests;
use crate::support::{Cluster, Node, guest, quote, wait_at_most, wait_for, wait_until};

const NEIGHBOUR_PORT: u16 = 8002;
const ATTACK_TIMEOUT: Duration = Duration::from_secs(300);
/// The most memory that an attacked node may use.
const NODE_MEMORY_KIB_MAX: u64 = 1_536 << 10;

/// A node under attack, with a neighbour that gets requests all the time.
struct Target {
    requests: Requests,
    cluster: Cluster,
}

impl Target {
    fn new() -> Target {
        Target::in_cluster(Cluster::new())
    }

    /// Starts a node that cannot raise its limit of open files.
    fn with_descriptors(limit: usize) -> Target {
        let mut cluster = Cluster::empty();
        cluster.add_node().init_with_ulimit(&format!("-n {limit}"));
        Target::in_cluster(cluster)
    }

    fn in_cluster(cluster: Cluster) -> Target {
        let node = &cluster.nodes[0];
        node.ok(&format!(
            "service create --name neighbour -p {NEIGHBOUR_PORT}:80 hasher"
        ));
        wait_for("the neighbour answers", || node.http(NEIGHBOUR_PORT, "/"));

        let requests = Requests::start(SocketAddr::new(node.ip, NEIGHBOUR_PORT));
        Target { requests, cluster }
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    /// Runs the hostile component until its attack is done, and returns its log. `name` is the name of
    /// the service and of its volume.
    fn attack(&self, name: &str, attack: &str) -> String {
        let flags = format!("--limit-memory 64m --mount source={name},target=/data");
        self.attack_with(name, &flags, attack)
    }

    /// Like [`Target::attack`], with other flags. If the task fails, this returns its error.
    fn attack_with(&self, name: &str, flags: &str, attack: &str) -> String {
        self.node().ok(&format!(
            "service create -d --name {name} --restart-condition none {flags} {} {attack}",
            quote(guest("test_hostile"))
        ));
        wait_at_most(ATTACK_TIMEOUT, "the attack is done", || {
            assert_eq!(self.requests.failed(), 0, "failed requests");
            let tasks = self.node().rows(&format!("service ps {name}"));
            if tasks.first()?["current_state"] == "failed" {
                return Some(tasks[0]["error"].to_string());
            }

            let log = self.node().ok(&format!("service logs --raw {name}"));
            log.contains("done: ").then_some(log)
        })
    }

    /// Checks the neighbour, the API and the memory of the node.
    fn assert_unharmed(&self) {
        let answered = self.requests.answered();
        wait_until("the neighbour answers more requests", || {
            assert_eq!(self.requests.failed(), 0, "failed requests");
            self.requests.answered() > answered + 10
        });
        self.node().ok("service create --name later hasher");

        for node in &self.cluster.nodes {
            let peak_kib = peak_memory_kib(node);
            assert!(peak_kib < NODE_MEMORY_KIB_MAX, "{peak_kib} KiB");
        }
    }

    fn assert_descriptors_below(&self, limit: usize) {
        if cfg!(target_os = "linux") {
            let open = std::fs::read_dir(process(self.node()).join("fd"))
                .unwrap()
                .count();
            assert!(open < limit, "the node has {open} descriptors");
        }
    }
}

/// The folder in which Linux describes the process of the node.
fn process(node: &Node) -> PathBuf {
    format!("/proc/{}", node.pid().unwrap().as_raw_nonzero()).into()
}

/// The most memory that the node has used so far. It is 0 on other systems than Linux.
pub(crate) fn peak_memory_kib(node: &Node) -> u64 {
    if !cfg!(target_os = "linux") {
        return 0;
    }
    let status = std::fs::read_to_string(process(node).join("status")).unwrap();
    let (_, rest) = status.split_once("VmHWM:").unwrap();
    rest.split_whitespace().next().unwrap().parse().unwrap()
}

/// The CPU time of the threads that run guests and their file-system calls.
#[cfg(target_os = "linux")]
fn cpu_time_of_guests(node: &Node) -> Duration {
    let mut ticks = 0;
    for thread in std::fs::read_dir(process(node).join("task")).unwrap() {
        let status = std::fs::read_to_string(thread.unwrap().path().join("stat"));
        let Some((_, fields)) = status.as_deref().unwrap_or("").split_once("(guest) ") else {
            continue;
        };

        // These are `utime` and `stime`.
        for field in fields.split(' ').skip(11).take(2) {
            ticks += field.parse::<u64>().unwrap();
        }
    }
    Duration::from_millis(ticks * 1_000 / rustix::param::clock_ticks_per_second())
}
