//! The loads of all nodes. The next plan counts again only on the nodes whose tasks have changed.
use std::collections::{BTreeMap, BTreeSet};

use crate::difference::{changed_rows, changed_versions};
use crate::id::NodeId;
use crate::state::ClusterState;

use super::filter::Load;

#[derive(Debug, Default)]
pub(in crate::plan) struct Loads {
    /// The state that has these loads.
    pub(super) state: ClusterState,
    pub(super) by_node: BTreeMap<NodeId, Load>,
}

impl Loads {
    pub(super) fn update(&mut self, state: &ClusterState) {
        let old = std::mem::replace(&mut self.state, state.clone());
        if !self.by_node.is_empty() {
            let changed = changed_nodes(&old, state);
            self.by_node
                .retain(|node, _| !changed.contains(node) && state.nodes.contains_key(node));
        }

        for node in state.nodes.keys() {
            let load = self.by_node.entry(*node);
            load.or_insert_with(|| Load::of(state, *node));
        }
    }
}

/// Returns the nodes whose loads can differ between two states.
fn changed_nodes(old: &ClusterState, new: &ClusterState) -> BTreeSet<NodeId> {
    let mut services = BTreeSet::new();
    services.extend(changed_versions(&old.templates, &new.templates).map(|row| row.service));
    for (id, old, new) in changed_rows(&old.services, &new.services) {
        if old.map(|row| &row.ports) != new.map(|row| &row.ports) {
            services.insert(*id);
        }
    }

    let of_services = services.iter().flat_map(|id| new.tasks_of_service(*id));
    let tasks = changed_versions(&old.tasks, &new.tasks).chain(of_services);
    tasks.filter_map(|task| task.node).collect()
}
