//! The current resource usage of nodes and their tasks.
//!
//! The response is based on the state of this manager, so it is available without a leader. A node
//! that does not answer within `QUERY_TIMEOUT` is listed without its usage.
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use minicloud_client::types::{NodeStats, NodeUsage, Stats, StatsQuery};
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::state::{ClusterState, Node, NodeStatus, Task};
use minicloud_core::task::TaskUsage;

use super::error::ApiError;
use super::extract::Params;
use super::service::find_any;
use super::service::usage::{by_node, line};
use super::task::node_name;
use super::{Context, State};
use crate::api::usage::{Query, QueryAnswer};

#[utoipa::path(
    get,
    path = "/v1/stats",
    security(("user" = ["viewer"])),
    tag = "cluster",
    summary = "Show the current resource usage of nodes and running tasks",
    params(StatsQuery),
    responses((status = 200, body = Stats), ApiError)
)]
pub(super) async fn stats(
    api: State,
    Params(query): Params<StatsQuery>,
) -> Result<Json<Stats>, ApiError> {
    let cluster = api.cluster()?;
    let state = cluster.state();
    let leader = cluster.leadership().borrow().leader;

    let names: Vec<&str> = query
        .of
        .split(',')
        .filter(|name| !name.is_empty())
        .collect();
    let mut tasks = running_tasks(&state, &names)?;
    tasks.sort_by_cached_key(|task| {
        let service = state.services.get(&task.service);
        let service_name = service.map(|service| service.spec.name.clone());
        (service_name, task.slot, task.id)
    });

    let mut tasks_by_node = by_node(tasks.iter().map(|task| &***task));
    if names.is_empty() {
        for node in state.nodes.keys() {
            tasks_by_node.entry(*node).or_default();
        }
    }
    let node_ids: Vec<NodeId> = tasks_by_node.keys().copied().collect();
    let usages = ask(&api, &state, tasks_by_node).await;

    let mut nodes = Vec::new();
    for id in node_ids {
        if let Some(node) = state.nodes.get(&id) {
            nodes.push(node_stats(&state, node, usages.nodes.get(&id)));
        }
    }
    let tasks = tasks
        .iter()
        .map(|task| line(&state, task, usages.tasks.get(&task.id)));
    Ok(Json(Stats {
        nodes,
        tasks: tasks.collect(),
        leader,
    }))
}

/// Returns the running tasks of the named services, and the named tasks if they run. If `names` is
/// empty, returns all running tasks.
fn running_tasks<'a>(
    state: &'a ClusterState,
    names: &[&str],
) -> Result<Vec<&'a Arc<Task>>, ApiError> {
    if names.is_empty() {
        let running = state.tasks.values().filter(|task| task.is_running());
        return Ok(running.collect());
    }

    // A task can be selected by its own name and by that of its service.
    let mut selected: BTreeMap<TaskId, &Arc<Task>> = BTreeMap::new();
    for name in names {
        match find_any(state, name) {
            Ok(service) => {
                for task in state.tasks_of_service(service.id) {
                    selected.insert(task.id, task);
                }
            }
            Err(no_such_service) => {
                let task = state.find_task(name).map_err(|_| no_such_service)?;
                selected.insert(task.id, task);
            }
        }
    }
    let running = selected.into_values().filter(|task| task.is_running());
    Ok(running.collect())
}

#[derive(Default)]
struct Usages {
    nodes: BTreeMap<NodeId, NodeUsage>,
    tasks: BTreeMap<TaskId, TaskUsage>,
}

/// Asks the nodes for their usage and that of the given tasks. Nodes that are down are not asked.
async fn ask(
    api: &Context,
    state: &ClusterState,
    tasks_by_node: BTreeMap<NodeId, Vec<TaskId>>,
) -> Usages {
    let mut queries = BTreeMap::new();
    for (id, tasks) in tasks_by_node {
        let node = state.nodes.get(&id);
        if node.is_some_and(|node| node.status != NodeStatus::Down) {
            queries.insert(id, Query::Stats { tasks });
        }
    }

    let mut usages = Usages::default();
    for (id, answer) in api.ask(queries).await {
        if let QueryAnswer::Stats { node, tasks } = answer {
            usages.nodes.insert(id, node);
            usages.tasks.extend(tasks);
        }
    }
    usages
}

fn node_stats(state: &ClusterState, node: &Node, usage: Option<&NodeUsage>) -> NodeStats {
    let running_tasks = state
        .tasks_of_node(node.id)
        .filter(|task| task.is_running());
    NodeStats {
        id: node.id,
        hostname: node_name(state, Some(node.id)).unwrap_or_default(),
        status: node.status,
        tasks_running: running_tasks.count(),
        memory_total_bytes: node.description.memory_bytes,
        cpu_millis: node.description.cpu_millis,
        usage: usage.copied(),
    }
}
