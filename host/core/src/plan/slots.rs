//! The tasks of a service by slot, and conditions that several stages check.
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::spec::UpdateOrder;
use crate::state::{Availability, ClusterState, Node, Rule, Service, Slot, Task};
use crate::task::TaskState;

/// The tasks of one slot, from the oldest to the newest. Tasks with the desired state `remove` are
/// left out. There is at least one task.
#[derive(Debug)]
pub(super) struct SlotTasks {
    pub(super) slot: Slot,
    pub(super) tasks: Vec<Arc<Task>>,
}

impl SlotTasks {
    pub(super) fn newest(&self) -> &Arc<Task> {
        self.tasks
            .last()
            .expect("`slots` creates a slot only for a task")
    }

    /// Returns the tasks that should run and have not ended, from the oldest to the newest.
    pub(super) fn live(&self) -> Vec<&Arc<Task>> {
        self.tasks.iter().filter(|task| task.is_live()).collect()
    }
}

/// Returns the slots of a service that have tasks, in order.
pub(super) fn slots(state: &ClusterState, service: &Service) -> Vec<SlotTasks> {
    let mut slots: Vec<SlotTasks> = Vec::new();
    for task in state.tasks_of_service(service.id) {
        if task.desired >= TaskState::Remove {
            continue;
        }
        match slots.last_mut() {
            Some(last) if last.slot == task.slot => last.tasks.push(Arc::clone(task)),
            _ => slots.push(SlotTasks {
                slot: task.slot,
                tasks: vec![Arc::clone(task)],
            }),
        }
    }

    for slot in &mut slots {
        slot.tasks.sort_by_key(|task| (task.created, task.id));
    }
    slots
}

/// Returns the slots with tasks that belong to the current mode of the service. After a change of
/// the mode, the tasks in other slots are being replaced.
pub(super) fn own_slots(state: &ClusterState, service: &Service) -> Vec<SlotTasks> {
    let mut slots = slots(state, service);
    slots.retain(|slot| is_own(service, slot.slot));
    slots
}

/// Whether the slot belongs to the current mode of the service: a number for a replicated service,
/// and a node for a global one.
pub(super) fn is_own(service: &Service, slot: Slot) -> bool {
    matches!(slot, Slot::Node(_)) == service.spec.mode.is_per_node()
}

/// Returns the first `count` numbered slots that are not in `taken`.
pub(super) fn free_slots(taken: &BTreeSet<Slot>, count: usize) -> impl Iterator<Item = Slot> {
    (1..)
        .map(Slot::Replica)
        .filter(move |slot| !taken.contains(slot))
        .take(count)
}

/// Whether tasks of the service can stay on this node.
pub(super) fn can_stay(service: &Service, node: &Node) -> bool {
    node.availability != Availability::Drain && node.satisfies(&service.spec.task.constraints)
}

/// Whether a global service gets a new task on this node.
pub(super) fn is_eligible(service: &Service, node: &Node) -> bool {
    can_stay(service, node) && node.takes_work()
}

/// Whether the task runs another template than the current one: an older one or, after a rollback,
/// the one that was rolled back.
pub(super) fn is_outdated(service: &Service, task: &Task) -> bool {
    task.template_version != service.template_version
}

/// Whether the task must move, because its node is drained or no longer meets the constraints, or to even out the
/// load. The stage `copies` moves a task with volumes for the load.
pub(super) fn is_misplaced(state: &ClusterState, service: &Service, task: &Task) -> bool {
    let node = task.node.and_then(|id| state.nodes.get(&id));
    node.is_some_and(|node| !can_stay(service, node))
        || (task.destination.is_some() && !stops_first(state, service))
}

/// Whether there is no reason to replace the task.
pub(super) fn is_good(state: &ClusterState, service: &Service, task: &Task) -> bool {
    !is_outdated(service, task) && !is_misplaced(state, service, task) && !state.is_lost(task)
}

/// Whether the old task of a slot must have ended before the new one starts.
pub(super) fn stops_first(state: &ClusterState, service: &Service) -> bool {
    let spec = &service.spec;
    if spec.update_order(service.update_config()) == UpdateOrder::StopFirst {
        return true;
    }

    // Until then, the order can be one that version 0.5 has stored by itself. See `state::migrate::orders`.
    let is_converted = state.follows(Rule::StartFirstWithVolumes);
    let mut tasks = state.tasks_of_service(service.id);
    spec.task.volumes().next().is_some()
        && (!is_converted || tasks.any(|task| blocks_volumes(state, service, task)))
}

/// Whether a new task would wait forever for the volumes of this one: it does not share them, or they must move.
/// A volume moves only when all its tasks have stopped.
fn blocks_volumes(state: &ClusterState, service: &Service, task: &Task) -> bool {
    let template = state.template(task);
    if !task.occupies_node() || template.volumes().next().is_none() {
        return false;
    }

    let node = task.node.and_then(|id| state.nodes.get(&id));
    let moves = task.destination.is_some() || node.is_some_and(|node| !can_stay(service, node));
    moves || !template.settings.share_volumes
}
