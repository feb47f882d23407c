//! Tracks which nodes are alive, from the heartbeats that the leader receives. Heartbeats stay in
//! memory and never enter the log.
//!
//! [`Liveness`] is pure: the time is an argument, and the time of the next assessment is a result.
//! [`LivenessHandle`] shares it between the dispatcher, which receives the heartbeats, and the
//! leader, which proposes the changes of node statuses. A heartbeat counts from the time at which
//! it was read, on a monotonic clock.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_core::limits::{HEARTBEAT_GRACE_NEW_LEADER, HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT};
use minicloud_core::state::NodeStatus;
use minicloud_core::time::{LeaderClock, Timestamp};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::pacing::session_slack;
use crate::limits::{HEARTBEAT_GRACE_AFTER_RECOVERY, MASS_SILENCE_NODES_MIN, MASS_SILENCE_TIMEOUT};

/// The longest normal time between two assessments. If more time has passed, the leader itself was
/// delayed, and the additional time does not count as silence of the nodes.
const CHECK_GAP_MAX: Duration = HEARTBEAT_INTERVAL;

/// The heartbeats of all nodes during the term of one leader.
#[derive(Clone, Debug)]
pub struct Liveness {
    term: u64,
    began_at: Instant,
    assessed_at: Instant,
    /// Since when most nodes have been silent.
    mass_silence: Option<Instant>,
    nodes: BTreeMap<NodeId, Heartbeats>,
}

#[derive(Clone, Copy, Debug)]
struct Heartbeats {
    /// The node is down if the next heartbeat does not arrive before this time.
    deadline: Instant,
    /// Whether a heartbeat has arrived in this term.
    received: bool,
    /// The time of the last one, unless the node is down.
    live_at: Option<Instant>,
}

/// The result of an assessment.
#[derive(Clone, Debug, PartialEq)]
pub struct Assessment {
    /// The nodes whose status in the state is wrong, with the correct status.
    pub changes: BTreeMap<NodeId, NodeStatus>,
    /// The time of the next assessment.
    pub next_check_at: Instant,
}

impl Liveness {
    /// Starts a term. The first heartbeat of each node may take longer than later ones.
    pub fn new(term: u64, now: Instant) -> Self {
        Liveness {
            term,
            began_at: now,
            assessed_at: now,
            mass_silence: None,
            nodes: BTreeMap::new(),
        }
    }

    /// Records a heartbeat. Returns whether the node was not alive before.
    pub fn record_heartbeat(&mut self, node: NodeId, now: Instant) -> bool {
        let was_live = self.is_live(node, now);
        let heartbeats = Heartbeats {
            deadline: now + HEARTBEAT_TIMEOUT,
            received: true,
            live_at: Some(now),
        };
        self.nodes.insert(node, heartbeats);
        !was_live
    }

    /// Records that the node was the leader of the previous term. It probably failed, so it gets no
    /// additional time for its first heartbeat.
    pub fn suspect(&mut self, node: NodeId, now: Instant) {
        self.expect(node, now + HEARTBEAT_TIMEOUT);
    }

    /// Sets the deadline for the first heartbeat of a node, unless it has one.
    fn expect(&mut self, node: NodeId, deadline: Instant) {
        self.nodes.entry(node).or_insert(Heartbeats {
            deadline,
            received: false,
            live_at: None,
        });
    }

    /// Compares the heartbeats with the statuses in the state.
    pub fn assess(
        &mut self,
        nodes: impl Iterator<Item = (NodeId, NodeStatus)>,
        now: Instant,
    ) -> Assessment {
        self.ignore_own_delay(now);
        self.doubt_mass_silence(now);
        let mut assessment = Assessment {
            changes: BTreeMap::new(),
            next_check_at: now + CHECK_GAP_MAX / 2,
        };

        let nodes = Vec::from_iter(nodes);
        let grace = grace_to_find_leader(nodes.len());

        for &(node, status) in &nodes {
            let heartbeats = self.nodes.entry(node).or_insert(Heartbeats {
                deadline: now + grace,
                received: false,
                live_at: None,
            });
            heartbeats.live_at.take_if(|_| heartbeats.deadline <= now);

            match status_of(*heartbeats, now) {
                Some(correct) if correct != status => _ = assessment.changes.insert(node, correct),
                _ if heartbeats.deadline > now => {
                    assessment.next_check_at = assessment.next_check_at.min(heartbeats.deadline)
                }
                _ => {}
            }
        }

        if self.nodes.len() > nodes.len() {
            let members = BTreeSet::from_iter(nodes.into_iter().map(|(node, _)| node));
            self.nodes.retain(|node, _| members.contains(node));
        }
        assessment
    }

    /// Whether the heartbeats of the node arrive in time.
    pub fn is_live(&self, node: NodeId, now: Instant) -> bool {
        self.nodes
            .get(&node)
            .is_some_and(|heartbeats| heartbeats.received && heartbeats.deadline > now)
    }

    /// Gives the nodes more time while most of them are silent. The cause is then probably the leader or its
    /// network. Moving all tasks to the few other nodes would overload these, and the leader even more.
    fn doubt_mass_silence(&mut self, now: Instant) {
        let live = self.nodes.values().filter_map(|node| node.live_at);
        let silent = live
            .clone()
            .filter(|at| *at + HEARTBEAT_TIMEOUT / 2 < now)
            .count();
        if silent < MASS_SILENCE_NODES_MIN || 2 * silent <= live.count() {
            self.mass_silence = None;
            return;
        }

        let end = *self.mass_silence.get_or_insert(now) + MASS_SILENCE_TIMEOUT;
        let deadline = end.min(now + grace_to_find_leader(self.nodes.len()));
        for node in self
            .nodes
            .values_mut()
            .filter(|node| node.live_at.is_some())
        {
            node.deadline = node.deadline.max(deadline);
        }
    }

    /// Extends all deadlines if this process was stopped or starved, because it could not read
    /// heartbeats in that time.
    fn ignore_own_delay(&mut self, now: Instant) {
        let gap = now.saturating_duration_since(self.assessed_at);
        self.assessed_at = now;
        if gap > CHECK_GAP_MAX {
            for heartbeats in self.nodes.values_mut() {
                heartbeats.deadline += gap - CHECK_GAP_MAX;
            }
        }
    }
}

fn grace_to_find_leader(nodes: usize) -> Duration {
    HEARTBEAT_GRACE_NEW_LEADER + session_slack(nodes)
}

/// Returns the correct status of a node, or `None` while its first heartbeat can still arrive in
/// time.
fn status_of(heartbeats: Heartbeats, now: Instant) -> Option<NodeStatus> {
    if heartbeats.deadline <= now {
        Some(NodeStatus::Down)
    } else if heartbeats.received {
        Some(NodeStatus::Ready)
    } else {
        None
    }
}

/// Shared by the leader's loop and the dispatcher of one manager.
#[derive(Clone)]
pub struct LivenessHandle {
    shared: Arc<Shared>,
}

struct Shared {
    liveness: Mutex<Liveness>,
    changed: Notify,
}

impl LivenessHandle {
    #[expect(
        clippy::new_without_default,
        reason = "this reads the clock, and a default value should not"
    )]
    pub fn new() -> Self {
        let liveness = Mutex::new(Liveness::new(0, Instant::now()));
        LivenessHandle {
            shared: Arc::new(Shared {
                liveness,
                changed: Notify::new(),
            }),
        }
    }

    /// Starts a term and forgets the heartbeats of earlier terms. Both the leader's loop and the
    /// dispatcher call this. Further calls for the same term have no effect until
    /// [`LivenessHandle::end`].
    pub fn begin(&self, term: u64) {
        let mut liveness = self.shared.liveness.lock();
        if term > liveness.term {
            *liveness = Liveness::new(term, Instant::now());
        }
    }

    /// Returns the clock of this leader. `now` is the current time on it.
    pub fn leader_clock(&self, now: Timestamp) -> LeaderClock {
        LeaderClock {
            now,
            leading_for: self.shared.liveness.lock().began_at.elapsed(),
        }
    }

    /// See [`Liveness::suspect`].
    pub fn suspect(&self, node: NodeId) {
        self.shared.liveness.lock().suspect(node, Instant::now());
    }

    /// Gives these nodes more time for their first heartbeat, because they look for lost managers.
    pub fn expect_after_recovery(&self, nodes: impl Iterator<Item = NodeId>) {
        let deadline = Instant::now() + HEARTBEAT_GRACE_AFTER_RECOVERY;
        let mut liveness = self.shared.liveness.lock();
        for node in nodes {
            liveness.expect(node, deadline);
        }
    }

    /// Gives the live nodes the time to find this leader at its new address.
    pub(super) fn expect_after_move(&self) {
        let now = Instant::now();
        let nodes = &mut self.shared.liveness.lock().nodes;
        let grace = grace_to_find_leader(nodes.len());
        for heartbeats in nodes.values_mut() {
            if heartbeats.deadline > now {
                heartbeats.deadline = heartbeats.deadline.max(now + grace);
            }
        }
    }

    /// Forgets the heartbeats, because this manager no longer leads. It may lead again in the same
    /// term, and must then give all nodes the time to find it.
    pub fn end(&self, term: u64) {
        let mut liveness = self.shared.liveness.lock();
        if liveness.term == term {
            *liveness = Liveness::new(0, Instant::now());
        }
    }

    /// Records a heartbeat that arrived in this term.
    pub fn record_heartbeat(&self, term: u64, node: NodeId) {
        let mut liveness = self.shared.liveness.lock();
        if liveness.term == term && liveness.record_heartbeat(node, Instant::now()) {
            self.shared.changed.notify_one();
        }
    }

    /// See [`Liveness::assess`].
    pub fn assess(&self, nodes: impl Iterator<Item = (NodeId, NodeStatus)>) -> Assessment {
        self.shared.liveness.lock().assess(nodes, Instant::now())
    }

    /// Waits for a heartbeat of a node that was not alive before.
    pub async fn changed(&self) {
        self.shared.changed.notified().await;
    }
}

#[cfg(test)]
mod tests;
