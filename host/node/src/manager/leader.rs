//! The leader's loop. It checks which nodes are alive, plans changes, and proposes them.
//!
//! Every manager runs the loop, but it works only while the manager is the leader. A wake-up means
//! "look again", not "this changed", so start-up and steady state share one path.
//! A `Planner` decides what should change. The loop calls it on a blocking thread and
//! proposes the result, one command of limited size at a time.
//!
//! ```text
//! tokio::spawn(Leader::new(options).run(shutdown));
//! ```
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::command::{Applied, Change, Command};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::plan::{Plan, Planner};
use minicloud_core::state::{ClusterState, NodeStatus, Role};
use minicloud_core::version::ClusterVersion;
use minicloud_node_base::backoff::Backoff;
use minicloud_node_base::env::{Clock, Random};
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_node_consensus::replicated::ReplicatedState;
use minicloud_node_transport::frame;
use minicloud_node_transport::peers::Peers;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug, error, info, info_span, warn};

use crate::limits::{
    CHANGE_BYTES_MAX, PLAN_BYTES_MAX, PLAN_RETRY_DELAY_FIRST, PLAN_RETRY_DELAY_MAX, PLAN_WAIT_MIN,
    PLANS_IN_A_ROW_MAX,
};
use crate::manager::compilations::Compilations;
use crate::manager::liveness::LivenessHandle;
use crate::manager::pacing::{interval_of_full_plans, pause_between_rounds};
use crate::task_log;

pub struct LeaderOptions {
    pub replicated: Arc<dyn ReplicatedState>,
    /// The handle that the dispatcher also uses.
    pub liveness: LivenessHandle,
    pub clock: Arc<dyn Clock>,
    pub random: Arc<dyn Random>,
}

/// Plans for the cluster while this manager is the leader. Consumed by [`Leader::run`].
pub struct Leader {
    options: LeaderOptions,
    /// Without them, a move does not wait for the compiler of the new node.
    peers: Option<Peers>,
}

/// The result of one round of the loop.
enum Round {
    /// A command was applied. The next round starts at once.
    Changed,
    /// There is nothing to do until this time, unless something changes.
    Idle(Instant),
    /// Nothing was applied. The next round starts after a delay, which grows with each failure.
    Stuck,
}

/// What the loop knows about its earlier plans.
#[derive(Default)]
struct Planning {
    /// The planner, and when a new one replaces it. The first plan of a planner visits every row,
    /// which is a safeguard against a change that it has missed.
    planner: Option<(Planner, Instant)>,
    /// The state whose plan was empty, and the time until which that holds.
    settled: Option<(Index, Instant)>,
    compilations: Compilations,
    /// Why an old cluster gets no plan, as the log last said.
    held_back: Option<String>,
}

impl Leader {
    pub fn new(options: LeaderOptions) -> Leader {
        Leader {
            options,
            peers: None,
        }
    }

    pub(crate) fn with_peers(self, peers: Peers) -> Leader {
        Leader {
            peers: Some(peers),
            ..self
        }
    }

    /// Works whenever this node is the leader. Returns when `shutdown` is cancelled.
    pub async fn run(self, shutdown: CancellationToken) {
        let _ = shutdown.run_until_cancelled(self.lead_when_elected()).await;
    }

    async fn lead_when_elected(&self) {
        let mut leadership = self.options.replicated.leadership();
        let mut previous_leader = None;
        loop {
            let now = *leadership.borrow_and_update();
            if !now.leading {
                previous_leader = now.leader.or(previous_leader);
                match leadership.changed().await {
                    Ok(()) => continue,
                    Err(_) => return,
                }
            }

            info!(term = now.term, "leading");
            self.options.liveness.begin(now.term);
            let state = self.options.replicated.state();
            if is_recovering(&state) {
                let nodes = state.nodes.keys().copied();
                self.options.liveness.expect_after_recovery(nodes);
            }
            drop(state);

            // The previous leader is probably the node that failed. Its tasks must be replaced
            // soon.
            if let Some(node) = previous_leader.take() {
                self.options.liveness.suspect(node);
            }

            let over = leadership.wait_for(|later| !later.leading || later.term != now.term);
            tokio::select! {
                over = over => if over.is_err() { return },
                () = self.lead() => return,
            }
            self.options.liveness.end(now.term);
            info!(term = now.term, "no longer leading");
        }
    }

    /// Returns when the replicated state is closed. The loss of leadership drops this future.
    async fn lead(&self) {
        let mut changes = self.options.replicated.changes();
        let mut backoff = Backoff::new(PLAN_RETRY_DELAY_FIRST, PLAN_RETRY_DELAY_MAX);
        let (mut in_a_row, mut planning) = (0, Planning::default());
        loop {
            let started = Instant::now();
            changes.borrow_and_update();

            let round = self.round(&mut changes, &mut planning).await;

            in_a_row = if matches!(round, Round::Changed) {
                in_a_row + 1
            } else {
                0
            };

            match round {
                // Without this pause, an endless series of plans would keep a core busy.
                Round::Changed if in_a_row % PLANS_IN_A_ROW_MAX == 0 => {
                    warn!(in_a_row, "every plan leads to another one; pausing");
                    sleep(PLAN_RETRY_DELAY_FIRST).await;
                }
                Round::Changed => backoff.reset(),
                Round::Idle(next_check_at) => {
                    backoff.reset();
                    pause_between_rounds(started).await;
                    if self.wait(&mut changes, next_check_at).await.is_err() {
                        return;
                    }
                }
                Round::Stuck => sleep(backoff.next_delay()).await,
            }
        }
    }

    /// Waits until there may be a reason for another plan.
    async fn wait(
        &self,
        changes: &mut watch::Receiver<Index>,
        next_check_at: Instant,
    ) -> Result<(), watch::error::RecvError> {
        tokio::select! {
            changed = changes.changed() => changed,
            () = self.options.liveness.changed() => Ok(()),
            () = sleep_until(next_check_at) => Ok(()),
        }
    }

    /// Runs one round. It updates the statuses of the nodes first, because the plan depends on
    /// them.
    async fn round(&self, changes: &mut watch::Receiver<Index>, planning: &mut Planning) -> Round {
        let state = self.options.replicated.state();
        if state.cluster.is_none() {
            return Round::Idle(Instant::now() + PLAN_RETRY_DELAY_MAX);
        }

        let nodes = state.nodes.values().map(|node| (node.id, node.status));
        let assessment = self.options.liveness.assess(nodes);
        if !assessment.changes.is_empty() {
            return self
                .propose_statuses(&state, assessment.changes, changes)
                .await;
        }

        let known = state.version_supported_by(&self.options.replicated.members());
        // During an upgrade, the nodes must be able to return to their old program.
        if known > state.cluster_version() && state.running_upgrade().is_none() {
            return self.raise_cluster_version(known, changes).await;
        }

        if state.awaits_upgrade() {
            let reason = state.upgrade_advice();
            if planning.held_back.replace(reason.clone()).as_ref() != Some(&reason) {
                warn!(reason, "the cluster starts no tasks yet");
            }
            return Round::Idle(assessment.next_check_at);
        }

        let index = state.index;
        if let Some((_, until)) = planning
            .settled
            .filter(|(own, until)| *own == index && Instant::now() < *until)
        {
            return Round::Idle(until.min(assessment.next_check_at));
        }

        let planner = planning.planner.take();
        let (mut planner, latest) = planner
            .filter(|(_, until)| Instant::now() < *until)
            .unwrap_or_else(|| {
                let until = Instant::now() + interval_of_full_plans(&state);
                (Planner::default(), until)
            });
        if self.peers.is_some() {
            planner.await_compilations(planning.compilations.ended());
        }

        let span = info_span!("plan", %index);
        let Some((planner, plan)) = self.plan(planner, state).instrument(span.clone()).await else {
            return Round::Stuck;
        };
        if let Some(peers) = &self.peers {
            let needed = planner.needed_compilations();
            planning.compilations.set(peers, needed);
        }
        planning.planner = Some((planner, latest));
        if !plan.changes.is_empty() {
            return self
                .propose_plan(plan.changes, changes)
                .instrument(span)
                .await;
        }

        let until = self.wake_at(&plan).map_or(latest, |at| at.min(latest));
        planning.settled = Some((index, until));
        Round::Idle(until.min(assessment.next_check_at))
    }

    async fn propose_statuses(
        &self,
        state: &ClusterState,
        nodes: BTreeMap<NodeId, NodeStatus>,
        changes: &mut watch::Receiver<Index>,
    ) -> Round {
        for (id, status) in &nodes {
            let hostname = state.nodes.get(id).map_or("", |node| &node.hostname);
            info!(node = %id, hostname, ?status, "the status of a node changed");
        }

        let proposed = self
            .options
            .replicated
            .propose(Command::SetNodeStatus { nodes })
            .await;
        self.settle(proposed, 1, changes).await
    }

    async fn raise_cluster_version(
        &self,
        version: ClusterVersion,
        changes: &mut watch::Receiver<Index>,
    ) -> Round {
        info!(%version, "all managers support this version; raising the version of the cluster");
        let command = Command::RaiseClusterVersion { version };
        let proposed = self.options.replicated.propose(command).await;
        self.settle(proposed, 1, changes).await
    }

    async fn propose_plan(&self, plan: Vec<Change>, changes: &mut watch::Receiver<Index>) -> Round {
        let plan = first_that_fit(plan, PLAN_BYTES_MAX, CHANGE_BYTES_MAX);
        let count = plan.len();
        if count == 0 {
            return Round::Stuck;
        }

        debug!(changes = count, "proposing a plan");
        plan.iter().for_each(task_log::planned);
        let proposed = self
            .options
            .replicated
            .propose(Command::ApplyPlan { changes: plan })
            .await;
        self.settle(proposed, count, changes).await
    }

    /// Returns the result of a round that has proposed a command with this number of changes. Waits
    /// until the local state contains them. Otherwise the next plan would propose them again.
    async fn settle(
        &self,
        proposed: Result<Applied, ProposeError>,
        count: usize,
        changes: &mut watch::Receiver<Index>,
    ) -> Round {
        let applied = match proposed {
            Ok(applied) => applied,
            Err(error) => {
                warn!(%error, "a command of the leader was not applied");
                return Round::Stuck;
            }
        };

        if changes
            .wait_for(|index| *index >= applied.index)
            .await
            .is_err()
        {
            return Round::Stuck;
        }

        let skipped = applied.skipped as usize;
        if skipped > 0 {
            info!(
                skipped,
                changes = count,
                "the preconditions of some changes no longer held; planning again"
            );
        }
        if skipped >= count {
            Round::Stuck
        } else {
            Round::Changed
        }
    }

    /// Plans on a blocking thread, so that nothing else has to wait. Returns `None` if the planner
    /// panics, which is a bug. The tasks then continue to run, and the leader plans again after a
    /// delay.
    async fn plan(&self, mut planner: Planner, state: ClusterState) -> Option<(Planner, Plan)> {
        let now = self.options.clock.now();
        let clock = self.options.liveness.leader_clock(now);
        let random = Arc::clone(&self.options.random);
        let planned = minicloud_node_base::env::spawn_blocking(move || {
            let plan = planner.plan(&state, clock, &mut || random.next_u64());
            (planner, plan)
        })
        .await;
        match planned {
            Ok(planned) => Some(planned),
            Err(error) => {
                error!(%error, "the planner panicked");
                None
            }
        }
    }

    /// Returns the time at which the plan asks for another one.
    fn wake_at(&self, plan: &Plan) -> Option<Instant> {
        let wait: Duration = plan.wake_at?.since(self.options.clock.now());
        Some(Instant::now() + wait.max(PLAN_WAIT_MIN))
    }
}

/// Returns the first changes of a plan, as many as fit into one command. The next plan contains the
/// rest.
///
/// Skips a change that is too large for any command, so that it does not block the others.
fn first_that_fit(plan: Vec<Change>, bytes_max: usize, change_bytes_max: usize) -> Vec<Change> {
    let mut first = Vec::new();
    let mut total = 0;
    for change in plan {
        let bytes = frame::encoded_bytes(&change).unwrap_or(usize::MAX);
        if bytes > change_bytes_max {
            warn!(
                bytes,
                change_bytes_max, "skipped a change that is too large for the log"
            );
            continue;
        }

        total += bytes;
        if total > bytes_max && !first.is_empty() {
            break;
        }
        first.push(change);
    }
    first
}

/// Whether the cluster was recovered or restored, and has no second manager yet.
fn is_recovering(state: &ClusterState) -> bool {
    let is_recovered = state.cluster.as_ref().is_some_and(|row| row.epoch > 0);
    let nodes = state.nodes.values();
    is_recovered && nodes.filter(|node| node.role == Role::Manager).count() == 1
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::TaskId;

    use super::*;

    #[test]
    fn a_plan_is_cut_to_the_size_of_a_command() {
        let waiting = |bytes: usize| Change::SetWaiting {
            task: TaskId(1),
            reason: "x".repeat(bytes),
        };
        let cut = |sizes: &[usize]| {
            let plan = sizes.iter().map(|bytes| waiting(*bytes)).collect();
            first_that_fit(plan, 1_000, 8_000).len()
        };

        assert_eq!(cut(&[]), 0);
        assert_eq!(cut(&[100, 100, 100]), 3);
        assert_eq!(cut(&[400, 400, 400]), 2);
        assert_eq!(cut(&[5_000, 1]), 1);
        assert_eq!(cut(&[9_000, 100, 100]), 2, "the first one is skipped");
    }
}
