//! The copies of a volume: their settings, their state, and the recovery after a loss.
use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Path;
use futures::future::join_all;
use minicloud_client::types::{Changed, RecoverVolume, VolumeCopy};
use minicloud_core::command::Command;
use minicloud_core::copies::protocol::Data;
use minicloud_core::copies::{CopiesChange, CopiesCommand, CopySet};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::{ClusterState, NodeStatus, Volume};
use minicloud_core::time::Timestamp;
use minicloud_node_volumes::CopyStatus;

use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::task::node_name;
use super::super::{Shared, State};

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/update",
    security(("user" = ["deployer"])),
    operation_id = "update_volume",
    tag = "volumes",
    summary = "Change the copies of a volume",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = CopiesChange,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn update(
    api: State,
    Path(name): Path<String>,
    Body(change): Body<CopiesChange>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let id = state.find_volume(&name)?.id;
    let configure = CopiesCommand::Configure { volume: id, change };
    let index = api.change(Command::ChangeCopies(configure)).await?.index;

    let state = api.cluster()?.state();
    let mut warnings = warnings(&state, id);
    warnings.extend(conflicting_mount(&state, id));
    Ok(Json(Changed { index, warnings }))
}

/// The number of copies of a mount applies whenever a task starts.
fn conflicting_mount(state: &ClusterState, id: VolumeId) -> Option<String> {
    let volume = state.volumes.get(&id)?;
    for service in state.services.values() {
        let of_tasks = state
            .tasks_of_service(service.id)
            .filter(|task| task.is_live());
        let templates = of_tasks
            .map(|task| &**state.template(task))
            .chain([&service.spec.task]);
        for mount in templates.flat_map(|template| &template.mounts) {
            if mount.source == volume.spec.name
                && let Some(copies) = mount
                    .copies
                    .filter(|copies| *copies != volume.copies.copies)
            {
                return Some(format!(
                    "service {} mounts the volume with copies={copies}, which applies again when its next task starts; change that mount too",
                    service.spec.name
                ));
            }
        }
    }
    None
}

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/recover",
    security(("user" = ["deployer"])),
    operation_id = "recover_volume",
    tag = "volumes",
    summary = "Continue a volume from a copy that is behind, if all others are lost",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = RecoverVolume,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn recover(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<RecoverVolume>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let volume = state.find_volume(&name)?;
    api.check_data_of(&state, volume)?;
    let name = &volume.spec.name;
    let set = volume.roles().ok_or_else(|| {
        ApiError::conflict(format!(
            "volume '{name}' needs no recovery: it has no data yet"
        ))
    })?;
    if let Some(node) = state.available_copy(&set) {
        return Err(ApiError::conflict(format!(
            "volume '{name}' needs no recovery: its copy on node {} is in sync",
            node.hostname
        )));
    }

    let mut candidates = statuses(&api, &state, volume, set.behind.keys().copied()).await;
    candidates.retain(|_, status| status.copy.data != Data::Missing);
    if let Some(wanted) = &request.node {
        let wanted = state.find_node(wanted)?.id;
        candidates.retain(|node, _| *node == wanted);
    }
    let Some((node, status)) = candidates
        .into_iter()
        .max_by_key(|(_, status)| newness(status))
    else {
        return Err(ApiError::conflict(format!(
            "no such copy of volume '{name}' is available; 'minicloud volume inspect --pretty {name}' lists the nodes to start"
        )));
    };

    let loss = loss(&state, &set, node, &status, api.clock.now());
    if !request.accept_data_loss {
        return Err(ApiError::conflict(format!(
            "{loss}; to continue from it, add --accept-data-loss"
        )));
    }
    let recover = CopiesCommand::Recover {
        volume: volume.id,
        version: set.version,
        node,
    };
    let index = api.change(Command::ChangeCopies(recover)).await?.index;
    let warnings = vec![loss];
    Ok(Json(Changed { index, warnings }))
}

/// Orders the copies from the worst to the best. The folder of a leader is newer than its followers.
fn newness(status: &CopyStatus) -> (bool, u64, u64) {
    let position = match status.copy.data {
        Data::Complete { position, .. } => position,
        _ => u64::MAX,
    };
    (!is_damaged(status), status.copy.epoch, position)
}

fn is_damaged(status: &CopyStatus) -> bool {
    status.copy.data == Data::Incomplete || status.copy.has_lost_files
}

fn loss(
    state: &ClusterState,
    set: &CopySet,
    node: NodeId,
    status: &CopyStatus,
    now: Timestamp,
) -> String {
    let hostname = node_name(state, Some(node)).unwrap_or_default();
    let since = set.behind.get(&node).copied().unwrap_or(now);
    let minutes = now.since(since).as_secs() / 60 + 1;
    let period = match minutes {
        _ if set.was_restored_after(status.copy.epoch) => {
            "since the backup of the cluster".to_owned()
        }
        1 => "of the last minute".to_owned(),
        _ => format!("of the last {minutes} minutes"),
    };

    let mut loss = format!("the copy on node {hostname} may lack the changes {period}");
    if is_damaged(status) {
        loss += ", and is incomplete, so any of its files can be damaged";
    }
    if let Some(old) = node_name(state, Some(set.leader)).filter(|_| set.has_leader()) {
        loss += &format!(
            "; make sure that node {old} is off, because its task continues if it is only cut off"
        );
    }
    loss
}

pub(super) fn warnings(state: &ClusterState, volume: VolumeId) -> Vec<String> {
    let nodes = state.nodes.len();
    let Some(volume) = state
        .volumes
        .get(&volume)
        .filter(|row| row.copies.copies as usize > nodes)
    else {
        return Vec::new();
    };

    let (copies, min) = (volume.copies.copies, volume.copies.min_copies());
    let mut warning = format!("{copies} copies need as many nodes, but the cluster has {nodes}");
    if min as usize > nodes && volume.node.is_none() {
        warning +=
            &format!("; a task waits until there are {min}, or until you lower --min-copies");
    }
    vec![warning]
}

pub(super) fn count_in_sync(state: &ClusterState, volume: &Volume) -> u32 {
    let set = volume.roles().filter(|_| !volume.is_filling);
    let nodes = set
        .iter()
        .flat_map(|set| set.usable())
        .filter_map(|id| state.nodes.get(&id));
    nodes.filter(|node| node.status != NodeStatus::Down).count() as u32
}

pub(super) async fn status_of_leader(
    api: &Shared,
    state: &ClusterState,
    volume: &Volume,
) -> CopyStatus {
    let asked = volume.copy_set.as_ref().map(|set| set.leader);
    let answers = statuses(api, state, volume, asked.into_iter()).await;
    answers.into_values().next().unwrap_or_default()
}

pub(in crate::api) fn details(
    state: &ClusterState,
    volume: &Volume,
    leader: &CopyStatus,
) -> Vec<VolumeCopy> {
    let Some(set) = volume.roles() else {
        return Vec::new();
    };

    let mut nodes = Vec::from_iter(set.holders());
    nodes.sort_by_key(|node| (!set.is_led_by(*node), node_name(state, Some(*node))));
    let describe = |node| detail(state, &set, node, leader);
    nodes.into_iter().map(describe).collect()
}

fn detail(state: &ClusterState, set: &CopySet, node: NodeId, leader: &CopyStatus) -> VolumeCopy {
    let follower = leader.followers.get(&node).cloned().unwrap_or_default();
    let mut copy = VolumeCopy {
        node: node_name(state, Some(node)).unwrap_or_default(),
        behind_since_ms: set.behind.get(&node).copied(),
        behind_bytes: follower.behind_bytes,
        repair_traffic_bytes: Some(follower.repair_traffic_bytes).filter(|bytes| *bytes > 0),
        repair_percent: follower.repair_percent(),
        ..VolumeCopy::default()
    };

    let role = match copy.behind_since_ms {
        None if set.leader == node => "leading",
        None => "in sync",
        Some(_) if follower.repair.is_some() => "repairing",
        Some(_) => "behind",
    };
    copy.state = role.to_owned();

    let is_down = state
        .nodes
        .get(&node)
        .is_none_or(|row| row.status == NodeStatus::Down);
    copy.problem = if is_down {
        Some("its node is down".to_owned())
    } else if set.leader == node {
        leader.problem.clone()
    } else {
        follower.problem
    };
    copy
}

/// Asks those of the nodes that are ready. One that does not answer in time is not in the result.
async fn statuses(
    api: &Shared,
    state: &ClusterState,
    volume: &Volume,
    nodes: impl Iterator<Item = NodeId>,
) -> BTreeMap<NodeId, CopyStatus> {
    let ready = nodes.filter(|node| state.nodes.get(node).is_some_and(|row| row.is_ready()));
    let requests = Vec::from_iter(ready).into_iter().map(|node| async move {
        let status = api.volumes.copies()?.status(node, volume.id).await;
        Some((node, status.ok()?))
    });
    join_all(requests).await.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_from_before_a_restore_is_not_dated_by_the_restore() {
        let (state, status) = (ClusterState::default(), CopyStatus::default());
        let mut set = CopySet::new(NodeId(1), 1);
        set.behind.insert(NodeId(2), Timestamp(0));
        let loss = |set: &CopySet| loss(&state, set, NodeId(2), &status, Timestamp(90_000));
        assert!(loss(&set).contains("the changes of the last 2 minutes"));

        set.epoch += 1 << 32;
        assert!(loss(&set).contains("the changes since the backup of the cluster"));
    }
}
