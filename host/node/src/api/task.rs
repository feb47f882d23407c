//! Tasks: what the cluster state contains about them, and published ports that their nodes could
//! not open.
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::TaskSummary;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::state::{ClusterState, NodeStatus, Task};
use minicloud_core::view::host_ports;
use minicloud_node_network::ingress::UnboundPort;

use super::error::ApiError;
use super::{Context, State, node, service};
use crate::api::usage::{Query, QueryAnswer};
pub(super) use crate::manager::progress::task::{node_name, slot_number, suspicion};

#[utoipa::path(
    get,
    path = "/v1/tasks",
    security(("user" = ["viewer"])),
    tag = "tasks",
    summary = "List the tasks",
    responses((status = 200, body = Vec<TaskSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<TaskSummary>>, ApiError> {
    let state = api.read().await?;
    let tasks = state.tasks.values().cloned().collect();
    Ok(Json(summaries(&api, &state, tasks).await))
}

#[utoipa::path(
    get,
    path = "/v1/tasks/{task}",
    security(("user" = ["viewer"])),
    tag = "tasks",
    summary = "Show a task",
    params(("task" = String, Path, description = "Id, or `service.slot`")),
    responses((status = 200, body = TaskSummary), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<TaskSummary>, ApiError> {
    let state = api.read().await?;
    let task = state.find_task(&name)?;
    let unbound = unbound_ports(&api, &state, std::slice::from_ref(task)).await;
    let mut summary = summary(&state, task, &unbound);
    mark_sleeping(&api, &state, std::slice::from_mut(&mut summary)).await;
    Ok(Json(summary))
}

#[utoipa::path(
    get,
    path = "/v1/services/{service}/tasks",
    security(("user" = ["viewer"])),
    tag = "tasks",
    summary = "List the tasks of a service, including past ones",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 200, body = Vec<TaskSummary>), ApiError)
)]
pub(super) async fn of_service(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Vec<TaskSummary>>, ApiError> {
    let state = api.read().await?;
    let service = service::find_any(&state, &name)?;
    let tasks = state.tasks_of_service(service.id).cloned().collect();
    Ok(Json(summaries(&api, &state, tasks).await))
}

#[utoipa::path(
    get,
    path = "/v1/nodes/{node}/tasks",
    security(("user" = ["viewer"])),
    tag = "tasks",
    summary = "List the tasks of a node",
    params(("node" = String, Path, description = "Id, hostname, or `self`")),
    responses((status = 200, body = Vec<TaskSummary>), ApiError)
)]
pub(super) async fn of_node(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Vec<TaskSummary>>, ApiError> {
    let state = api.read().await?;
    let node = node::find(&api, &state, &name)?;
    let tasks = state.tasks_of_node(node.id).cloned().collect();
    Ok(Json(summaries(&api, &state, tasks).await))
}

/// Sorts the tasks by service and slot. The newest task of a slot comes first.
async fn summaries(
    api: &Context,
    state: &ClusterState,
    mut tasks: Vec<Arc<Task>>,
) -> Vec<TaskSummary> {
    tasks.sort_by_cached_key(|task| {
        let service = state.services.get(&task.service);
        let service_name = service.map(|service| service.spec.name.clone());
        (service_name, task.slot, Reverse((task.created, task.id)))
    });

    let unbound = unbound_ports(api, state, &tasks).await;
    let mut summaries = Vec::from_iter(tasks.iter().map(|task| summary(state, task, &unbound)));
    mark_sleeping(api, state, &mut summaries).await;
    summaries
}

/// Asks the nodes, because sleep is not part of the state.
pub(super) async fn mark_sleeping(
    api: &Context,
    state: &ClusterState,
    summaries: &mut [TaskSummary],
) {
    let mut asked: BTreeMap<NodeId, Vec<TaskId>> = BTreeMap::new();
    for task in summaries
        .iter()
        .filter_map(|summary| state.tasks.get(&summary.id))
    {
        let can_sleep =
            state.template(task).settings.idle_timeout_ms.is_some() && state.serves(task);
        if let Some(node) = task.node.filter(|_| can_sleep) {
            asked.entry(node).or_default().push(task.id);
        }
    }

    let queries = asked
        .into_iter()
        .map(|(node, tasks)| (node, Query::Usage { tasks }));
    let answers = api.ask(queries.collect()).await;
    for summary in summaries {
        if let Some(QueryAnswer::Usage(usages)) =
            summary.node_id.and_then(|node| answers.get(&node))
        {
            summary.is_sleeping = usages
                .get(&summary.id)
                .is_some_and(|usage| usage.is_sleeping);
        }
    }
}

/// Returns the published ports that the nodes of the tasks could not open. Only nodes with a
/// running task of a service that publishes ports are asked.
async fn unbound_ports(
    api: &Context,
    state: &ClusterState,
    tasks: &[Arc<Task>],
) -> BTreeMap<NodeId, Vec<UnboundPort>> {
    let mut nodes = Vec::new();
    for task in tasks {
        let service = state.services.get(&task.service);
        let publishes_ports = service.is_some_and(|service| !service.ports.is_empty());
        if task.is_running() && publishes_ports {
            nodes.extend(task.node);
        }
    }
    ports_of(api, state, nodes.into_iter()).await
}

/// Asks the nodes for the published ports that they could not open. Nodes that are not ready are
/// not asked.
pub(super) async fn ports_of(
    api: &Context,
    state: &ClusterState,
    nodes: impl Iterator<Item = NodeId>,
) -> BTreeMap<NodeId, Vec<UnboundPort>> {
    let mut queries = BTreeMap::new();
    for id in nodes {
        let node = state.nodes.get(&id);
        if node.is_some_and(|node| node.status == NodeStatus::Ready) {
            queries.insert(id, Query::Ports);
        }
    }

    let mut ports_by_node = BTreeMap::new();
    for (node, answer) in api.ask(queries).await {
        if let QueryAnswer::Ports(ports) = answer {
            ports_by_node.insert(node, ports);
        }
    }
    ports_by_node
}

pub(super) fn summary(
    state: &ClusterState,
    task: &Task,
    unbound: &BTreeMap<NodeId, Vec<UnboundPort>>,
) -> TaskSummary {
    // The address on the ingress network is not shown.
    let ingress = state.ingress_network();
    let mut networks = BTreeMap::new();
    for (id, address) in &task.addresses {
        if let Some(network) = state.networks.get(id)
            && Some(*id) != ingress
        {
            networks.insert(network.spec.name.clone(), *address);
        }
    }

    let service = state.services.get(&task.service);
    let service_name = match service {
        Some(service) => service.spec.name.clone(),
        None => task.service.to_string(),
    };
    let ports = match service {
        Some(service) if task.is_running() => host_ports(service, task),
        _ => Vec::new(),
    };

    TaskSummary {
        id: task.id,
        name: state.task_name(task),
        slot: slot_number(task.slot),
        image: state.template(task).image.name.clone(),
        node: node_name(state, task.node),
        desired_state: task.desired,
        current_state: task.status.state,
        error: error_of(state, task, unbound),
        addresses: networks.values().copied().collect(),
        networks,
        node_id: task.node,
        ports,
        service: service_name,
        since_ms: task.status.at,
        exit_code: task.status.exit_code,
        health: task.status.health,
        backtrace: task.status.backtrace.clone(),
        is_sleeping: false,
        destination: node_name(state, task.destination),
    }
}

/// Returns the message of the task, followed by the ports that its node could not open.
fn error_of(
    state: &ClusterState,
    task: &Task,
    unbound: &BTreeMap<NodeId, Vec<UnboundPort>>,
) -> String {
    let message = &task.status.message;
    let mut problems = Vec::new();
    if !message.is_empty() {
        problems.push(message.clone());
    }
    problems.extend(suspicion(state, task));

    let ports = task.node.and_then(|node| unbound.get(&node));
    if let Some(ports) = ports
        && task.is_running()
    {
        for port in ports {
            let concerns_task =
                port.service == task.service && port.task.is_none_or(|id| id == task.id);
            let problem = format!(
                "port {} is not open on this node: {}",
                port.listen, port.error
            );
            if concerns_task && !message.contains(&problem) {
                problems.push(problem);
            }
        }
    }
    problems.join("; ")
}
