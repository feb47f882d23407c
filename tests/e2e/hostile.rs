//! Components and clients that try to exhaust a node. Another service runs on the same node, and none
//! of its requests may fail.
#[cfg(target_os = "linux")]
mod components;
mod files;
mod strangers;

use std::net::SocketAddr;
use std::path::PathBuf;

use crate::support::requests::Requests;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

const NEIGHBOUR_PORT: u16 = 8002;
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
        self.node().ok(&format!(
            "service create -d --name {name} --limit-memory 64m --mount source={name},target=/data {} {attack}",
            quote(guest("test_hostile"))
        ));
        wait_for("the attack is done", || {
            assert_eq!(self.requests.failed(), 0, "failed requests");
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

        if cfg!(target_os = "linux") {
            let peak_kib = self.peak_memory_kib();
            assert!(peak_kib < NODE_MEMORY_KIB_MAX, "{peak_kib} KiB");
        }
    }

    fn assert_descriptors_below(&self, limit: usize) {
        if cfg!(target_os = "linux") {
            let open = std::fs::read_dir(self.process().join("fd"))
                .unwrap()
                .count();
            assert!(open < limit, "the node has {open} descriptors");
        }
    }

    /// The folder in which Linux describes the process of the node.
    fn process(&self) -> PathBuf {
        format!("/proc/{}", self.node().pid().unwrap().as_raw_nonzero()).into()
    }

    fn peak_memory_kib(&self) -> u64 {
        let status = std::fs::read_to_string(self.process().join("status")).unwrap();
        let (_, rest) = status.split_once("VmHWM:").unwrap();
        rest.split_whitespace().next().unwrap().parse().unwrap()
    }
}
