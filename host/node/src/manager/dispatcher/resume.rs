//! Lets a session continue with the view that its node has from an earlier one.
//!
//! The node names the index of its view, and every manager keeps its recent states. The leader
//! builds the view at that index again, and sends only the difference from it.
//!
//! Checksums prove that both have the same rows. They differ if the state is no longer kept and the
//! view has changed since, or if the earlier leader ran another version. The node then gets a
//! complete view. The index is therefore only a hint, and safety does not depend on it.
//!
//! A complete view arrives in the order of its keys. If the transfer is interrupted, the node names
//! the last rows that it has, and gets the rest. A transfer can outlast the recent states, so the
//! leader keeps its view in [`FirstViews`], and asks the managers that could succeed it to keep its state.
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::hash::{DefaultHasher, Hasher};
use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;
use minicloud_core::difference::changed_rows;
use minicloud_core::id::{Index, NodeId, ServiceId, TaskId};
use minicloud_core::state::ClusterState;
use minicloud_core::view::{AssignedTask, NodeView, Routes, Views};
use minicloud_node_transport::frame;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::Dispatcher;
use super::common::Base;
use super::message::Hello;
use super::sent::Sent;
use crate::limits::{FIRST_VIEW_KEPT, KEEP_STATE_INTERVAL};

/// Describes the rows that a node has. The default describes none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fingerprint {
    pub(super) index: Index,
    last_node: Option<NodeId>,
    last_service: Option<ServiceId>,
    last_task: Option<TaskId>,
    /// The checksum of the rows that all nodes have.
    pub(super) common: u64,
    /// The checksum of the tasks and volumes of the node.
    own: u64,
}

/// Finds the views of nodes. Many nodes ask at the same time, and their views differ little. Each
/// search therefore starts from the previous one.
pub(super) struct Resumer {
    views: Views,
    checksums: Checksums,
    pub(super) used_at: Instant,
}

/// The first view of each node's latest session and its time, until the node acknowledges it.
#[derive(Default)]
pub(super) struct FirstViews(BTreeMap<NodeId, (NodeView, Instant)>);

/// A view with the sum of the hashes of its networks, services and nodes. The sum for a similar view
/// needs only the hashes of the rows that differ.
#[derive(Default)]
struct Checksums {
    view: NodeView,
    sum: u64,
}

impl Dispatcher {
    /// Returns what the node has from its earlier sessions.
    pub(super) fn resume(&self, node: NodeId, hello: &Hello) -> Sent {
        let fingerprint = &hello.fingerprint;
        let published = self.published.borrow().clone();
        let has_view = fingerprint.index > Index(0);
        let found = published.filter(|_| has_view).and_then(|now| {
            let state = self.replicated.recent_state(fingerprint.index);
            let mut resumer = self.resumer.lock();
            let resumer = resumer.get_or_insert_with(|| Resumer::new(&now.views));
            let first = self.first_views.lock().at(node, fingerprint.index);
            if let Some(view) = first.and_then(|view| resumer.part_of(view, fingerprint)) {
                return Some(view);
            }
            resumer.find(
                node,
                fingerprint,
                state.as_ref().unwrap_or(now.views.state()),
            )
        });
        match found {
            Some(view) => Sent::starting_from(view, Base::Resumed(fingerprint.common)),
            None => Sent::starting_from(NodeView::default(), Base::Empty),
        }
    }

    /// Makes all managers keep the state at this index, until some time after this future is dropped.
    pub(super) async fn keep_state(&self, index: Index) -> Infallible {
        loop {
            self.replicated.keep_state(index);
            tokio::time::sleep(KEEP_STATE_INTERVAL).await;
        }
    }
}

impl Fingerprint {
    pub(crate) fn of(view: &NodeView) -> Fingerprint {
        Checksums::default().fingerprint(view)
    }
}

impl Resumer {
    fn new(views: &Views) -> Resumer {
        Resumer {
            views: views.clone(),
            checksums: Checksums::default(),
            used_at: Instant::now(),
        }
    }

    /// Returns the view with this fingerprint, if it is that of the node in `state`.
    fn find(
        &mut self,
        node: NodeId,
        wanted: &Fingerprint,
        state: &ClusterState,
    ) -> Option<NodeView> {
        self.views.update(state);
        self.part_of(self.views.of(node), wanted)
    }

    /// Returns the first rows of `view`, if they have this fingerprint.
    fn part_of(&mut self, mut view: NodeView, wanted: &Fingerprint) -> Option<NodeView> {
        self.used_at = Instant::now();
        view.index = wanted.index;
        // The networks and the settings arrive with the first node.
        if wanted.last_node.is_none() {
            view.routes = Routes::default();
        }
        drop_after(&mut view.nodes, wanted.last_node);
        drop_after(&mut view.routes.services, wanted.last_service);
        drop_after(&mut view.tasks, wanted.last_task);
        (self.checksums.fingerprint(&view) == *wanted).then_some(view)
    }
}

impl FirstViews {
    pub(super) fn keep(&mut self, node: NodeId, view: NodeView) {
        self.0.insert(node, (view, Instant::now()));
    }

    fn at(&self, node: NodeId, index: Index) -> Option<NodeView> {
        let (view, _) = self.0.get(&node)?;
        (view.index == index).then(|| view.clone())
    }

    pub(super) fn acknowledged(&mut self, node: NodeId, index: Index) {
        if self
            .0
            .get(&node)
            .is_some_and(|(view, _)| view.index <= index)
        {
            self.0.remove(&node);
        }
    }

    pub(super) fn forget_old(&mut self) {
        self.0
            .retain(|_, (_, since)| since.elapsed() < FIRST_VIEW_KEPT);
    }
}

impl Checksums {
    fn fingerprint(&mut self, view: &NodeView) -> Fingerprint {
        let (old, routes) = (
            std::mem::replace(&mut self.view, view.clone()),
            &view.routes,
        );
        self.update(&old.nodes, &view.nodes);
        self.update(&old.routes.networks, &routes.networks);
        self.update(&old.routes.services, &routes.services);
        let settings = hash(&(&routes.egress, &routes.https, &routes.monitoring));

        // The node changes the start time to its own clock.
        let tasks = view.tasks.values().map(|task| {
            hash(&AssignedTask {
                start_at_ms: None,
                start_in_ms: None,
                ..AssignedTask::clone(task)
            })
        });
        let own = tasks.chain(view.volumes.values().map(hash));

        Fingerprint {
            index: view.index,
            last_node: view.nodes.get_max().map(|(id, _)| *id),
            last_service: routes.services.get_max().map(|(id, _)| *id),
            last_task: view.tasks.get_max().map(|(id, _)| *id),
            common: self.sum.wrapping_add(settings),
            own: own.fold(0, u64::wrapping_add),
        }
    }

    fn update<K: Ord, V: PartialEq + Serialize>(
        &mut self,
        old: &OrdMap<K, Arc<V>>,
        new: &OrdMap<K, Arc<V>>,
    ) {
        for (_, old, new) in changed_rows(old, new) {
            let (old, new) = (old.map_or(0, hash), new.map_or(0, hash));
            self.sum = self.sum.wrapping_sub(old).wrapping_add(new);
        }
    }
}

/// Another version of Rust may have another hash function. Its nodes then get complete views.
fn hash<T: Serialize>(row: &T) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(&frame::encode(row).expect("the rows of a view can be encoded"));
    hasher.finish()
}

/// Without a last key, this drops all rows.
fn drop_after<K: Copy + Ord, V: Clone>(map: &mut OrdMap<K, V>, last: Option<K>) {
    let later = (
        last.map_or(Bound::Unbounded, Bound::Excluded),
        Bound::Unbounded,
    );
    for key in Vec::from_iter(map.range::<_, K>(later).map(|(key, _)| *key)) {
        map.remove(&key);
    }
}
