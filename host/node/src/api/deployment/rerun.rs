//! Protects the data of a stack when an update or a rollback of one service runs a job again.
//!
//! The job gets the snapshots that `deploy` would take for a new version of it.
use std::sync::Arc;

use minicloud_core::command::Command;
use minicloud_core::deployment::{Deployment, STACK_LABEL, Step};
use minicloud_core::spec::{RestartCondition, ServiceSpec};
use minicloud_core::state::{ClusterState, Service};

use super::super::Context;
use super::super::change::Decision;
use super::super::error::ApiError;
use super::{chores, databases};

const SNAPSHOT_NAME: &str = "before-update";

/// Whether the service is a job without a schedule, or one for whose end its stack waits.
pub(in crate::api) fn runs_once(state: &ClusterState, service: &Service) -> bool {
    let spec = &service.spec;
    if spec.mode.is_job() {
        return spec.automation.schedule.is_none();
    }
    if spec.task.restart.condition == RestartCondition::Any {
        return false;
    }

    let stack = spec.labels.get(STACK_LABEL);
    let history = stack
        .map(|stack| state.history_of(stack))
        .unwrap_or_default();
    let mut steps = history.iter().rev().flat_map(|row| &row.steps);
    steps
        .find(|step| step.name == spec.name)
        .is_some_and(Step::ends)
}

/// Returns the volumes that get a snapshot before a changed version of the job runs.
pub(in crate::api) fn volumes(
    api: &Context,
    state: &ClusterState,
    job: &ServiceSpec,
) -> Vec<String> {
    let snapshots = plan(api, state, job).map(|row| row.snapshots);
    Vec::from_iter(snapshots.into_iter().flatten().map(|it| it.volume))
}

/// Takes the snapshots if the command of `decide` is valid, and runs the job `name` again. Returns a warning for each.
pub(in crate::api) async fn protect<T, F: Future<Output = Decision<T>>>(
    api: &Arc<Context>,
    name: &str,
    decide: impl Fn(ClusterState) -> F,
) -> Result<Vec<String>, ApiError> {
    // Other services need no round of the managers here.
    let known = api.cluster()?.state();
    if known
        .find_service(name)
        .is_ok_and(|service| !runs_once(&known, service))
    {
        return Ok(Vec::new());
    }

    let state = api.read().await?;
    let (command, _) = decide(state.clone()).await?;
    let service = state.find_service(name)?;
    let job = match &command {
        Command::UpdateService { spec, .. } if replaces_tasks(&service.spec, spec) => Some(&**spec),
        Command::RollbackService { .. } => service.previous_spec.as_deref(),
        _ => None,
    };
    let job = job.filter(|job| job.automation.schedule.is_none() && runs_once(&state, service));
    let Some(row) = job.and_then(|job| plan(api, &state, job)) else {
        return Ok(Vec::new());
    };

    // A new snapshot displaces an old one, so a request that is refused must take none.
    api.check(|grants| grants.check(&state, &command))?;
    state.rehearse(&[command])?;

    let mut warnings = Vec::new();
    for snapshot in &row.snapshots {
        let taken = chores::take(api, &row, &snapshot.volume, SNAPSHOT_NAME).await;
        let taken = taken.map_err(|error| {
            error.about("the job is unchanged, because its snapshot has failed")
        })?;
        warnings.push(format!(
            "{} runs again; the snapshot {taken} has the data from before",
            service.spec.name
        ));
    }
    Ok(warnings)
}

fn replaces_tasks(old: &ServiceSpec, new: &ServiceSpec) -> bool {
    old.task != new.task
        || old.networks != new.networks
        || (new.needs_ingress() && !old.needs_ingress())
}

/// Returns a deployment of the job alone, with its snapshots. The data of a preview is only a copy, and gets none.
fn plan(api: &Context, state: &ClusterState, job: &ServiceSpec) -> Option<Deployment> {
    let stack = job.labels.get(STACK_LABEL)?;
    if state.preview_named(stack).is_some() {
        return None;
    }

    // Even a version that has run before meets other data now, so it must count as a new one.
    let mut job = job.clone();
    job.task.force_update = u64::MAX;
    let step = Step {
        name: job.name.clone(),
        spec: Some(Arc::new(job)),
        is_awaited: true,
        ..Step::default()
    };
    let mut row = Deployment {
        stack: stack.clone(),
        number: state.history_of(stack).last().map_or(0, |row| row.number),
        steps: vec![step],
        ..Deployment::default()
    };
    row.snapshots = databases::snapshots(api, state, &row, &mut Vec::new());
    Some(row)
}
