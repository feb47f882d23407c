//! The leader's part of a deployment: it watches the current group, and proposes to advance or to fail.
//!
//! It keeps nothing that the next leader needs. That one only gives each service its full timeout again.
pub(crate) mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::deployment::{
    Deployment, DeploymentCommand, DeploymentFailure, DeploymentState,
};
use minicloud_core::id::{DeploymentId, TaskId};
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::Cluster;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tracing::{Instrument, debug, info_span};

use crate::limits::{
    DEPLOYMENT_CHECK_INTERVAL, DEPLOYMENT_LOG_TIMEOUT, DEPLOYMENT_PAUSE_USUAL,
    PROGRESS_INTERVAL_MIN, SNAPSHOT_RETRY_DELAY,
};
use crate::manager::pacing::pause_between_reports;
use verdict::{Verdict, Watch, error_of, is_unhealthy, patience};

/// What a deployment needs from other nodes. The simulation has neither files nor logs, and replaces this.
#[async_trait]
pub trait DeploymentChores: Send + Sync {
    /// Takes a snapshot of a volume, and returns its name.
    async fn snapshot(&self, deployment: &Deployment, volume: &str) -> Result<String, String>;

    async fn last_lines(&self, task: TaskId) -> Vec<String>;
}

/// Carries out the deployments whenever this manager is the leader. Returns when it is no manager any more.
pub async fn drive_deployments(cluster: Cluster, chores: Arc<dyn DeploymentChores>) {
    let mut leadership = cluster.leadership();
    while leadership.wait_for(|now| now.leading).await.is_ok() {
        tokio::select! {
            biased;
            _ = async { leadership.wait_for(|now| !now.leading).await.is_ok() } => {}
            () = lead(&cluster, &chores) => return,
        }
    }
}

async fn lead(cluster: &Cluster, chores: &Arc<dyn DeploymentChores>) {
    let mut changes = cluster.changes();
    let (mut known, mut drivers) = (BTreeSet::new(), JoinSet::new());
    loop {
        changes.borrow_and_update();
        let state = cluster.state();
        while let Some(Ok(ended)) = drivers.try_join_next() {
            known.remove(&ended);
        }

        for row in state.deployments().filter(|row| !row.state.has_ended()) {
            if known.insert(row.id) {
                let span = info_span!("deployment", stack = row.stack, number = row.number);
                drivers.spawn(drive(cluster.clone(), chores.clone(), row.id).instrument(span));
            }
        }
        drop(state);

        sleep(PROGRESS_INTERVAL_MIN).await;
        if changes.changed().await.is_err() {
            return;
        }
    }
}

async fn drive(
    cluster: Cluster,
    chores: Arc<dyn DeploymentChores>,
    id: DeploymentId,
) -> DeploymentId {
    let mut changes = cluster.changes();
    loop {
        let row = cluster.state().deployment(id).cloned();
        let Some(row) = row.filter(|row| !row.state.has_ended()) else {
            return id;
        };

        let working = async {
            let command = match row.awaited_snapshot() {
                Some(volume) => take_snapshot(&*chores, &row, volume).await,
                None => watch_group(&cluster, &*chores, &row).await,
            };
            while let Err(error) = cluster.propose(command.clone().into()).await {
                debug!(%error, "cannot record the progress");
                sleep(DEPLOYMENT_CHECK_INTERVAL).await;
            }
            std::future::pending::<()>().await;
        };
        let has_moved = |_: &_| {
            cluster
                .state()
                .deployment(id)
                .is_none_or(|now| now.revision != row.revision)
        };
        tokio::select! {
            biased;
            is_open = async { changes.wait_for(has_moved).await.is_ok() } => if !is_open { return id },
            () = working => {}
        }
    }
}

/// Tries again for a while, because the volume may be moving to another node.
async fn take_snapshot(
    chores: &dyn DeploymentChores,
    row: &Deployment,
    volume: &str,
) -> DeploymentCommand {
    let (id, revision, started) = (row.id, row.revision, Instant::now());
    loop {
        match chores.snapshot(row, volume).await {
            Ok(name) => return DeploymentCommand::Snapshot { id, revision, name },
            Err(_) if started.elapsed() < patience(row) / 4 => sleep(SNAPSHOT_RETRY_DELAY).await,
            Err(error) => {
                let cause = format!(
                    "no job has run, because {volume} has no snapshot: {error}; to run them without one, add --no-snapshot"
                );
                let failure = DeploymentFailure::of(cause);
                return DeploymentCommand::Fail {
                    id,
                    revision,
                    failure,
                };
            }
        }
    }
}

async fn watch_group(
    cluster: &Cluster,
    chores: &dyn DeploymentChores,
    row: &Deployment,
) -> DeploymentCommand {
    let causes = wait_for_group(cluster, row).await;
    let (id, revision) = (row.id, row.revision);
    if causes.is_empty() || row.state == DeploymentState::TakingBack {
        return DeploymentCommand::Advance {
            id,
            revision,
            leftovers: causes,
        };
    }

    let mut failure = DeploymentFailure {
        causes,
        ..DeploymentFailure::default()
    };
    if let Some((task, name, error)) = first_failed_task(&cluster.state(), row) {
        let lines = timeout(DEPLOYMENT_LOG_TIMEOUT, chores.last_lines(task)).await;
        (failure.task, failure.log) = (Some((name, error)), lines.unwrap_or_default());
    }
    DeploymentCommand::Fail {
        id,
        revision,
        failure,
    }
}

/// Returns why services of the group have not arrived.
async fn wait_for_group(cluster: &Cluster, row: &Deployment) -> Vec<String> {
    let mut changes = cluster.changes();
    let state = cluster.state();
    let mut watches = Vec::from_iter(
        row.current_steps()
            .filter_map(|step| Watch::new(&state, row, step)),
    );
    drop(state);

    let ends_at_first = row.kind.is_taken_back() && row.state == DeploymentState::Running;
    let mut causes = BTreeMap::new();
    loop {
        let started = Instant::now();
        changes.borrow_and_update();
        let state = cluster.state();
        watches.retain_mut(|watch| match watch.judge(&state) {
            Verdict::Waiting => true,
            Verdict::Arrived => false,
            Verdict::Failed(cause) => causes.insert(watch.name(), cause).is_some(),
        });
        drop(state);
        if watches.is_empty() || (ends_at_first && !causes.is_empty()) {
            return causes.into_values().collect();
        }

        pause_between_reports(started, PROGRESS_INTERVAL_MIN).await;
        let _ = timeout(DEPLOYMENT_CHECK_INTERVAL, changes.changed()).await;

        // A process that was suspended has an old state, in which no service has made progress.
        if started.elapsed() > DEPLOYMENT_PAUSE_USUAL {
            while cluster.read().await.is_err() {
                sleep(DEPLOYMENT_CHECK_INTERVAL).await;
            }
        }
    }
}

/// Returns the id, the name and the error.
fn first_failed_task(state: &ClusterState, row: &Deployment) -> Option<(TaskId, String, String)> {
    let steps = row.steps.iter().filter(|step| step.action.is_some());
    let tasks = steps.flat_map(|step| {
        state
            .tasks_of_service(step.service)
            .filter(|task| task.created > step.applied)
    });
    let failed = tasks.filter(|task| task.has_failed() || is_unhealthy(task));

    let task = failed.min_by_key(|task| task.version)?;
    Some((task.id, state.task_name(task), error_of(task)))
}
