//! The views of all nodes. An update builds only those rows again whose sources have changed.
use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use crate::difference::{changed_rows, changed_versions};
use crate::id::{NodeId, ServiceId, TaskId, VolumeId};
use crate::state::{ClusterState, Volume};

use super::build::{
    assigned_task, held_volume, https_view, network_route, node_endpoint, service_route,
};
use super::{AssignedTask, HeldVolume, NodeEndpoint, NodeView, Routes};

/// The views of all nodes for one state. Cloning takes constant time.
#[derive(Clone, Debug, Default)]
pub struct Views {
    state: ClusterState,
    routes: Routes,
    nodes: OrdMap<NodeId, Arc<NodeEndpoint>>,
    tasks: OrdMap<NodeId, OrdMap<TaskId, Arc<AssignedTask>>>,
    volumes: OrdMap<NodeId, OrdMap<VolumeId, Arc<HeldVolume>>>,
    /// The name of each volume that an assigned task mounts, with the number in the id of the task.
    mounts: OrdSet<(String, u64)>,
}

/// The rows that must be built again.
#[derive(Default)]
struct Stale {
    services: BTreeSet<ServiceId>,
    nodes: BTreeSet<NodeId>,
    tasks: BTreeSet<TaskId>,
}

impl Views {
    pub fn state(&self) -> &ClusterState {
        &self.state
    }

    /// Returns the same as [`super::node_view`].
    pub fn of(&self, node: NodeId) -> NodeView {
        NodeView {
            tasks: self.tasks.get(&node).cloned().unwrap_or_default(),
            volumes: self.volumes.get(&node).cloned().unwrap_or_default(),
            ..self.common()
        }
    }

    /// Returns the part that is the same for all nodes.
    pub fn common(&self) -> NodeView {
        NodeView {
            index: self.state.index,
            routes: self.routes.clone(),
            nodes: self.nodes.clone(),
            ..NodeView::default()
        }
    }

    /// Changes the views to those of another state, which can also be an earlier one.
    pub fn update(&mut self, state: &ClusterState) {
        let old = std::mem::replace(&mut self.state, state.clone());
        self.routes.index = state.index;
        self.update_settings(&old, state);
        self.update_volumes(&old, state);

        let stale = self.stale(&old, state);
        for id in stale.services {
            let service = state.services.get(&id).filter(|row| !row.removing);
            let route = service.map(|service| service_route(state, service));
            set(&mut self.routes.services, id, route);
        }
        for id in stale.nodes {
            let endpoint = state.nodes.get(&id).map(|row| node_endpoint(state, row));
            set(&mut self.nodes, id, endpoint);
        }
        for id in stale.tasks {
            self.update_task(id, &old, state);
        }
    }

    fn update_settings(&mut self, old: &ClusterState, new: &ClusterState) {
        let has_new_settings = old.cluster.is_none() || old.cluster != new.cluster;
        if has_new_settings || old.certificates != new.certificates {
            self.routes.egress = new.egress();
            self.routes.https = Arc::new(https_view(new));
            self.routes.monitoring = new.monitoring();
        }

        let changed = changed_rows(&old.networks, &new.networks);
        let mut networks = Vec::from_iter(changed.map(|(id, ..)| *id));
        if has_new_settings {
            networks.extend(new.networks.keys());
        }
        for id in networks {
            let route = new
                .networks
                .get(&id)
                .and_then(|row| network_route(new, row));
            set(&mut self.routes.networks, id, route);
        }
    }

    fn update_volumes(&mut self, old: &ClusterState, new: &ClusterState) {
        for volume in changed_versions(&old.volumes, &new.volumes) {
            for node in volume.copy_set.iter().flat_map(|set| set.holders()) {
                let row = new.volumes.get(&volume.id);
                let held = row.and_then(|row| held_volume(row, node));
                set_own(&mut self.volumes, node, volume.id, held);
            }
        }
    }

    fn stale(&self, old: &ClusterState, new: &ClusterState) -> Stale {
        let mut stale = Stale::default();
        let services = changed_rows(&old.services, &new.services).map(|(id, ..)| *id);
        let templates = changed_rows(&old.templates, &new.templates).map(|(key, ..)| key.0);
        stale.services.extend(services.chain(templates));
        for service in &stale.services {
            let tasks = new.tasks_of_service(*service);
            stale.tasks.extend(tasks.map(|task| task.id));
        }

        for task in changed_versions(&old.tasks, &new.tasks) {
            stale.services.insert(task.service);
            stale.nodes.extend(task.node);
            stale.tasks.insert(task.id);
        }

        if old.cluster != new.cluster {
            stale.nodes.extend(new.nodes.keys());
        }
        for (node, ..) in changed_rows(&old.nodes, &new.nodes) {
            stale.nodes.insert(*node);
            let tasks = new.tasks_of_node(*node);
            stale.services.extend(tasks.map(|task| task.service));
        }

        for volume in changed_versions(&old.volumes, &new.volumes) {
            stale.tasks.extend(self.tasks_that_mount(volume));
        }
        stale
    }

    fn tasks_that_mount(&self, volume: &Volume) -> impl Iterator<Item = TaskId> + use<'_> {
        let name = &volume.spec.name;
        let keys = (name.clone(), 0)..=(name.clone(), u64::MAX);
        self.mounts.range(keys).map(|(_, task)| TaskId(*task))
    }

    fn update_task(&mut self, id: TaskId, old: &ClusterState, new: &ClusterState) {
        let task = new.tasks.get(&id).filter(|task| task.occupies_node());
        let node = task.and_then(|task| task.node);

        if let Some(before) = old.tasks.get(&id) {
            for name in old.template(before).volumes() {
                self.mounts.remove(&(name.clone(), id.0));
            }
            if let Some(earlier) = before.node.filter(|earlier| Some(*earlier) != node) {
                set_own(&mut self.tasks, earlier, id, None);
            }
        }

        if let Some((task, node)) = task.zip(node) {
            for name in new.template(task).volumes() {
                self.mounts.insert((name.clone(), id.0));
            }
            set_own(&mut self.tasks, node, id, Some(assigned_task(new, task)));
        }
    }
}

/// Puts or drops a row. An equal row stays, so that the views before and after share it.
fn set<K: Copy + Ord, V: PartialEq>(map: &mut OrdMap<K, Arc<V>>, key: K, row: Option<V>) {
    if map.get(&key).map(|old| &**old) == row.as_ref() {
        return;
    }
    match row {
        Some(row) => map.insert(key, Arc::new(row)),
        None => map.remove(&key),
    };
}

/// The same for a row that only one node gets.
fn set_own<K: Copy + Ord, V: PartialEq>(
    by_node: &mut OrdMap<NodeId, OrdMap<K, Arc<V>>>,
    node: NodeId,
    key: K,
    row: Option<V>,
) {
    let rows = by_node.entry(node).or_default();
    set(rows, key, row);
    if rows.is_empty() {
        by_node.remove(&node);
    }
}
