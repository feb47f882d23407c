//! A cluster in separate network namespaces, with clients that use it while the test causes faults.
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustix::process::{Signal, kill_process};
use serde_json::Value;

use super::history;
use super::load::{Load, PORT, REGISTERS, register_name};
use crate::support::machines::Machines;
use crate::support::{Cluster, Node, wait_for, wait_until};

/// The numbers of the nodes that are managers at the start.
pub(super) const MANAGERS: RangeInclusive<usize> = 1..=5;
pub(super) const NODES: RangeInclusive<usize> = 1..=7;
const TASKS: usize = 7;

/// Two clusters of this size at the same time would disturb each other.
static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

pub(super) struct Testbed {
    load: Option<Load>,
    pub cluster: Cluster,
    pub machines: Machines,
    _turn: MutexGuard<'static, ()>,
}

impl Testbed {
    /// Starts the nodes and the clients. Returns `None` and skips the test if it does not run as
    /// root.
    pub(super) fn new() -> Option<Testbed> {
        Testbed::with(|_| {})
    }

    /// Like [`Testbed::new`]. `prepare` can change the nodes before they start.
    pub(super) fn with(prepare: impl FnOnce(&mut Cluster)) -> Option<Testbed> {
        let turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
        let machines = Machines::new(*NODES.end())?;
        let mut cluster = machines.prepare_nodes();
        prepare(&mut cluster);

        let first = &cluster.nodes[0];
        first.ok("init --hostname node1");
        for number in NODES.skip(1) {
            let role = if MANAGERS.contains(&number) {
                "manager"
            } else {
                "worker"
            };
            join(first, &cluster.nodes[number - 1], number, role);
        }
        for register in 0..REGISTERS {
            let name = register_name(register);
            first.ok(&format!("service create -q --replicas 0 --name {name} rng"));
        }
        first.ok(&format!(
            "service create -q --name web --replicas {TASKS} -p {PORT}:80 hasher"
        ));

        let load = Load::start(&cluster.nodes, *MANAGERS.end(), machines.hub.name());
        Some(Testbed {
            load: Some(load),
            cluster,
            machines,
            _turn: turn,
        })
    }

    /// The node with this number, which starts at 1.
    pub(super) fn node(&self, number: usize) -> &Node {
        &self.cluster.nodes[number - 1]
    }

    /// Returns the number of the leader.
    pub(super) fn leader(&self) -> usize {
        wait_for("the cluster has a leader", || {
            let seen = MANAGERS.filter_map(|witness| self.cluster.leader(witness - 1));
            seen.map(|leader| leader + 1).next()
        })
    }

    /// Drops all packets from one group of nodes to another group.
    pub(super) fn cut(&self, from: &[usize], to: &[usize]) {
        for receiver in to {
            self.machines.cut(from, *receiver);
        }
    }

    pub(super) fn signal(&self, number: usize, signal: Signal) {
        let pid = self.node(number).pid().expect("the node runs");
        kill_process(pid, signal).expect("the process exists");
    }

    /// Waits until one of these nodes acknowledges a write that began after `since`, the time of
    /// the fault. Prints and returns the time from the fault to the acknowledgment.
    pub(super) fn wait_for_write(&self, fault: &str, since: i64, nodes: &[usize]) -> Duration {
        let load = self.load.as_ref().expect("the clients run");
        let time = wait_for("the cluster accepts writes again", || {
            load.first_write(since, nodes)
        });
        eprintln!("{fault}: next write after {time:?}");
        time
    }

    pub(super) fn now(&self) -> i64 {
        self.load.as_ref().expect("the clients run").now()
    }

    /// Waits until all nodes are ready and all tasks run.
    pub(super) fn settle(&self) {
        wait_until("all nodes are ready again", || {
            self.rows(1, "node ls").is_some_and(|nodes| {
                let is_ready = |node: &Value| {
                    node["status"] == "ready" && node["manager_status"] != "unreachable"
                };
                nodes.len() >= *NODES.end() && nodes.iter().all(is_ready)
            })
        });
        wait_until("all tasks run again", || {
            self.node(1).running("web").len() == TASKS
        });
    }

    fn rows(&self, number: usize, command: &str) -> Option<Vec<Value>> {
        match self.node(number).json(command)? {
            Value::Array(rows) => Some(rows),
            _ => None,
        }
    }

    /// Ends the test. Checks that all nodes and tasks recover, that the service answers through
    /// every node, that all managers have the same state, and that the history is linearizable.
    pub(super) fn finish(mut self) {
        self.settle();
        let load = self.load.take().expect("the clients run");
        let since = load.now();
        wait_until("every node answers requests to the published port", || {
            load.all_answered(since)
        });
        std::thread::sleep(Duration::from_secs(1));
        let history = load.stop();

        for command in ["service ls", "volume ls", "network ls"] {
            wait_until("all managers have the same state", || {
                let first = self.rows(1, command);
                first.is_some()
                    && MANAGERS
                        .skip(1)
                        .all(|number| self.rows(number, command) == first)
            });
        }
        let violations = history::violations(&history);
        assert!(
            violations.is_empty(),
            "{} contradictions: {:#?}",
            violations.len(),
            &violations[..violations.len().min(10)]
        );
    }
}

/// Makes a node join the cluster of `manager`.
pub(super) fn join(manager: &Node, node: &Node, number: usize, role: &str) {
    let token = manager.ok(&format!("join-token -q {role}"));
    node.ok(&format!(
        "join --hostname node{number} --advertise-addr eth0 --token {} {}",
        token.trim(),
        manager.ip
    ));
}
