//! Creates and removes slots until a service has its desired number of tasks.
//!
//! The stages `restart` and `update` replace the tasks in a slot. The stage `jobs` handles jobs.
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::id::NodeId;
use crate::spec::ServiceMode;
use crate::state::{Service, Slot};
use crate::task::TaskState;

use super::draft::Draft;
use super::slots::{SlotTasks, can_stay, free_slots, is_eligible, slots, stops_first};

pub(super) fn run(draft: &mut Draft) {
    for service in draft.all_services() {
        let slots = slots(&draft.state, &service);
        if service.removing {
            close(draft, &slots);
            continue;
        }
        match service.spec.mode {
            ServiceMode::Replicated { replicas } => {
                replicated(draft, &service, &slots, replicas as usize)
            }
            ServiceMode::Global => global(draft, &service, &slots),
            ServiceMode::ReplicatedJob { .. } | ServiceMode::GlobalJob => {}
        }
    }
}

fn replicated(draft: &mut Draft, service: &Service, slots: &[SlotTasks], replicas: usize) {
    let (own, others): (Vec<_>, Vec<_>) = slots
        .iter()
        .partition(|slot| matches!(slot.slot, Slot::Replica(_)));
    close_others(draft, service, &own, replicas, others);

    if own.len() > replicas {
        let surplus = own.len() - replicas;
        close(draft, removal_order(own).into_iter().take(surplus));
    } else {
        let missing = replicas - own.len();
        let taken: BTreeSet<Slot> = own.iter().map(|slot| slot.slot).collect();
        draft.create_all(service, free_slots(&taken, missing));
    }
}

/// Sorts slots in the order in which they are removed when a service is scaled down. Slots without
/// a running task come first, then those on the node with the most tasks of the service, and then
/// those with the highest numbers.
pub(super) fn removal_order(mut slots: Vec<&SlotTasks>) -> Vec<&SlotTasks> {
    slots.sort_by_key(|slot| (!is_running(slot), slot.slot));

    // A slot that is the third one on its node is removed before a second one on any node.
    let mut slots_on_node: BTreeMap<NodeId, usize> = BTreeMap::new();
    let mut ranked = Vec::new();
    for slot in slots {
        let mut rank = 0;
        if let Some(node) = slot.live().last().and_then(|task| task.node) {
            let count = slots_on_node.entry(node).or_default();
            *count += 1;
            rank = *count;
        }
        ranked.push((rank, slot));
    }

    ranked.sort_by_key(|(rank, slot)| (is_running(slot), Reverse(*rank), Reverse(slot.slot)));
    ranked.into_iter().map(|(_, slot)| slot).collect()
}

fn is_running(slot: &SlotTasks) -> bool {
    slot.tasks.iter().any(|task| task.is_running())
}

/// Keeps one slot for every eligible node. A node that is down keeps its slot: no other node can
/// replace it, and the task may still be running when the node returns.
fn global(draft: &mut Draft, service: &Service, slots: &[SlotTasks]) {
    let mut own = Vec::new();
    let mut ineligible = Vec::new();
    let mut others = Vec::new();
    for slot in slots {
        let Slot::Node(id) = slot.slot else {
            others.push(slot);
            continue;
        };
        let node = draft.state.nodes.get(&id);
        if node.is_some_and(|node| can_stay(service, node)) {
            own.push(slot);
        } else {
            ineligible.push(slot);
        }
    }

    let taken: BTreeSet<Slot> = own.iter().map(|slot| slot.slot).collect();
    let mut missing = Vec::new();
    for node in draft.state.nodes.values() {
        let slot = Slot::Node(node.id);
        if is_eligible(service, node) && !taken.contains(&slot) {
            missing.push(slot);
        }
    }

    close(draft, ineligible);
    close_others(draft, service, &own, own.len() + missing.len(), others);
    draft.create_all(service, missing);
}

/// Closes the slots of the previous mode after the mode of the service has changed. If the new
/// tasks start first, each old slot stays until a task of the new mode runs. `desired` is the
/// number of slots that the new mode needs.
fn close_others(
    draft: &mut Draft,
    service: &Service,
    own: &[&SlotTasks],
    desired: usize,
    others: Vec<&SlotTasks>,
) {
    let mut kept = 0;
    if !stops_first(&draft.state, service) {
        let settled = own
            .iter()
            .filter(|slot| is_running(slot) || slot.live().is_empty())
            .count();
        kept = desired.saturating_sub(settled);
    }
    close(draft, others.into_iter().skip(kept));
}

/// Removes all tasks of these slots, including those that have ended. Running tasks stop first.
pub(super) fn close<'a>(draft: &mut Draft, slots: impl IntoIterator<Item = &'a SlotTasks>) {
    for slot in slots {
        for task in &slot.tasks {
            draft.set_desired(task.id, TaskState::Remove);
        }
    }
}
