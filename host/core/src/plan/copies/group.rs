//! Groups the volumes that must lead on the same node, because a task mounts several of them.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::copies::{CopySet, SNAPSHOT_SEPARATOR};
use crate::id::{NodeId, ServiceId, VolumeId};
use crate::state::{Availability, ClusterState, Node, Service, Slot, Task, Volume};
use crate::task::TaskState;

use super::super::scheduler::has_room;
use super::super::slots::{can_stay, is_outdated};

/// Volumes that have a node, and the services that use them.
#[derive(Default)]
pub(super) struct Group {
    pub(super) volumes: BTreeSet<VolumeId>,
    pub(super) services: BTreeMap<ServiceId, Arc<Service>>,
    /// For a group without tasks, the services that mount its volumes. Their constraints still hold.
    idle_services: Vec<Arc<Service>>,
    /// The nodes to which the tasks belong, as those of a global service do. Empty if they can move.
    own_nodes: BTreeSet<NodeId>,
    /// The node to which rebalancing moves the task.
    pub(super) destination: Option<NodeId>,
}

impl Group {
    pub(super) fn sets(&self, state: &ClusterState) -> Vec<Arc<CopySet>> {
        let volumes = self.volumes.iter().filter_map(|id| state.volumes.get(id));
        volumes.filter_map(|volume| volume.roles()).collect()
    }

    pub(super) fn has_tasks(&self) -> bool {
        !self.services.is_empty()
    }

    /// Whether the group has tasks, but none of them runs on the node.
    pub(super) fn waits_for_task_on(&self, state: &ClusterState, node: NodeId) -> bool {
        let mut running = state.tasks_of_node(node).filter(|task| task.is_running());
        self.has_tasks() && !running.any(|task| self.services.contains_key(&task.service))
    }

    /// Whether a copy can stay on the node.
    pub(super) fn can_keep_on(&self, node: &Node) -> bool {
        let mut services = self.services.values().chain(&self.idle_services);
        node.availability != Availability::Drain && services.all(|service| can_stay(service, node))
    }

    /// Whether the node can get a new copy.
    pub(super) fn can_add_on(&self, node: &Node) -> bool {
        node.takes_work() && self.can_keep_on(node)
    }

    /// Whether the tasks can stay on the node.
    pub(super) fn can_run_on(&self, node: &Node) -> bool {
        self.can_keep_on(node) && (self.own_nodes.is_empty() || self.own_nodes.contains(&node.id))
    }

    /// Whether the node can get the tasks.
    pub(super) fn can_start_on(&self, node: &Node) -> bool {
        self.can_add_on(node) && self.can_run_on(node)
    }

    pub(super) fn has_room_on(&self, state: &ClusterState, node: NodeId) -> bool {
        let mut services = self.services.values();
        services.all(|service| has_room(state, service, node))
    }

    fn merge(&mut self, other: Group) {
        self.volumes.extend(other.volumes);
        self.services.extend(other.services);
        self.own_nodes.extend(other.own_nodes);
        self.destination = self.destination.or(other.destination);
    }
}

/// Leaves out the volumes that have no task and need nothing.
pub(super) fn all(state: &ClusterState) -> Vec<Group> {
    let mut by_name = BTreeMap::new();
    let mut groups = Groups::default();
    for volume in state.volumes.values() {
        if volume.node.is_some() && !volume.removing && !volume.is_filling {
            by_name.insert(volume.spec.name.as_str(), volume.id);
            if !is_settled(state, volume) {
                groups.add(Group {
                    volumes: [volume.id].into(),
                    ..Group::default()
                });
            }
        }
    }

    let mut mounted_by: BTreeMap<&str, Vec<Arc<Service>>> = BTreeMap::new();
    for service in state.services.values() {
        if service.removing || service.spec.task.volumes().next().is_none() {
            continue;
        }
        for name in service.spec.task.volumes() {
            mounted_by
                .entry(name)
                .or_default()
                .push(Arc::clone(service));
        }
        for task in state.tasks_of_service(service.id) {
            if needs_volumes(service, task) {
                groups.add(of_task(state, service, task, &by_name));
            }
        }
    }

    // The copies of a snapshot stay on the nodes that its volume may use.
    for (name, id) in &by_name {
        if let Some((origin, _)) = name.split_once(SNAPSHOT_SEPARATOR)
            && let Some(key) = by_name.get(origin).and_then(|id| groups.key_of.get(id))
            && let Some(services) = groups.by_first.get(key).map(|group| group.services.clone())
            && let Some(snapshot) = groups.by_first.get_mut(id)
        {
            snapshot.services = services;
        }
    }

    for (name, id) in &by_name {
        if let Some(group) = groups
            .by_first
            .get_mut(id)
            .filter(|group| !group.has_tasks())
        {
            let origin = name
                .split_once(SNAPSHOT_SEPARATOR)
                .map_or(*name, |(origin, _)| origin);
            group.idle_services = mounted_by.get(origin).cloned().unwrap_or_default();
        }
    }
    groups.by_first.into_values().collect()
}

/// Whether the volume has exactly its copies, on nodes that can keep them if it has no task.
fn is_settled(state: &ClusterState, volume: &Volume) -> bool {
    let Some(set) = volume.roles() else {
        return true;
    };
    let can_keep = |id| {
        let node = state.nodes.get(id);
        node.is_some_and(|node| node.is_ready() && node.availability != Availability::Drain)
    };

    let is_whole = set.in_sync.len() == volume.copies.copies as usize && set.behind.is_empty();
    let has_rules = volume.copies.spread.is_some() || volume.as_snapshot().is_some();
    is_whole
        && !has_rules
        && set.has_leader()
        && set.successor.is_none()
        && set.missed.is_none()
        && set.in_sync.iter().all(can_keep)
}

/// Whether the task runs, waits, or will be replaced by one with the same volumes.
fn needs_volumes(service: &Service, task: &Task) -> bool {
    let is_replaced = !service.spec.mode.is_job() && !is_outdated(service, task);
    task.desired < TaskState::Remove && (task.is_live() || task.occupies_node() || is_replaced)
}

fn of_task(
    state: &ClusterState,
    service: &Arc<Service>,
    task: &Task,
    by_name: &BTreeMap<&str, VolumeId>,
) -> Group {
    let mut names = service.spec.task.volumes();
    let own_node = match task.slot {
        Slot::Node(node) => Some(node),
        // On another node, the task would mount other volumes.
        Slot::Replica(_) if names.any(|name| name.contains(".Node.")) => task.node,
        Slot::Replica(_) => None,
    };

    let node = own_node.and_then(|node| state.nodes.get(&node));
    let template = state.expanded_template(task, node.map(|node| &**node));
    let names = template.iter().flat_map(|template| template.volumes());
    Group {
        volumes: names
            .filter_map(|name| by_name.get(name.as_str()).copied())
            .collect(),
        services: [(service.id, Arc::clone(service))].into(),
        own_nodes: own_node.into_iter().collect(),
        destination: task.destination,
        ..Group::default()
    }
}

/// Each group has its first volume as the key.
#[derive(Default)]
struct Groups {
    by_first: BTreeMap<VolumeId, Group>,
    key_of: BTreeMap<VolumeId, VolumeId>,
}

impl Groups {
    /// Adds a group, and merges it with those that share a volume.
    fn add(&mut self, mut group: Group) {
        for volume in group.volumes.clone() {
            let key = self.key_of.get(&volume);
            if let Some(other) = key.and_then(|key| self.by_first.remove(key)) {
                group.merge(other);
            }
        }

        if let Some(key) = group.volumes.first().copied() {
            let volumes = group.volumes.iter();
            self.key_of.extend(volumes.map(|volume| (*volume, key)));
            self.by_first.insert(key, group);
        }
    }
}
