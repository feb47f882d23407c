//! `minicloud profile`: samples the tasks of a service on their nodes, and adds up the stacks.
use std::io;
use std::time::Duration;

use axum::Json;
use axum::extract::Path;
use futures::future::join_all;
use minicloud_client::types::{Profile, ProfileQuery};
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::state::Object;
use minicloud_node_monitor::limits::{
    PROFILE_DURATION_DEFAULT, PROFILE_DURATION_MAX, PROFILE_TASKS_MAX,
};
use minicloud_node_transport::frame;
use tokio::time::timeout;

use super::super::error::ApiError;
use super::super::extract::Params;
use super::super::service::usage::by_node;
use super::super::task::node_name;
use super::super::{Context, State};
use crate::manager::monitor::Question;
use crate::worker::monitor::TaskStacks;

/// The time that a node has to send its stacks.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

#[utoipa::path(
    get,
    path = "/v1/services/{service}/profile",
    security(("user" = ["deployer"])),
    tag = "monitoring",
    summary = "Sample the call stacks of the running tasks of a service",
    params(("service" = String, Path, description = "Name or id"), ProfileQuery),
    responses((status = 200, body = Profile), ApiError)
)]
pub(crate) async fn profile(
    api: State,
    Path(name): Path<String>,
    Params(query): Params<ProfileQuery>,
) -> Result<Json<Profile>, ApiError> {
    let duration = query
        .duration_ms
        .map_or(PROFILE_DURATION_DEFAULT, Duration::from_millis);
    if duration.is_zero() || duration > PROFILE_DURATION_MAX {
        let seconds = PROFILE_DURATION_MAX.as_secs();
        return Err(ApiError::invalid(format!(
            "invalid duration of a profile: use more than 0 and at most {seconds} seconds"
        )));
    }

    let state = api.read().await?;
    let service = state.find_service(&name)?;
    let name = &service.spec.name;
    api.check_owns(&state, Object::service(service))?;

    let running = Vec::from_iter(
        state
            .tasks_of_service(service.id)
            .filter(|task| state.serves(task)),
    );
    if running.is_empty() {
        return Err(ApiError::conflict(format!(
            "service {name} has no running task; see 'minicloud why {name}'"
        )));
    }

    let mut profile = Profile::default();
    if running.len() > PROFILE_TASKS_MAX {
        profile.warnings.push(format!(
            "only {PROFILE_TASKS_MAX} of the {} tasks are sampled",
            running.len()
        ));
    }
    let nodes = Vec::from_iter(by_node(
        running.iter().take(PROFILE_TASKS_MAX).map(|task| &***task),
    ));
    let answers = join_all(
        nodes
            .iter()
            .map(|(node, tasks)| sample(&api, *node, tasks.clone(), duration)),
    )
    .await;
    for ((node, _), answer) in nodes.iter().zip(answers) {
        match answer {
            Ok(answer) => add(&mut profile, answer),
            Err(error) => {
                let node = node_name(&state, Some(*node)).unwrap_or_default();
                profile
                    .warnings
                    .push(format!("the tasks on node {node} are missing: {error}"));
            }
        }
    }
    Ok(Json(profile))
}

async fn sample(
    api: &Context,
    node: NodeId,
    tasks: Vec<TaskId>,
    duration: Duration,
) -> io::Result<TaskStacks> {
    let question = Question::Profile { tasks, duration };
    let mut stream = api.monitoring.monitor.asker.ask(node, &question).await?;
    let answer: Result<_, String> =
        timeout(duration + ANSWER_TIMEOUT, frame::expect(&mut stream)).await??;
    answer.map_err(io::Error::other)
}

fn add(profile: &mut Profile, answer: TaskStacks) {
    profile.tasks = profile.tasks.saturating_add(answer.tasks);
    for (stack, samples) in answer.stacks {
        let total = profile.stacks.entry(stack).or_default();
        *total = total.saturating_add(samples);
    }
}
