//! The faults of the network and the machines, and the requests of an operator.
use std::net::SocketAddr;
use std::time::Duration;

use minicloud_core::command::{Command, NodeChange};
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_core::task::Exit;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use rand::RngExt;
use tokio::time::timeout;

use super::super::net::{ClosedPorts, Conditions};
use super::super::trace::note;
use super::{SERVICE, World};

/// Timeout for a change of the cluster. Faults can make the change impossible.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
const REPLICAS_MAX: u32 = 8;

impl World {
    /// Causes a random fault or removes faults.
    pub(crate) async fn disturb(&mut self) {
        let at = self.random.random_range(0..self.machines.len());
        match self.random.random_range(0..19) {
            0..=1 => self.crash(at),
            2..=4 => self.restart_all().await,
            5 => self.isolate(at),
            6 => self.block_incoming(at),
            7 => self.block_outgoing(at),
            8 => self.change_conditions(),
            9..=12 => self.change_role(at),
            13 => self.scale(),
            14 => self.remove_node(at).await,
            15 => self.end_task(at),
            16 => self.fill_disk(at),
            _ => self.heal(),
        }
    }

    pub(crate) fn crash(&mut self, at: usize) {
        if self.machines[at].running.is_some() {
            self.machines[at].crash(&self.net);
            self.note(at, "crashes");
        }
    }

    /// Starts all machines that are off. Those without a node join the cluster.
    pub(crate) async fn restart_all(&mut self) {
        for at in 0..self.machines.len() {
            if self.machines[at].running.is_some() {
                continue;
            }
            if self.machines[at].has_node() {
                self.start(at).await;
                continue;
            }

            let role = if self.random.random_bool(0.75) {
                Role::Manager
            } else {
                Role::Worker
            };
            if let Err(error) = self.join(at, role).await {
                self.note(at, &format!("cannot join: {error}"));
            }
        }
    }

    /// Removes a node from the cluster, and then erases its machine.
    async fn remove_node(&mut self, at: usize) {
        // If the node were promoted at the same time, the cluster could lose a vote for good.
        self.finish_requests().await;

        let mut others = (0..self.machines.len()).filter(|other| *other != at);
        let Some(via) = others.find_map(|other| self.cluster(other)) else {
            return;
        };
        if !self.machines[at].has_node() {
            return;
        }
        let node = self.machines[at].node();
        match timeout(CHANGE_TIMEOUT, remove_node(&via, node)).await {
            Ok(Ok(())) => {
                self.machines[at].erase(&self.net);
                self.note(at, &format!("was removed as {node}, and is erased"));
            }
            Ok(Err(error)) => self.note(at, &format!("is not removed: {error}")),
            Err(_) => self.note(at, "is not removed in time"),
        }
    }

    /// Waits for the answers to all requests of operators.
    pub(super) async fn finish_requests(&mut self) {
        while let Some(request) = self.requests.join_next().await {
            request.unwrap();
        }
    }

    /// Promotes or demotes a node, or both in turn without a pause.
    fn change_role(&mut self, at: usize) {
        let clusters = self.clusters();
        if clusters.is_empty() || !self.machines[at].has_node() {
            return;
        }
        let via = clusters[self.random.random_range(0..clusters.len())].clone();
        let node = self.machines[at].node();
        let is_manager = self.cluster(at).is_some();
        let turns = self.random.random_range(1..=3);
        let hostname = self.machines[at].hostname.clone();

        self.requests.spawn(async move {
            for turn in 0..turns {
                let promote = is_manager == (turn % 2 == 1);
                let changed = timeout(CHANGE_TIMEOUT, set_role(&via, node, promote)).await;
                let role = if promote { "promoted" } else { "demoted" };
                match changed {
                    Ok(Ok(())) => note(format!("{hostname} is {role}")),
                    Ok(Err(error)) => note(format!("{hostname} is not {role}: {error}")),
                    Err(_) => note(format!("{hostname} is not {role} in time")),
                }
            }
        });
    }

    fn scale(&mut self) {
        let replicas = self.random.random_range(0..=REPLICAS_MAX);
        let Some(via) = self.clusters().pop() else {
            return;
        };
        note(format!("{replicas} tasks are requested"));
        self.requests.spawn(async move {
            let scale = Command::ScaleServices {
                replicas: [(SERVICE, replicas)].into(),
            };
            let _ = via.propose(scale).await;
        });
    }

    /// Ends a task as if it had failed. The cluster must start another one.
    fn end_task(&mut self, at: usize) {
        let Some(running) = &self.machines[at].running else {
            return;
        };
        if let Some(task) = running.executor.running_ids().first() {
            running.executor.end(*task, Exit::Failed { code: 1 });
            self.note(at, &format!("runs task {task}, which fails"));
        }
    }

    fn fill_disk(&mut self, at: usize) {
        self.machines[at].set_disk_full(true);
        self.note(at, "has a full disk");
    }

    /// Blocks everything from and to a node.
    fn isolate(&mut self, at: usize) {
        let address = self.machines[at].address;
        for other in self.others(at) {
            self.net.block(address, other);
            self.net.block(other, address);
        }
        self.note(at, "is cut off");
    }

    /// Blocks everything to a node. The node can still send.
    pub(crate) fn block_incoming(&mut self, at: usize) {
        let receiver = self.machines[at].address;
        for other in self.others(at) {
            self.net.block(other, receiver);
        }
        self.note(at, "receives nothing");
    }

    /// Blocks everything from a node. The node can still receive.
    fn block_outgoing(&mut self, at: usize) {
        let sender = self.machines[at].address;
        for other in self.others(at) {
            self.net.block(sender, other);
        }
        self.note(at, "sends nothing");
    }

    /// The addresses of all other nodes.
    fn others(&self, at: usize) -> Vec<SocketAddr> {
        let mut addresses: Vec<SocketAddr> = self
            .machines
            .iter()
            .map(|machine| machine.address)
            .collect();
        addresses.remove(at);
        addresses
    }

    /// Makes each stream send this number of bytes in a millisecond.
    pub(crate) fn set_bandwidth(&self, bytes_per_ms: u32) {
        self.net.set_conditions(Conditions {
            bytes_per_ms,
            ..Conditions::default()
        });
    }

    /// Makes packets take between half and twice this time.
    pub(crate) fn set_delay(&self, delay: Duration) {
        self.net.set_conditions(Conditions {
            delay,
            ..Conditions::default()
        });
    }

    /// Sets the probability that the machine of a crashed node reports its closed port.
    pub(crate) fn report_closed_ports(&self, rightly: f64) {
        let wrongly = 0.0;
        self.net.set_closed_ports(ClosedPorts { rightly, wrongly });
    }

    fn change_conditions(&mut self) {
        let delay = Duration::from_millis(self.random.random_range(1..40));
        let loss = self.random.random_range(0.0..0.1);
        let bytes_per_ms = self.random.random_range(50..20_000);
        self.net.set_conditions(Conditions {
            delay,
            loss,
            bytes_per_ms,
        });
        note(format!(
            "packets take {} ms, {:.0} % are lost, and a stream sends {bytes_per_ms} bytes in 1 ms",
            delay.as_millis(),
            loss * 100.0
        ));
    }

    /// Removes all faults of the network and the disks. Nodes that are down stay down.
    pub(crate) fn heal(&mut self) {
        for machine in &self.machines {
            machine.set_disk_full(false);
        }
        self.net.heal();
        self.net.set_conditions(Conditions::default());
        note("the network and the disks have no faults");
    }
}

/// Removes a node from the cluster as an operator does. Afterwards, its data can be deleted.
pub(super) async fn remove_node(via: &Cluster, node: NodeId) -> Result<(), ProposeError> {
    via.demote(node).await?;
    via.read_settled_role(node).await?;
    let remove = Command::RemoveNode { node, force: true };
    via.propose(remove).await.map(drop)
}

pub(crate) async fn set_role(
    via: &Cluster,
    node: NodeId,
    promote: bool,
) -> Result<(), ProposeError> {
    if !promote {
        return via.demote(node).await.map(drop);
    }
    let change = NodeChange {
        role: Some(Role::Manager),
        ..NodeChange::default()
    };
    let update = Command::UpdateNode { node, change };
    via.propose(update).await.map(drop)
}
