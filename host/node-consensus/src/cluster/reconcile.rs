//! Makes the membership of the log match the managers in the state.
//!
//! The state says which nodes are managers. The membership says which nodes keep the log, and which
//! of them vote. The leader compares the two after each change of a node, and takes one step after
//! another until they match. If a leader fails between two steps, the next leader continues.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;

use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, NodeStatus, Role};
use minicloud_node_base::backoff::Backoff;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{debug, info};

use super::members::is_manager;
use super::propose::Failed;
use super::{Cluster, Shared};
use crate::limits::{CAUGHT_UP_ENTRIES_MAX, PROPOSE_RETRY_DELAY, RAFT_HEARTBEAT};
use crate::raft::{Member, Membership};

/// The longest delay after a step that failed.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(1);

/// A step towards the membership that matches the state.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    /// Completes a change of the voters that an earlier leader has started.
    Complete(BTreeSet<NodeId>),
    /// Removes a node that is no longer a manager.
    Remove(NodeId),
    /// Updates the address of a manager.
    SetAddress(NodeId, Member),
    /// Sends the log to a new manager, which does not vote yet.
    AddLearner(NodeId, Member),
    /// Lets a new manager vote.
    AddVoter(NodeId),
}

/// What the leader knows about the other managers.
#[derive(Default)]
struct Progress {
    /// The managers that have answered recently, including the leader.
    reachable: BTreeSet<NodeId>,
    /// Those of them that have received almost all entries.
    caught_up: BTreeSet<NodeId>,
}

/// Returns the next step, or `None` if there is none at the moment.
fn next_step(state: &ClusterState, membership: &Membership, progress: &Progress) -> Option<Step> {
    if let [_, .., voters] = membership.get_joint_config().as_slice() {
        return Some(Step::Complete(voters.clone()));
    }

    let voters: BTreeSet<NodeId> = membership.voter_ids().collect();
    for (node, _) in membership.nodes() {
        // The other voters must have a quorum, or the cluster would stop.
        let others: BTreeSet<NodeId> = voters.iter().copied().filter(|id| id != node).collect();
        let reachable = others.intersection(&progress.reachable).count();
        let may_leave = !voters.contains(node) || reachable > others.len() / 2;
        if !is_manager(state, *node) && may_leave {
            return Some(Step::Remove(*node));
        }
    }

    for row in state.nodes.values().filter(|row| row.role == Role::Manager) {
        let member = Member {
            address: row.address,
        };
        match membership.get_node(&row.id) {
            None if row.status == NodeStatus::Ready && state.can_manage(row).is_ok() => {
                return Some(Step::AddLearner(row.id, member));
            }
            None => {}
            Some(old) if *old != member => return Some(Step::SetAddress(row.id, member)),
            Some(_) if !voters.contains(&row.id) && progress.caught_up.contains(&row.id) => {
                return Some(Step::AddVoter(row.id));
            }
            Some(_) => {}
        }
    }
    None
}

impl Cluster {
    /// Takes the next step. Returns whether there was one.
    async fn take_step(&self) -> Result<bool, Failed> {
        let _one_at_a_time = self.shared.membership.lock().await;
        if self.next_step(&self.state()).is_none() {
            return Ok(false);
        }

        // A new leader may not have applied all entries yet.
        let state = self.state_as_leader().await?;
        let Some(step) = self.next_step(&state) else {
            return Ok(false);
        };

        match step {
            Step::Complete(voters) => self.change(ChangeMembers::ReplaceAllVoters(voters)).await?,
            Step::Remove(node) => self.remove(node).await?,
            Step::SetAddress(node, member) => {
                let nodes = BTreeMap::from([(node, member)]);
                self.change(ChangeMembers::SetNodes(nodes)).await?;
            }
            Step::AddLearner(node, member) => self.add_learner(node, member).await?,
            Step::AddVoter(node) => {
                info!(%node, "a new manager has caught up, and votes from now on");
                let voters = BTreeSet::from([node]);
                self.change(ChangeMembers::AddVoterIds(voters)).await?;
            }
        }
        Ok(true)
    }

    fn next_step(&self, state: &ClusterState) -> Option<Step> {
        let metrics = self.shared.raft.metrics().borrow_watched().clone();
        let last = metrics.last_log_index.unwrap_or_default();
        let replication = metrics.replication.unwrap_or_default();

        let mut progress = Progress::default();
        for manager in self.local_managers() {
            if !manager.reachable {
                continue;
            }
            progress.reachable.insert(manager.node);
            let received = replication.get(&manager.node).copied().flatten();
            if received.is_some_and(|id| id.index() + CAUGHT_UP_ENTRIES_MAX >= last) {
                progress.caught_up.insert(manager.node);
            }
        }
        next_step(state, metrics.membership_config.membership(), &progress)
    }

    /// Removes a node from the membership. If the node is this leader, it transfers leadership
    /// instead, and the next leader removes it.
    async fn remove(&self, node: NodeId) -> Result<(), Failed> {
        if node == self.shared.peers.local().node() {
            self.transfer_as_leader().await?;
            return Err(Failed::NotDone("this manager is being demoted".into()));
        }

        info!(%node, "removing a manager");
        self.change(ChangeMembers::RemoveVoters(BTreeSet::from([node])))
            .await?;

        // A node that did not vote yet is still in the membership.
        if self.membership().get_node(&node).is_some() {
            let nodes = BTreeSet::from([node]);
            self.change(ChangeMembers::RemoveNodes(nodes)).await?;
        }
        Ok(())
    }
}

/// Takes steps whenever this node is the leader. Returns when consensus has ended.
pub(super) async fn reconcile_while_leading(shared: Weak<Shared>) {
    let Some(mut leadership) = shared.upgrade().map(|shared| shared.leadership.subscribe()) else {
        return;
    };

    while leadership.wait_for(|now| now.leading).await.is_ok() {
        tokio::select! {
            over = leadership.wait_for(|now| !now.leading) => if over.is_err() { return },
            () = reconcile(&shared) => return,
        }
    }
}

/// Takes one step after another, and waits for changes when there is none. Returns when consensus
/// has ended.
async fn reconcile(shared: &Weak<Shared>) {
    let mut backoff = Backoff::new(PROPOSE_RETRY_DELAY, RETRY_DELAY_MAX);
    loop {
        let Some(cluster) = shared.upgrade().map(|shared| Cluster { shared }) else {
            return;
        };
        let mut changes = cluster.changes();
        let seen = Seen::by(&cluster);

        match cluster.take_step().await {
            Ok(true) => backoff.reset(),
            Ok(false) => {
                backoff.reset();
                drop(cluster);

                let changed = seen.changed(shared, &mut changes);
                if seen.expects_step() {
                    let _ = timeout(RAFT_HEARTBEAT, changed).await;
                } else {
                    changed.await;
                }
            }
            Err(error) => {
                drop(cluster);
                debug!(?error, "the membership of the log was not changed");
                sleep(backoff.next_delay()).await;
            }
        }
    }
}

/// The nodes and the membership that the last step was based on.
struct Seen {
    state: ClusterState,
    /// The membership that was applied together with `state`.
    applied: Membership,
    /// The membership in the metrics, which decides the steps. Raft can apply an entry before it
    /// updates the metrics.
    reported: Membership,
}

impl Seen {
    fn by(cluster: &Cluster) -> Seen {
        let (state, applied) = cluster.shared.machine.state_and_membership();
        Seen {
            state,
            applied,
            reported: cluster.membership(),
        }
    }

    /// Whether a step can follow without a new entry: when a manager answers again or has caught
    /// up, or when the metrics are updated.
    fn expects_step(&self) -> bool {
        let has_learners = self.reported.non_write_voter_ids().next().is_some();
        let mut members = self.reported.nodes();
        let has_demoted = members.any(|(node, _)| !is_manager(&self.state, *node));
        has_learners || has_demoted || self.reported != self.applied
    }

    /// Waits until the nodes or the membership have changed, or consensus has ended.
    async fn changed(&self, shared: &Weak<Shared>, changes: &mut watch::Receiver<Index>) {
        loop {
            let Some(cluster) = shared.upgrade().map(|shared| Cluster { shared }) else {
                return;
            };
            let now = Seen::by(&cluster);
            drop(cluster);

            let is_same = now.state.nodes.ptr_eq(&self.state.nodes) && now.applied == self.applied;
            if !is_same || changes.changed().await.is_err() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use minicloud_core::command::{Command, NodeChange, Request};
    use minicloud_core::state::{Availability, NodeDescription};
    use minicloud_core::time::Timestamp;

    use super::*;

    const FIRST: NodeId = NodeId(1);
    const SECOND: NodeId = NodeId(3);
    const THIRD: NodeId = NodeId(5);

    fn address(node: NodeId) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, node.0 as u8], 2377))
    }

    fn apply(state: &mut ClusterState, command: Command) {
        let index = Index(state.index.0 + 1);
        let request = Request {
            at: Timestamp(0),
            key: None,
            command,
        };
        state.apply(index, &request).0.unwrap();
    }

    /// Three managers that are ready.
    fn three_managers() -> ClusterState {
        let mut state = ClusterState::default();
        let nodes = [FIRST, SECOND, THIRD];
        for node in nodes {
            let add = Command::AddNode {
                hostname: node.to_string(),
                role: Role::Manager,
                availability: Availability::Active,
                address: address(node),
            };
            apply(&mut state, add);

            let describe = Command::DescribeNode {
                node,
                hostname: node.to_string(),
                address: address(node),
                description: NodeDescription {
                    version: "0.3.0".into(),
                    ..Default::default()
                },
            };
            apply(&mut state, describe);
        }

        let nodes = nodes.map(|node| (node, NodeStatus::Ready)).into();
        apply(&mut state, Command::SetNodeStatus { nodes });
        state
    }

    fn demote(state: &mut ClusterState, node: NodeId) {
        let change = NodeChange {
            role: Some(Role::Worker),
            ..NodeChange::default()
        };
        apply(state, Command::UpdateNode { node, change });
    }

    fn membership(configs: &[&[NodeId]], nodes: &[NodeId]) -> Membership {
        let configs = configs.iter().map(|ids| ids.iter().copied().collect());
        let member = |node: &NodeId| {
            let address = address(*node);
            (*node, Member { address })
        };
        let nodes: BTreeMap<NodeId, Member> = nodes.iter().map(member).collect();
        Membership::new(configs.collect(), nodes).unwrap()
    }

    fn next(state: &ClusterState, membership: &Membership) -> Option<Step> {
        next_step(state, membership, &reachable([FIRST, SECOND, THIRD]))
    }

    fn reachable<const COUNT: usize>(nodes: [NodeId; COUNT]) -> Progress {
        Progress {
            reachable: nodes.into(),
            caught_up: BTreeSet::new(),
        }
    }

    #[test]
    fn no_step_follows_if_every_manager_votes() {
        let all = [FIRST, SECOND, THIRD];
        assert_eq!(next(&three_managers(), &membership(&[&all], &all)), None);
    }

    #[test]
    fn a_learner_that_the_metrics_do_not_show_yet_is_not_forgotten() {
        let two = [FIRST, SECOND];
        let mut seen = Seen {
            state: three_managers(),
            applied: membership(&[&two], &two),
            reported: membership(&[&two], &two),
        };
        assert!(!seen.expects_step());

        seen.applied = membership(&[&two], &[FIRST, SECOND, THIRD]);
        assert!(seen.expects_step());
    }

    #[test]
    fn a_demoted_node_is_removed_even_if_it_does_not_vote() {
        let mut state = three_managers();
        demote(&mut state, SECOND);
        let remove = Some(Step::Remove(SECOND));

        let all = [FIRST, SECOND, THIRD];
        assert_eq!(next(&state, &membership(&[&all], &all)), remove);

        let learner = membership(&[&[FIRST, THIRD]], &all);
        assert_eq!(next(&state, &learner), remove);
    }

    #[test]
    fn a_demoted_node_votes_until_the_others_have_a_quorum() {
        let mut state = three_managers();
        demote(&mut state, THIRD);
        let all = [FIRST, SECOND, THIRD];
        let membership = membership(&[&all], &all);
        let step = next_step(&state, &membership, &reachable([SECOND, THIRD]));
        assert_eq!(step, None);
        let step = next_step(&state, &membership, &reachable(all));
        assert_eq!(step, Some(Step::Remove(THIRD)));
    }

    #[test]
    fn the_last_voter_stays() {
        let mut state = three_managers();
        demote(&mut state, FIRST);
        let alone = membership(&[&[FIRST]], &[FIRST]);
        let step = next(&state, &alone);
        assert!(
            matches!(step, Some(Step::AddLearner(SECOND, _))),
            "{step:?}"
        );
    }

    #[test]
    fn a_manager_that_is_ready_is_added_and_votes_when_it_has_caught_up() {
        let mut state = three_managers();
        let two = membership(&[&[FIRST, SECOND]], &[FIRST, SECOND]);
        let member = Member {
            address: address(THIRD),
        };
        assert_eq!(next(&state, &two), Some(Step::AddLearner(THIRD, member)));

        let learner = membership(&[&[FIRST, SECOND]], &[FIRST, SECOND, THIRD]);
        assert_eq!(next(&state, &learner), None);
        let progress = Progress {
            caught_up: BTreeSet::from([THIRD]),
            ..reachable([FIRST, SECOND, THIRD])
        };
        let step = next_step(&state, &learner, &progress);
        assert_eq!(step, Some(Step::AddVoter(THIRD)));

        let nodes = BTreeMap::from([(THIRD, NodeStatus::Down)]);
        apply(&mut state, Command::SetNodeStatus { nodes });
        assert_eq!(next(&state, &two), None);
    }

    #[test]
    fn an_interrupted_change_of_the_voters_is_completed_first() {
        let mut state = three_managers();
        demote(&mut state, FIRST);
        let all = [FIRST, SECOND, THIRD];
        let joint = membership(&[&[FIRST, SECOND], &all], &all);
        assert_eq!(next(&state, &joint), Some(Step::Complete(all.into())));
    }
}
