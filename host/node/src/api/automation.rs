//! Starts and pauses the runs of jobs, and begins to rebalance.
use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{Changed, PlannedMove, Rebalance, RunStarted};
use minicloud_core::automation::AutomationCommand;
use minicloud_core::command::Command;
use minicloud_core::id::ServiceId;
use minicloud_core::plan::{Move, moves};
use minicloud_core::state::ClusterState;

use super::error::ApiError;
use super::extract::Body;
use super::task::node_name;
use super::{Context, State};
use crate::manager::monitor::calculate;

#[utoipa::path(
    post,
    path = "/v1/services/{service}/run",
    security(("user" = ["deployer"])),
    operation_id = "run_job",
    tag = "services",
    summary = "Start a run of a job now",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = RunStarted), ApiError)
)]
pub(super) async fn run(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<RunStarted>, ApiError> {
    let state = api.read().await?;
    let service = find(&state, &name)?;
    let index = api
        .change(Command::Automate(AutomationCommand::Run { service }))
        .await?
        .index;

    // The run may have started since the command.
    let state = api.cluster()?.state();
    let scheduled = state
        .services
        .get(&service)
        .filter(|row| row.spec.automation.schedule.is_some());
    let number = scheduled.map(|row| {
        let started = row
            .runs
            .history
            .iter()
            .find(|run| run.template_version > index);
        started.map_or(row.runs.next_number(), |run| run.number)
    });
    Ok(Json(RunStarted { number }))
}

#[utoipa::path(
    post,
    path = "/v1/services/{service}/pause",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Pause the schedule of a job; a run that has started continues",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn pause(api: State, Path(name): Path<String>) -> Result<Json<Changed>, ApiError> {
    let service = find(&api.read().await?, &name)?;
    change(
        &api,
        AutomationCommand::Pause {
            service,
            is_paused: true,
        },
    )
    .await
}

#[utoipa::path(
    post,
    path = "/v1/services/{service}/resume",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Resume the schedule of a job at its next due time",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn resume(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    let service = find(&api.read().await?, &name)?;
    change(
        &api,
        AutomationCommand::Pause {
            service,
            is_paused: false,
        },
    )
    .await
}

#[utoipa::path(
    post,
    path = "/v1/rebalance",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Begin to move the fewest tasks that even out the load of the nodes",
    request_body = Rebalance,
    responses((status = 200, body = Vec<PlannedMove>), ApiError)
)]
pub(super) async fn rebalance(
    api: State,
    Body(request): Body<Rebalance>,
) -> Result<Json<Vec<PlannedMove>>, ApiError> {
    let (state, now) = (api.read().await?, api.clock.now());
    if state.running_upgrade().is_some() {
        return Err(ApiError::conflict(
            "an upgrade is in progress; rebalance after its end",
        ));
    }

    let (chosen, described): (Vec<_>, Vec<_>) = calculate(move || {
        let chosen = moves(&state, now).into_iter();
        chosen
            .map(|planned| ((planned.task, planned.to), describe(&state, planned)))
            .unzip()
    })
    .await;
    if !request.dry_run && !chosen.is_empty() {
        api.change(Command::Automate(AutomationCommand::Move(chosen)))
            .await?;
    }
    Ok(Json(described))
}

fn describe(state: &ClusterState, Move { task, from, to, .. }: Move) -> PlannedMove {
    let row = state.tasks.get(&task);
    PlannedMove {
        id: task,
        task: row.map(|row| state.task_name(row)).unwrap_or_default(),
        from: node_name(state, Some(from)).unwrap_or_default(),
        to: node_name(state, Some(to)).unwrap_or_default(),
        volumes: row
            .iter()
            .flat_map(|row| state.template(row).volumes())
            .cloned()
            .collect(),
    }
}

fn find(state: &ClusterState, name: &str) -> Result<ServiceId, ApiError> {
    Ok(state.find_service(name)?.id)
}

pub(super) async fn change(
    api: &Context,
    command: AutomationCommand,
) -> Result<Json<Changed>, ApiError> {
    let index = api.change(Command::Automate(command)).await?.index;
    Ok(Json(Changed {
        index,
        warnings: Vec::new(),
    }))
}
