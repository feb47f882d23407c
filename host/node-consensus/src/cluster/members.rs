//! Adds and removes managers, and reports which of them vote. The role of a node changes in the
//! state first. Then `reconcile` changes the membership of the log.
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use minicloud_core::command::{Command, NodeChange, Rejection, Request};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, Role};
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::info;

use super::forward::{Answer, Call};
use super::propose::{Failed, Repeat};
use super::{Cluster, ManagerStatus, ProposeError, elections, leadership};
use crate::limits::{CATCH_UP_TIMEOUT, PROPOSE_RETRY_DELAY, PROPOSE_TIMEOUT, REACHABLE_WINDOW};
use crate::raft::{Member, Membership, TypeConfig};

/// Timeout for asking the leader which managers are reachable.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

impl Cluster {
    /// Adds a manager that has started to the membership of the log, and waits until it votes.
    /// Repeating this has no further effect.
    pub async fn add_manager(&self, node: NodeId, address: SocketAddr) -> Result<(), ProposeError> {
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let mut retry = self.retry(deadline, Repeat::Always);
        loop {
            let tried = if self.is_leader() {
                self.add_as_leader(node, address).await
            } else {
                let call = Call::AddManager { node, address };
                self.call_leader(&call, deadline).await
            };

            match tried {
                Ok(()) => return Ok(()),
                Err(failed) => retry.after(failed).await?,
            }
        }
    }

    /// Makes a manager a worker, if the remaining managers have a quorum. Returns an index at which
    /// the state contains the new role.
    pub async fn demote(&self, node: NodeId) -> Result<Index, ProposeError> {
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let mut retry = self.retry(deadline, Repeat::Always);
        loop {
            let tried = if self.is_leader() {
                self.demote_as_leader(node).await
            } else {
                self.call_leader(&Call::Demote { node }, deadline).await
            };

            match tried {
                Ok(index) => return Ok(index),
                Err(failed) => retry.after(failed).await?,
            }
        }
    }

    /// Returns a state that contains everything that was acknowledged before this call. If the node
    /// is a worker in it, the node has also left the membership of the log.
    pub async fn read_settled_role(&self, node: NodeId) -> Result<ClusterState, ProposeError> {
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        self.read().await?;
        loop {
            let mut changes = self.changes();
            let (state, membership) = self.shared.machine.state_and_membership();
            if is_manager(&state, node) || membership.get_node(&node).is_none() {
                return Ok(state);
            }

            let changed = timeout_at(deadline, changes.changed()).await;
            if !matches!(changed, Ok(Ok(()))) {
                let text = format!("node {node} is being demoted, but still votes");
                return Err(ProposeError::Unavailable(text));
            }
        }
    }

    /// Returns all managers. The leader knows which of them are reachable. Without a leader, only
    /// this node counts as reachable.
    pub async fn managers(&self) -> Vec<ManagerStatus> {
        if self.is_leader() {
            return self.local_managers();
        }

        let deadline = Instant::now() + STATUS_TIMEOUT;
        self.call_leader(&Call::Managers, deadline)
            .await
            .unwrap_or_else(|_: Failed| self.local_managers())
    }

    /// Asks other managers to add this node to the membership of the log, and waits until it votes.
    /// Repeats the request to the given managers and to those that this node knows.
    ///
    /// The node does not rely on its own log, which can be outdated: the node may have been demoted
    /// and promoted again since the last entry.
    pub async fn enlist(&self, managers: &[SocketAddr]) -> Result<(), ProposeError> {
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let mut added = self.is_certain_to_vote();
        let mut reason = "this node has not received the log".to_owned();
        loop {
            if !added {
                match self.ask_to_be_added(managers).await {
                    Ok(()) => added = true,
                    Err(Failed::Rejected(rejection)) => return Err(rejection.into()),
                    Err(Failed::Refused(error)) => return Err(ProposeError::Unavailable(error)),
                    Err(Failed::NotDone(error) | Failed::Unknown(error)) => reason = error,
                }
                // In the meantime, this node may have become the leader or the only manager.
                added |= self.is_certain_to_vote();
            }

            if added && self.votes() {
                return Ok(());
            }
            if self.shared.ended.is_cancelled() || Instant::now() >= deadline {
                return Err(ProposeError::Unknown(reason));
            }
            sleep(PROPOSE_RETRY_DELAY).await;
        }
    }

    async fn ask_to_be_added(&self, managers: &[SocketAddr]) -> Result<(), Failed> {
        let peers = &self.shared.peers;
        let known = peers.managers().into_iter().map(|(_, address)| address);
        let all: BTreeSet<SocketAddr> = managers.iter().copied().chain(known).collect();

        let address = peers.local().address();
        let mut failed = Failed::NotDone("no manager is known".into());
        for manager in all {
            let answer: Answer<()> = Call::Enlist { address }.send_to(peers, manager).await;
            match answer.map_err(Failed::from) {
                Err(Failed::NotDone(error) | Failed::Unknown(error)) => {
                    failed = Failed::NotDone(format!("{manager}: {error}"))
                }
                decided => return decided,
            }
        }
        Err(failed)
    }

    /// Whether this node certainly votes, because it is the leader or the only voter.
    fn is_certain_to_vote(&self) -> bool {
        self.is_leader() || self.is_only_voter()
    }

    /// Whether this node is the only voter, as far as it knows.
    pub(super) fn is_only_voter(&self) -> bool {
        let local = self.shared.peers.local().node();
        self.votes() && self.shared.raft.voter_ids().all(|voter| voter == local)
    }

    /// Waits until `node` votes and has answered the leader. Before that, it counts as unreachable,
    /// and no other manager could be demoted.
    pub async fn wait_voter(&self, node: NodeId) {
        loop {
            let managers = self.managers().await;
            let takes_part = managers
                .iter()
                .any(|manager| manager.node == node && manager.voter && manager.reachable);
            if takes_part {
                return;
            }
            sleep(PROPOSE_RETRY_DELAY).await;
        }
    }

    /// Returns the managers that vote, as far as this node knows. Every count of managers uses this
    /// list: a node that did not finish joining as a manager has a row in the state, but no vote.
    pub fn voters(&self) -> Vec<NodeId> {
        self.membership().voter_ids().collect()
    }

    /// Returns the managers in the membership of the log, as far as this node knows. Those that do
    /// not vote yet are included.
    pub fn members(&self) -> Vec<NodeId> {
        self.membership().nodes().map(|(node, _)| *node).collect()
    }

    pub(super) fn membership(&self) -> Membership {
        let metrics = self.shared.raft.metrics();
        metrics
            .borrow_watched()
            .membership_config
            .membership()
            .clone()
    }

    /// Whether this node votes, as far as it knows.
    pub fn votes(&self) -> bool {
        let local = self.shared.peers.local().node();
        let metrics = self.shared.raft.metrics();
        let membership = &metrics.borrow_watched().membership_config;
        elections::votes(membership, local, self.shared.admitted)
    }

    /// Sends the log to a manager, and waits until `reconcile` has given it a vote.
    pub(super) async fn add_as_leader(
        &self,
        node: NodeId,
        address: SocketAddr,
    ) -> Result<(), Failed> {
        {
            let _one_at_a_time = self.shared.membership.lock().await;
            let state = self.state_as_leader().await?;
            let row = state.nodes.get(&node);
            let Some(row) = row.filter(|row| row.role == Role::Manager) else {
                let text = format!(
                    "node {node} is not a manager of this cluster; promote it first with 'minicloud node promote {node}'"
                );
                return Err(Failed::Rejected(Rejection::Conflict(text)));
            };
            state.can_manage(row).map_err(Failed::Rejected)?;

            self.shared.peers.learn(node, address, Role::Manager);
            if self.membership().get_node(&node).is_none() {
                self.add_learner(node, Member { address }).await?;
            }
        }

        let votes = |membership: &Membership| has_full_vote(membership, node);
        self.wait_membership(votes, CATCH_UP_TIMEOUT, "the node does not vote yet")
            .await
    }

    async fn wait_removed(&self, node: NodeId) -> Result<(), Failed> {
        let has_left = |membership: &Membership| membership.get_node(&node).is_none();
        let still_votes = "the node is being demoted, but still votes; do not remove its data yet";
        self.wait_membership(has_left, PROPOSE_TIMEOUT, still_votes)
            .await
    }

    /// Changes the role in the state. From then on, no other node treats the node as a manager, and
    /// the node itself knows that it is being demoted. Then waits until `reconcile` has removed the
    /// node from the membership of the log.
    pub(super) async fn demote_as_leader(&self, node: NodeId) -> Result<Index, Failed> {
        let index = {
            let _one_at_a_time = self.shared.membership.lock().await;
            let state = self.state_as_leader().await?;
            let row = state.nodes.get(&node);
            if row.is_some_and(|row| row.role == Role::Worker) {
                state.index
            } else {
                self.may_leave(&state, node).await?;
                self.propose_worker(node).await?
            }
        };

        self.wait_removed(node).await?;
        Ok(index)
    }

    async fn propose_worker(&self, node: NodeId) -> Result<Index, Failed> {
        let change = NodeChange {
            role: Some(Role::Worker),
            ..NodeChange::default()
        };
        let request = Request {
            at: self.shared.env.now(),
            key: None,
            command: Command::UpdateNode { node, change },
        };
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        let outcome = self.write(request, None, deadline).await?;
        Ok(outcome.map_err(Failed::Rejected)?.index)
    }

    /// Returns a state that contains everything that was acknowledged before this call.
    pub(super) async fn state_as_leader(&self) -> Result<ClusterState, Failed> {
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        self.read_index_as_leader(deadline).await?;
        Ok(self.state())
    }

    /// Waits until the membership meets a condition. Fails if this node is no longer the leader, or
    /// with the given text if it takes too long.
    async fn wait_membership(
        &self,
        condition: impl Fn(&Membership) -> bool,
        longest: Duration,
        too_long: &str,
    ) -> Result<(), Failed> {
        let deadline = Instant::now() + longest;
        while !condition(&self.membership()) {
            if !self.is_leader() {
                return Err(Failed::NotDone("this manager is not the leader".into()));
            }
            if Instant::now() >= deadline {
                return Err(Failed::Unknown(too_long.to_owned()));
            }
            sleep(PROPOSE_RETRY_DELAY).await;
        }
        Ok(())
    }

    /// Fails if the remaining managers would have no quorum. If the node is the leader, this
    /// transfers leadership and fails, so that the caller asks the new leader.
    async fn may_leave(&self, state: &ClusterState, node: NodeId) -> Result<(), Failed> {
        // A new leader has not heard from the other managers yet, so it gives them time to answer.
        let deadline = Instant::now() + REACHABLE_WINDOW;
        loop {
            let mut managers = self.local_managers();
            managers.retain(|manager| is_manager(state, manager.node));
            if !managers.iter().any(|manager| manager.node == node) {
                return Ok(());
            }

            let is_last = !managers
                .iter()
                .any(|manager| manager.voter && manager.node != node);
            match removal_rejection(&managers, node) {
                None => break,
                Some(rejection) if is_last || Instant::now() >= deadline => {
                    return Err(Failed::Rejected(rejection));
                }
                Some(_) => sleep(PROPOSE_RETRY_DELAY).await,
            }
        }

        if node == self.shared.peers.local().node() {
            self.transfer_as_leader().await?;
            return Err(Failed::NotDone(
                "this manager has transferred leadership".into(),
            ));
        }
        Ok(())
    }

    /// Adds a node to the membership of the log. It receives the log, but does not vote yet.
    pub(super) async fn add_learner(&self, node: NodeId, member: Member) -> Result<(), Failed> {
        info!(%node, address = %member.address, "adding a manager");
        self.change(ChangeMembers::AddNodes(BTreeMap::from([(node, member)])))
            .await
    }

    pub(super) async fn change(
        &self,
        members: ChangeMembers<NodeId, Member>,
    ) -> Result<(), Failed> {
        let changed = timeout(
            PROPOSE_TIMEOUT,
            self.shared.raft.change_membership(members, false),
        )
        .await;
        match changed {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(change_failed(error)),
            Err(_) => Err(Failed::Unknown("most managers do not answer".into())),
        }
    }

    /// Returns all managers, as this node sees them. Only the leader knows which of them are
    /// reachable.
    pub(super) fn local_managers(&self) -> Vec<ManagerStatus> {
        let metrics = self.shared.raft.metrics().borrow_watched().clone();
        let membership = metrics.membership_config.membership();
        let reachable = leadership::reachable(&metrics, Duration::ZERO);

        let status = |(node, member): (&NodeId, &Member)| ManagerStatus {
            node: *node,
            address: member.address,
            leader: metrics.current_leader == Some(*node),
            voter: has_full_vote(membership, *node),
            reachable: reachable.contains(node),
        };
        membership.nodes().map(status).collect()
    }
}

/// Whether the node votes, and a change that added it is complete. Until then, the cluster needs a
/// majority of the old voters and of the new ones, so it may not survive the loss of a manager.
fn has_full_vote(membership: &Membership, node: NodeId) -> bool {
    let configs = membership.get_joint_config();
    !configs.is_empty() && configs.iter().all(|voters| voters.contains(&node))
}

pub(super) fn is_manager(state: &ClusterState, node: NodeId) -> bool {
    let row = state.nodes.get(&node);
    row.is_some_and(|row| row.role == Role::Manager)
}

/// Returns the reason why the node must stay a manager, or `None` if the others have a quorum
/// without it.
fn removal_rejection(managers: &[ManagerStatus], node: NodeId) -> Option<Rejection> {
    let rest: Vec<_> = managers
        .iter()
        .filter(|manager| manager.voter && manager.node != node)
        .collect();
    if rest.is_empty() {
        let text = format!(
            "node {node} is the last manager; promote another one with 'minicloud node promote NODE' first"
        );
        return Some(Rejection::Conflict(text));
    }

    let reachable = rest.iter().filter(|manager| manager.reachable).count();
    if reachable > rest.len() / 2 {
        return None;
    }

    let text = format!(
        "without node {node}, only {reachable} of {} managers could be reached, and the cluster would stop; start or remove the others first",
        rest.len()
    );
    Some(Rejection::Conflict(text))
}

fn change_failed(error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> Failed {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => {
            Failed::NotDone(forward.to_string())
        }
        RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => {
            Failed::NotDone(error.to_string())
        }
        error => Failed::Unknown(error.to_string()),
    }
}
