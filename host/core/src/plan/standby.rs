//! Chooses the nodes that compile an image ahead, because they would get its tasks if a node were lost.
use std::collections::{BTreeMap, BTreeSet};

use crate::id::NodeId;
use crate::limits::{STANDBY_IMAGES_PER_NODE_MAX, STANDBY_NODES_MAX};
use crate::spec::Digest;
use crate::state::{ClusterState, Service};

use super::scheduler::filter;

/// Returns the images that each node should have compiled. The nodes with the fewest tasks come first, as they do for
/// the scheduler.
pub fn standbys(state: &ClusterState) -> BTreeMap<NodeId, BTreeSet<Digest>> {
    let mut nodes = Vec::from_iter(state.nodes.values());
    nodes.sort_by_cached_key(|node| {
        let tasks = state.tasks_of_node(node.id);
        tasks.filter(|task| task.is_live()).count()
    });

    let mut standbys: BTreeMap<NodeId, BTreeSet<Digest>> = BTreeMap::new();
    for service in state.services.values() {
        let Some(running) = running_nodes(state, service) else {
            continue;
        };

        let (template, mut places) = (&service.spec.task, STANDBY_NODES_MAX);
        let digest = template.image.digest;
        for node in &nodes {
            let is_full = standbys.get(&node.id).is_some_and(|images| {
                images.len() >= STANDBY_IMAGES_PER_NODE_MAX && !images.contains(&digest)
            });
            let can_take_over =
                || filter::node(node, template).is_none() && has_volumes(state, service, node.id);
            if is_full || running.contains(&node.id) || !can_take_over() {
                continue;
            }

            standbys.entry(node.id).or_default().insert(digest);
            places -= 1;
            if places == 0 {
                break;
            }
        }
    }
    standbys
}

/// Returns the nodes that run the current image of a service, or `None` if no other node needs it.
fn running_nodes(state: &ClusterState, service: &Service) -> Option<BTreeSet<NodeId>> {
    let spec = &service.spec;
    let can_move = !spec.mode.is_job() && !spec.mode.is_per_node();
    if !can_move || service.removing || state.preview_of(&spec.name).is_some() {
        return None;
    }

    let running = state.tasks_of_service(service.id).filter(|task| {
        let is_current = state.template(task).image.digest == spec.task.image.digest;
        task.is_live() && task.is_running() && is_current
    });
    let nodes = BTreeSet::from_iter(running.filter_map(|task| task.node));
    (!nodes.is_empty()).then_some(nodes)
}

/// A volume whose name depends on the task can be anywhere.
fn has_volumes(state: &ClusterState, service: &Service, node: NodeId) -> bool {
    let names = service.spec.task.volumes();
    let mut volumes = names.filter_map(|name| state.volume_named(name));
    volumes.all(|volume| {
        let roles = volume.roles();
        roles.is_some_and(|set| set.holders().any(|holder| holder == node))
    })
}
