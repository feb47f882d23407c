//! The nodes of the cluster.
use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{Changed, ManagerStatus, NodeDetail, NodeSummary};
use minicloud_core::command::{Command, NodeChange};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, Node, NodeStatus, Role};
use minicloud_node_consensus::cluster::Cluster;
use tokio::time::timeout;

use super::cluster::{Force, status_of};
use super::error::ApiError;
use super::extract::{Body, Params};
use super::{Context, State};
use crate::limits::PROMOTION_WAIT;

#[utoipa::path(
    get,
    path = "/v1/nodes",
    security(("user" = ["viewer"])),
    tag = "nodes",
    summary = "List the nodes of the cluster",
    responses((status = 200, body = Vec<NodeSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<NodeSummary>>, ApiError> {
    let state = api.read().await?;
    let managers = managers(&api).await?;
    let nodes = state.nodes.values();
    Ok(Json(
        nodes.map(|node| summary(&api, node, &managers)).collect(),
    ))
}

#[utoipa::path(
    get,
    path = "/v1/nodes/{node}",
    security(("user" = ["viewer"])),
    tag = "nodes",
    summary = "Show a node",
    params(("node" = String, Path, description = "Id, hostname, or `self`")),
    responses((status = 200, body = NodeDetail), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<NodeDetail>, ApiError> {
    let state = api.read().await?;
    let node = find(&api, &state, &name)?;
    let managers = managers(&api).await?;
    let running_tasks = state
        .tasks_of_node(node.id)
        .filter(|task| task.is_running());
    Ok(Json(NodeDetail {
        summary: summary(&api, node, &managers),
        labels: node.labels.clone(),
        description: node.description.clone(),
        status_at_ms: node.status_at,
        created_at_ms: node.created_at,
        tasks_running: running_tasks.count(),
        version: node.version,
    }))
}

#[utoipa::path(
    patch,
    path = "/v1/nodes/{node}",
    security(("user" = ["administrator"])),
    tag = "nodes",
    summary = "Change the availability, role or labels of a node",
    params(("node" = String, Path, description = "Id, hostname, or `self`")),
    request_body = NodeChange,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn update(
    api: State,
    Path(name): Path<String>,
    Body(change): Body<NodeChange>,
) -> Result<Json<Changed>, ApiError> {
    match change.role {
        Some(Role::Worker) => change_to_worker(&api, &name, change).await,
        Some(Role::Manager) => change_to_manager(&api, &name, change).await,
        None => apply(&api, &name, change).await,
    }
}

#[utoipa::path(
    post,
    path = "/v1/nodes/{node}/promote",
    security(("user" = ["administrator"])),
    tag = "nodes",
    summary = "Make a worker a manager",
    params(("node" = String, Path, description = "Id, hostname, or `self`")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn promote(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    let change = NodeChange {
        role: Some(Role::Manager),
        ..NodeChange::default()
    };
    change_to_manager(&api, &name, change).await
}

#[utoipa::path(
    post,
    path = "/v1/nodes/{node}/demote",
    security(("user" = ["administrator"])),
    tag = "nodes",
    summary = "Make a manager a worker",
    params(("node" = String, Path, description = "Id, hostname, or `self`")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn demote(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    let change = NodeChange {
        role: Some(Role::Worker),
        ..NodeChange::default()
    };
    change_to_worker(&api, &name, change).await
}

#[utoipa::path(
    delete,
    path = "/v1/nodes/{node}",
    security(("user" = ["administrator"])),
    tag = "nodes",
    summary = "Remove a worker that is down",
    params(("node" = String, Path, description = "Id, hostname, or `self`"), Force),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Path(name): Path<String>,
    Params(Force { force }): Params<Force>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let row = find(&api, &state, &name)?;
    let node = row.id;
    // The rejection of the command would advise the hostname.
    if row.role == Role::Manager && state.find_node(&row.hostname).is_err() {
        return Err(ApiError::conflict(format!(
            "node {node} is a manager; demote it first with 'minicloud node demote {node}'"
        )));
    }

    // After this, the user may delete the data of the node. The cluster must then no longer need
    // its vote.
    api.cluster()?.read_settled_role(node).await?;
    let applied = api.change(Command::RemoveNode { node, force }).await?;
    Ok(changed(applied.index))
}

/// Finds a node by its id or hostname, or this node if `name` is `self`.
pub(super) fn find<'a>(
    api: &Context,
    state: &'a ClusterState,
    name: &str,
) -> Result<&'a Node, ApiError> {
    if name != "self" {
        return Ok(state.find_node(name)?);
    }
    match state.nodes.get(&api.own_id()) {
        Some(node) => Ok(node),
        None => Err(ApiError::not_found(
            "this node was removed from the cluster",
        )),
    }
}

async fn apply(api: &Context, name: &str, change: NodeChange) -> Result<Json<Changed>, ApiError> {
    api.commit_from(|state| {
        let node = find(api, state, name)?;

        let only_role = NodeChange {
            role: change.role,
            ..NodeChange::default()
        };
        if change.role == Some(node.role) && change == only_role {
            return Err(ApiError::conflict(format!(
                "node {} is already a {}",
                node.hostname, node.role
            )));
        }

        let (node, change) = (node.id, change.clone());
        Ok(Command::UpdateNode { node, change })
    })
    .await
}

async fn change_to_manager(
    api: &Context,
    name: &str,
    change: NodeChange,
) -> Result<Json<Changed>, ApiError> {
    let node = find(api, &api.read().await?, name)?.id;
    let mut changed = apply(api, name, change).await?;
    changed.0.warnings = wait_until_it_votes(api, node).await?;
    Ok(changed)
}

/// Applies the other changes first, and then demotes the node. If the node is the last manager,
/// nothing changes. If the remaining managers would have no quorum, the demotion is rejected, but
/// the other changes stay applied.
async fn change_to_worker(
    api: &Context,
    name: &str,
    change: NodeChange,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let cluster = api.cluster()?;
    let node = find(api, &state, name)?;
    if node.role == Role::Worker {
        return apply(api, name, change).await;
    }
    if cluster.voters() == [node.id] {
        return Err(ApiError::conflict(format!(
            "node {} is the last manager; promote another one with 'minicloud node promote NODE' first",
            node.hostname
        )));
    }

    let other_changes = NodeChange {
        role: None,
        ..change
    };
    if other_changes != NodeChange::default() {
        let command = Command::UpdateNode {
            node: node.id,
            change: other_changes,
        };
        api.change(command).await?;
    }

    // Afterwards, this node may no longer be a manager.
    api.record("node demote", &node.hostname).await;
    let index = tokio::select! {
        biased;
        demoted = cluster.demote(node.id) => demoted?,
        // If this node is demoted, it can stop being a manager before it gets the response.
        () = cluster.ended(), if node.id == api.own_id() => cluster.state().index,
    };
    Ok(changed(index))
}

/// Waits until a promoted node votes. If the node does not vote in time, returns a warning instead
/// of an error, because the node is already a manager.
///
/// The function waits even if the node has just joined, because its session is about to start. It
/// does not wait for a node that is down.
async fn wait_until_it_votes(api: &Context, node: NodeId) -> Result<Vec<String>, ApiError> {
    let cluster = api.cluster()?;
    let votes = async {
        tokio::select! {
            () = cluster.wait_voter(node) => true,
            () = wait_until_down(&cluster, node) => false,
        }
    };
    if timeout(PROMOTION_WAIT, votes).await.unwrap_or(false) {
        return Ok(Vec::new());
    }

    let state = cluster.state();
    let Some(node) = state.nodes.get(&node) else {
        return Ok(Vec::new());
    };
    Ok(vec![format!(
        "node {} ({}) is a manager, but does not vote yet; it will vote when it responds, see 'minicloud node ls'",
        node.hostname, node.id
    )])
}

/// Returns when the node is down or was removed.
async fn wait_until_down(cluster: &Cluster, node: NodeId) {
    let mut changes = cluster.changes();
    loop {
        changes.borrow_and_update();
        let is_down = cluster
            .state()
            .nodes
            .get(&node)
            .is_none_or(|node| node.status == NodeStatus::Down);
        // `changed` returns an error if the cluster state no longer exists.
        if is_down || changes.changed().await.is_err() {
            return;
        }
    }
}

fn changed(index: Index) -> Json<Changed> {
    Json(Changed {
        index,
        warnings: Vec::new(),
    })
}

async fn managers(api: &Context) -> Result<BTreeMap<NodeId, ManagerStatus>, ApiError> {
    let managers = api.cluster()?.managers().await;
    Ok(managers
        .iter()
        .map(|manager| (manager.node, status_of(manager)))
        .collect())
}

pub(super) fn summary(
    api: &Context,
    node: &Node,
    managers: &BTreeMap<NodeId, ManagerStatus>,
) -> NodeSummary {
    let manager_status = match node.role {
        Role::Manager => managers.get(&node.id).copied(),
        Role::Worker => None,
    };
    NodeSummary {
        id: node.id,
        hostname: node.hostname.clone(),
        is_self: node.id == api.own_id(),
        status: node.status,
        availability: node.availability,
        role: node.role,
        manager_status,
        address: node.address,
    }
}
