//! Changes of single backends and addresses. Without them, one new task would send its whole service
//! and its whole node to every node.
//!
//! Every node gets every patch, so patches are encoded without the names of their fields.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::id::{NetworkId, NodeId, ServiceId, Slot, TaskId};

use super::{Backend, NodeEndpoint, NodeView, ServiceRoute, ViewDelta};

/// A change of one row of a view.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Patch(Edit);

/// Each variant has the key of the row, what is dropped from it, and what is added to it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Edit {
    #[serde(rename = "b")]
    Backends(ServiceId, Vec<TaskId>, Vec<BackendFields>),
    #[serde(rename = "a")]
    Addresses(NodeId, Vec<Address>, Vec<Address>),
}

type BackendFields = (
    TaskId,
    Slot,
    NodeId,
    BTreeMap<NetworkId, Ipv4Addr>,
    Option<u16>,
);
type Address = (NetworkId, Ipv4Addr);

/// The error if a patch does not belong to a view. The node must request a complete view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the view lacks the row that a patch changes")]
pub struct MissingRow;

impl Patch {
    /// The number of backends or addresses that the patch drops and adds.
    pub fn entries(&self) -> usize {
        match &self.0 {
            Edit::Backends(_, dropped, added) => dropped.len() + added.len(),
            Edit::Addresses(_, dropped, added) => dropped.len() + added.len(),
        }
    }
}

impl ViewDelta {
    /// Replaces the rows that differ from those in `old` only in their backends or task addresses
    /// with patches. The patches and the rest of the delta can be applied in any order.
    pub fn take_patches(&mut self, old: &NodeView) -> Vec<Patch> {
        let mut patches = Vec::new();
        let mut keeps_row =
            |edit: Option<Edit>| edit.map(|edit| patches.push(Patch(edit))).is_none();

        self.services_put.retain(|new| {
            let old = old.routes.services.get(&new.id);
            keeps_row(old.and_then(|old| backends_edit(old, new)))
        });
        self.nodes_put.retain(|new| {
            let old = old.nodes.get(&new.id);
            keeps_row(old.and_then(|old| addresses_edit(old, new)))
        });
        patches
    }
}

impl NodeView {
    /// Applies a patch. It does not change the index.
    pub fn patch(&mut self, patch: Patch) -> Result<(), MissingRow> {
        match patch.0 {
            Edit::Backends(service, dropped, added) => {
                let row = self.routes.services.get_mut(&service).ok_or(MissingRow)?;
                edit_backends(&mut Arc::make_mut(row).backends, &dropped, added);
            }
            Edit::Addresses(node, dropped, added) => {
                let row = self.nodes.get_mut(&node).ok_or(MissingRow)?;
                let addresses = &mut Arc::make_mut(row).task_addresses;
                edit_addresses(addresses, &dropped, &added);
            }
        }
        Ok(())
    }
}

/// Returns `None` if anything but the backends differs.
fn backends_edit(old: &ServiceRoute, new: &ServiceRoute) -> Option<Edit> {
    let rest = |route: &ServiceRoute| ServiceRoute {
        id: route.id,
        name: route.name.clone(),
        endpoint_mode: route.endpoint_mode,
        vips: route.vips.clone(),
        aliases: route.aliases.clone(),
        ports: route.ports.clone(),
        backends: Vec::new(),
        expects_tasks: route.expects_tasks,
        http_routes: route.http_routes.clone(),
    };
    if rest(old) != rest(new) {
        return None;
    }

    let dropped = missing_backends(old, new).map(|backend| backend.task);
    let added = missing_backends(new, old).cloned().map(|backend| {
        let Backend {
            task,
            slot,
            node,
            addresses,
            old_http_port,
        } = backend;
        (task, slot, node, addresses, old_http_port)
    });
    Some(Edit::Backends(new.id, dropped.collect(), added.collect()))
}

/// Returns the backends of `route` that `other` lacks, or has with other values.
fn missing_backends<'a>(
    route: &'a ServiceRoute,
    other: &'a ServiceRoute,
) -> impl Iterator<Item = &'a Backend> {
    route.backends.iter().filter(|backend| {
        let found = other
            .backends
            .binary_search_by_key(&backend.task, |other| other.task);
        found.ok().is_none_or(|at| other.backends[at] != **backend)
    })
}

fn edit_backends(backends: &mut Vec<Backend>, dropped: &[TaskId], added: Vec<BackendFields>) {
    backends.retain(|backend| dropped.binary_search(&backend.task).is_err());
    backends.reserve_exact(added.len());
    for (task, slot, node, addresses, old_http_port) in added {
        backends.push(Backend {
            task,
            slot,
            node,
            addresses,
            old_http_port,
        });
    }
    // Unlike the unstable sort, this one merges the two sorted parts in linear time.
    backends.sort_by_key(|backend| backend.task);
    backends.shrink_to_fit();
}

/// Returns `None` if anything but the addresses of tasks differs.
fn addresses_edit(old: &NodeEndpoint, new: &NodeEndpoint) -> Option<Edit> {
    let rest = |node: &NodeEndpoint| NodeEndpoint {
        task_addresses: Addresses::new(),
        ..node.clone()
    };
    let (before, after) = (&old.task_addresses, &new.task_addresses);
    if rest(old) != rest(new) {
        return None;
    }

    let dropped = missing_addresses(before, after);
    let added = missing_addresses(after, before);
    Some(Edit::Addresses(new.id, dropped, added))
}

type Addresses = BTreeMap<NetworkId, Vec<Ipv4Addr>>;

/// Returns the addresses that `other` lacks.
fn missing_addresses(addresses: &Addresses, other: &Addresses) -> Vec<Address> {
    let mut missing = Vec::new();
    for (network, addresses) in addresses {
        let others = other.get(network).map_or(&[][..], Vec::as_slice);
        for address in addresses {
            if others.binary_search(address).is_err() {
                missing.push((*network, *address));
            }
        }
    }
    missing
}

fn edit_addresses(by_network: &mut Addresses, dropped: &[Address], added: &[Address]) {
    for (network, address) in dropped {
        if let Some(addresses) = by_network.get_mut(network)
            && let Ok(at) = addresses.binary_search(address)
        {
            addresses.remove(at);
        }
    }
    for (network, address) in added {
        let addresses = by_network.entry(*network).or_default();
        if let Err(at) = addresses.binary_search(address) {
            addresses.insert(at, *address);
        }
    }
    by_network.retain(|_, addresses| !addresses.is_empty());
    by_network.values_mut().for_each(Vec::shrink_to_fit);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_that_shrinks_frees_the_room_of_its_backends() {
        let tasks = Vec::from_iter((0..1_000).map(TaskId));
        let fields = |task: &TaskId| (*task, Slot::Replica(1), NodeId(1), BTreeMap::new(), None);

        let mut backends = Vec::new();
        edit_backends(&mut backends, &[], tasks.iter().map(fields).collect());
        edit_backends(&mut backends, &tasks[1..], Vec::new());
        assert_eq!((backends.len(), backends.capacity()), (1, 1));
    }
}
