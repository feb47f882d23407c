//! Volumes: a task with a volume can run only on the node that holds the data.
use std::sync::Arc;

use crate::command::Change;
use crate::id::{NodeId, VolumeId};
use crate::limits;
use crate::spec::{Labels, TaskTemplate, VolumeSpec, has_placeholder};
use crate::state::{Availability, ClusterState, Node, NodeStatus, Slot, Task, TooLong, Volume};

use super::super::draft::Draft;

/// Returns the node that holds the volumes of the task, or `None` if no volume is bound to a node
/// yet. The error says what the task waits for.
pub(super) fn holder(state: &ClusterState, task: &Task) -> Result<Option<NodeId>, String> {
    let template = expected_template(state, task)?;
    let mut found: Option<(NodeId, &str)> = None;
    for name in template.volumes().filter(|name| !has_placeholder(name)) {
        let Some(volume) = state.volume_named(name) else {
            // `bind` creates volumes whose names depend on the node.
            if state.template(task).has_placeholders() {
                continue;
            }
            return Err(format!("volume '{name}' does not exist"));
        };
        if let Some(refusal) = state.refusal_of_mount(task.service, volume) {
            return Err(refusal);
        }
        if volume.awaits_data() {
            return Err(format!(
                "volume '{name}' has no data since the cluster was restored; see 'minicloud why {name}'"
            ));
        }
        let Some(node) = volume.node else {
            continue;
        };
        if let Some(problem) = problem_of_copies(state, volume) {
            return Err(problem);
        }

        if let Some((other_node, other_name)) = found
            && other_node != node
        {
            return Err(format!(
                "volume '{other_name}' is on node {other_node}, but volume '{name}' is on node {node}"
            ));
        }
        found = Some((node, name));
    }

    let Some((node, name)) = found else {
        return Ok(None);
    };
    if let Some(problem) = unavailable(state, node) {
        return Err(format!("volume '{name}' is on node {problem}"));
    }
    match still_in_use(state, task, &template, node) {
        Some(reason) => Err(reason),
        None => Ok(Some(node)),
    }
}

/// Returns why the task must wait for the copies of a volume.
fn problem_of_copies(state: &ClusterState, volume: &Volume) -> Option<String> {
    let name = &volume.spec.name;
    if volume.is_filling {
        return Some(format!("volume '{name}' does not have all its data yet"));
    }

    let set = volume.copy_set.as_ref()?;
    if state.available_copy(set).is_none() && !set.behind.is_empty() {
        let in_sync = set.in_sync.iter().filter_map(|node| state.nodes.get(node));
        let hostnames: Vec<&str> = in_sync.map(|node| node.hostname.as_str()).collect();
        let start = match hostnames.join(" or ") {
            nodes if nodes.is_empty() => nodes,
            nodes => format!("start node {nodes}, or "),
        };
        return Some(format!(
            "all available copies of volume '{name}' are behind; {start}see 'minicloud volume recover {name}'"
        ));
    }

    let successor = state.nodes.get(&set.successor?)?;
    Some(format!(
        "volume '{name}' is moving to node {}",
        successor.hostname
    ))
}

/// Returns the template of the task. For a task of a global service the node is already known, so
/// the placeholders for the node are replaced.
fn expected_template(state: &ClusterState, task: &Task) -> Result<Arc<TaskTemplate>, String> {
    let node = match task.slot {
        Slot::Node(node) => state.nodes.get(&node),
        Slot::Replica(_) => None,
    };
    expand(state, task, node.map(|node| &**node))
}

/// Returns the template with the placeholders replaced, as far as their values are known.
fn expand(
    state: &ClusterState,
    task: &Task,
    node: Option<&Node>,
) -> Result<Arc<TaskTemplate>, String> {
    state.expanded_template(task, node).map_err(|TooLong| {
        format!(
            "the values of its placeholders have more than {} bytes",
            limits::TASK_TEXT_BYTES_MAX
        )
    })
}

/// Returns why the node gets no tasks, such as `n2 (host2), which is down`.
fn unavailable(state: &ClusterState, node: NodeId) -> Option<String> {
    let Some(row) = state.nodes.get(&node) else {
        return Some(format!("{node}, which was removed"));
    };
    let reason = match (row.status, row.availability) {
        (NodeStatus::Down, _) => "is down",
        (NodeStatus::Unknown, _) => "is not connected yet",
        (_, Availability::Pause) => "is paused",
        (_, Availability::Drain) => "is drained",
        _ if row.description.disk_problem.is_some() => "is without a working disk",
        _ => return None,
    };
    Some(format!("{node} ({}), which {reason}", row.hostname))
}

/// Returns the reason if another task must stop before this one can use a volume: a task that is
/// stopping already, or another task in the same slot.
fn still_in_use(
    state: &ClusterState,
    task: &Task,
    template: &TaskTemplate,
    node: NodeId,
) -> Option<String> {
    for other in state.tasks_of_node(node) {
        let same_slot = other.service == task.service && other.slot == task.slot;
        let must_stop = !other.is_live() || same_slot;
        let is_shared =
            template.settings.share_volumes && state.template(other).settings.share_volumes;
        if other.id == task.id || !other.occupies_node() || !must_stop || is_shared {
            continue;
        }

        let mut volumes = state.template(other).volumes();
        if let Some(volume) = volumes.find(|volume| template.mounts_volume(volume)) {
            return Some(format!(
                "volume '{volume}' is still in use by task {} ({}), which must stop first",
                state.task_name(other),
                other.id
            ));
        }
    }
    None
}

/// Binds the unbound volumes of the task to the node, and creates the missing ones. The error says
/// why the task cannot run there.
pub(super) fn bind(draft: &mut Draft, task: &Task, node: NodeId) -> Result<(), String> {
    let Some(row) = draft.state.nodes.get(&node) else {
        return Err(format!("node {node} was removed"));
    };
    let template = expand(&draft.state, task, Some(row))?;

    for name in template.volumes() {
        let existing = draft.state.volume_named(name);
        if let Some(refusal) =
            existing.and_then(|it| draft.state.refusal_of_mount(task.service, it))
        {
            return Err(refusal);
        }

        let change = match existing {
            Some(volume) if volume.node == Some(node) => continue,
            Some(volume) if volume.node.is_none() => Change::BindVolume {
                volume: volume.id,
                node,
            },
            Some(_) => {
                return Err(format!(
                    "volume '{name}' is on another node, so the task cannot run on node {node}"
                ));
            }
            None => {
                let spec = VolumeSpec {
                    name: name.clone(),
                    labels: Labels::new(),
                    node: Some(node),
                };
                Change::CreateVolume {
                    volume: VolumeId(draft.next_id()),
                    spec,
                }
            }
        };

        if !draft.push(change) {
            return Err(format!(
                "cannot create volume '{name}' on node {node}; its name is invalid"
            ));
        }
    }
    Ok(())
}
