//! Watches who the leader is.
//!
//! In openraft, a leader remains the leader until it hears of a later term. It may never hear of
//! one: while it was cut off, the other managers may have elected a new leader and removed this
//! node, and they no longer contact a removed node. A leader that reaches no majority, or cannot
//! write to its disk, therefore does not count as the leader here. The node then looks for the new
//! leader.
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_node_base::disk::room::Room;
use minicloud_node_base::env::Disk;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::{Instant as _, WatchReceiver};
use openraft::errors::Fatal;
use openraft::metrics::RaftServerMetrics;
use openraft::{RaftMetrics, ServerState};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::error;

use crate::events::Events;
use crate::limits::REACHABLE_WINDOW;
use crate::raft::machine::WeakMachine;
use crate::raft::{Slack, TypeConfig};

/// The interval at which a leader checks whether it can still lead.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time that a new leader has to hear from the other managers.
const QUORUM_GRACE: Duration = Duration::from_secs(4);

/// The leader, as far as this node knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    pub leader: Option<NodeId>,
    /// Whether this node is the leader.
    pub leading: bool,
    pub term: u64,
}

/// Watches openraft: who the leader is, and whether consensus still runs. On nodes other than the
/// leader, this wakes up only when one of the two changes.
pub(super) async fn watch_raft(
    local: NodeId,
    mut server: WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>,
    metrics: WatchReceiverOf<TypeConfig, RaftMetrics<TypeConfig>>,
    disk: Arc<dyn Disk>,
    slack: Slack,
    leadership: watch::Sender<Leadership>,
    failure: watch::Sender<Option<String>>,
) {
    let mut elected = (0, Instant::now());
    loop {
        let now = server.borrow_watched().clone();
        let term = now.vote.leader_id().term;
        let leads = now.state == ServerState::Leader;
        if term != elected.0 {
            elected = (term, Instant::now());
        }

        let can_lead = leads && {
            let slack = slack.get();
            let is_new = elected.1.elapsed() < QUORUM_GRACE + slack;
            let has_quorum = is_new || reaches_majority(&metrics.borrow_watched().clone(), slack);
            has_quorum && disk.room() != Room::None
        };
        let seen = Leadership {
            // A leader that was removed still names itself, and other nodes would follow it
            // forever.
            leader: now
                .current_leader
                .filter(|leader| can_lead || *leader != local),
            leading: can_lead,
            term,
        };
        leadership.send_if_modified(|old| std::mem::replace(old, seen) != seen);

        let changed = if leads {
            let changed = timeout(CHECK_INTERVAL, server.changed()).await;
            changed.unwrap_or(Ok(()))
        } else {
            server.changed().await
        };
        if changed.is_err() {
            break;
        }
    }

    let running = metrics.borrow_watched().running_state.clone();
    let term = leadership.borrow().term;
    leadership.send_replace(Leadership {
        leader: None,
        leading: false,
        term,
    });

    if let Err(fatal) = running
        && fatal != Fatal::Stopped
    {
        error!(error = %fatal, "consensus stopped");
        failure.send_replace(Some(fatal.to_string()));
    }
}

/// Whether the leader has heard from a majority of the voters recently. During a change of the
/// voters, it needs a majority of the old voters and a majority of the new ones.
pub(super) fn reaches_majority(metrics: &RaftMetrics<TypeConfig>, slack: Duration) -> bool {
    let reachable = reachable(metrics, slack);
    let membership = metrics.membership_config.membership();
    let configs = membership.get_joint_config();
    configs.iter().all(|voters| {
        let reached = voters.intersection(&reachable).count();
        reached > voters.len() / 2
    })
}

/// Returns the managers that have answered the leader recently, including the leader.
pub(super) fn reachable(metrics: &RaftMetrics<TypeConfig>, slack: Duration) -> BTreeSet<NodeId> {
    let mut reachable = BTreeSet::from([metrics.id]);
    for (node, answered) in metrics.heartbeat.iter().flatten() {
        let is_recent = answered
            .as_ref()
            .is_some_and(|at| (**at).elapsed() < REACHABLE_WINDOW + slack);
        if is_recent {
            reachable.insert(*node);
        }
    }
    reachable
}

/// Reports every new leader with its hostname. Consensus knows only its id.
pub(super) async fn name_leaders(
    mut leadership: watch::Receiver<Leadership>,
    machine: WeakMachine,
    events: Events,
) {
    loop {
        let now = *leadership.borrow_and_update();
        if let Some(leader) = now.leader {
            let Some(state) = machine.state() else { return };
            let hostname = state.nodes.get(&leader).map(|node| node.hostname.clone());
            events.leads(
                now.term,
                leader.to_string(),
                hostname.unwrap_or_else(|| leader.to_string()),
            );
        }

        if leadership.changed().await.is_err() {
            return;
        }
    }
}
