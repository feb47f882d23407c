//! What a manager does when the disk with its log is almost full.
//!
//! The leader transfers leadership to a manager whose disk has more space. If there is none, the
//! leader refuses changes that need space, and the error names the reason.
//!
//! If the disk is full, a manager confirms no entries and grants no votes, because both wait for
//! the disk. The manager remains a member, and continues when there is space again. If the others
//! have no leader or no quorum for this reason, their errors name the managers with full disks.
use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use minicloud_core::command::Command;
use minicloud_core::id::{NodeId, ServiceId};
use minicloud_core::spec::ServiceMode;
use minicloud_core::state::ClusterState;
use minicloud_node_base::disk::room::Room;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::forward::{Answer, Call};
use super::propose::Failed;
use super::{Cluster, ProposeError, Shared};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Timeout for asking another manager whether its disk has space.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

impl Cluster {
    /// How much space the disk of this manager has.
    pub(super) fn room(&self) -> Room {
        self.shared.env.disk.room()
    }

    /// Called on the leader. Refuses a command that needs space if no manager has enough.
    pub(super) fn check_room(&self, command: &Command) -> Result<(), Failed> {
        let refuses = self.is_only_voter() || self.shared.refuses_data.load(Ordering::Relaxed);
        if !refuses || self.room() == Room::Enough || !adds_data(command, &self.state()) {
            return Ok(());
        }
        Err(Failed::Refused(format!(
            "the disk of the leader ({}) is almost full; free some space on its machine",
            self.local_name()
        )))
    }

    /// If full disks are the reason for an error, replaces the reason in it with this one.
    pub(super) async fn explain(&self, error: ProposeError) -> ProposeError {
        if let ProposeError::Rejected(_) = error {
            return error;
        }

        let reason = if self.room() == Room::None {
            Some(format!(
                "the disk of this manager ({}) is full; free some space on its machine",
                self.local_name()
            ))
        } else {
            self.full_disks_of_voters().await
        };
        let Some(reason) = reason else {
            return error;
        };

        match error {
            ProposeError::Unavailable(_) => ProposeError::Unavailable(reason),
            ProposeError::Unknown(_) => ProposeError::Unknown(reason),
            ProposeError::Rejected(_) => error,
        }
    }

    /// If full disks may prevent an election or a commit, returns a text that names their managers.
    async fn full_disks_of_voters(&self) -> Option<String> {
        if self.shared.ended.is_cancelled() {
            return None;
        }

        let voters = self.voters();
        let mut answers = Vec::new();
        for voter in &voters {
            answers.push(self.room_of(*voter));
        }

        let mut full = Vec::new();
        for (voter, room) in voters.iter().zip(join_all(answers).await) {
            if room == Some(Room::None) {
                full.push(self.name(*voter));
            }
        }

        // A manager with a full disk still answers heartbeats, so the leader can remain.
        let has_leader = self.shared.leadership.borrow().leader.is_some();
        let effect = match full.len() {
            0 => return None,
            _ if !has_leader => "there is no leader",
            count if 2 * count >= voters.len() => "too few managers can store changes",
            _ => return None,
        };
        Some(format!(
            "{effect}, and the disk is full on {}; free some space there",
            full.join(" and ")
        ))
    }

    fn local_name(&self) -> String {
        self.name(self.shared.peers.local().node())
    }

    /// Returns the hostname of a node.
    pub(super) fn name(&self, node: NodeId) -> String {
        let state = self.state();
        let row = state.nodes.get(&node);
        row.map_or_else(|| node.to_string(), |row| row.hostname.clone())
    }

    /// If this node is the leader and its disk is almost full, transfers leadership to the manager
    /// with the most space. If none has more, the leader refuses new data from then on.
    async fn yield_without_room(&self) {
        let metrics = self.shared.raft.metrics().borrow_watched().clone();
        let room = self.room();
        if metrics.state != ServerState::Leader || room == Room::Enough {
            self.shared.refuses_data.store(false, Ordering::Relaxed);
            return;
        }

        match self.successor_with_more_than(room).await {
            Some(successor) => {
                info!(%successor, "the disk is almost full; transferring leadership");
                if let Err(error) = self.transfer_to(successor).await {
                    warn!(?error, "cannot transfer leadership");
                }
            }
            None => {
                let refused = self.shared.refuses_data.swap(true, Ordering::Relaxed);
                if !refused {
                    warn!("the disk is almost full, so the cluster refuses new services and data");
                }
            }
        }
    }

    async fn successor_with_more_than(&self, room: Room) -> Option<NodeId> {
        let mut best = (room, None);
        for successor in self.successors() {
            if let Some(room) = self.room_of(successor).await
                && room > best.0
            {
                best = (room, Some(successor));
            }
            if best.0 == Room::Enough {
                break;
            }
        }
        best.1
    }

    /// Returns how much space the disk of a manager has, or `None` if the manager does not answer.
    pub(super) async fn room_of(&self, manager: NodeId) -> Option<Room> {
        let answer = Call::Room.send(&self.shared.peers, manager);
        let answer: Answer<Room> = timeout(ANSWER_TIMEOUT, answer).await.ok()?;
        answer.ok()
    }
}

/// Checks the disk periodically. Returns when consensus has ended.
pub(super) async fn yield_when_disk_is_full(shared: Weak<Shared>) {
    loop {
        sleep(CHECK_INTERVAL).await;
        let Some(cluster) = shared.upgrade().map(|shared| Cluster { shared }) else {
            return;
        };
        cluster.yield_without_room().await;
    }
}

/// Whether the command adds rows or makes them larger. Commands that free space are always allowed,
/// and so are the commands that the cluster itself needs.
fn adds_data(command: &Command, state: &ClusterState) -> bool {
    match command.without_audit() {
        Command::AddNode { .. }
        | Command::CreateNetwork { .. }
        | Command::CreateVolume { .. }
        | Command::CreateFile { .. }
        | Command::CreateService { .. }
        | Command::UpdateService { .. } => true,
        Command::ScaleServices { replicas } => replicas
            .iter()
            .any(|(service, replicas)| *replicas > current_replicas(state, *service)),
        _ => false,
    }
}

fn current_replicas(state: &ClusterState, service: ServiceId) -> u32 {
    let mode = state
        .services
        .get(&service)
        .map(|service| service.spec.mode);
    match mode {
        Some(ServiceMode::Replicated { replicas }) => replicas,
        Some(ServiceMode::ReplicatedJob { total, .. }) => total,
        _ => 0,
    }
}
