//! Computes the difference between two views, and applies it.
use std::sync::Arc;

use imbl::OrdMap;

use crate::difference::changed_rows;
use crate::id::Index;

use super::{NodeView, ViewDelta};

/// The error if a delta does not start at the index of the view. The node must request a complete
/// view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the delta starts at index {from}, but the view is at index {have}")]
pub struct ViewMismatch {
    pub have: Index,
    pub from: Index,
}

/// Returns the difference between `old` and `new`. If `old` is the default view, the delta is
/// complete, and its `from` is 0.
pub fn delta(old: &NodeView, new: &NodeView) -> ViewDelta {
    let (tasks_put, tasks_dropped) = difference(&old.tasks, &new.tasks);
    let (networks_put, networks_dropped) = difference(&old.routes.networks, &new.routes.networks);
    let (services_put, services_dropped) = difference(&old.routes.services, &new.routes.services);
    let (nodes_put, nodes_dropped) = difference(&old.nodes, &new.nodes);
    let (volumes_put, volumes_dropped) = difference(&old.volumes, &new.volumes);
    ViewDelta {
        from: old.index,
        to: new.index,
        tasks_put,
        tasks_dropped,
        networks_put,
        networks_dropped,
        services_put,
        services_dropped,
        nodes_put,
        nodes_dropped,
        volumes_put,
        volumes_dropped,
        egress: (old.routes.egress != new.routes.egress).then(|| Arc::clone(&new.routes.egress)),
        monitoring: (old.routes.monitoring != new.routes.monitoring)
            .then(|| Arc::clone(&new.routes.monitoring)),
        https: (old.routes.https != new.routes.https).then(|| Arc::clone(&new.routes.https)),
    }
}

impl ViewDelta {
    /// Whether only the index changed.
    pub fn is_empty(&self) -> bool {
        self.tasks_put.is_empty()
            && self.tasks_dropped.is_empty()
            && self.networks_put.is_empty()
            && self.networks_dropped.is_empty()
            && self.services_put.is_empty()
            && self.services_dropped.is_empty()
            && self.nodes_put.is_empty()
            && self.nodes_dropped.is_empty()
            && self.volumes_put.is_empty()
            && self.volumes_dropped.is_empty()
            && self.egress.is_none()
            && self.https.is_none()
            && self.monitoring.is_none()
    }
}

impl NodeView {
    /// Updates the view. A complete delta, whose `from` is 0, replaces it. The `from` of any other
    /// delta must be the index of the view.
    pub fn apply(&mut self, delta: ViewDelta) -> Result<(), ViewMismatch> {
        if delta.from == Index(0) {
            *self = NodeView::default();
        } else if delta.from != self.index {
            return Err(ViewMismatch {
                have: self.index,
                from: delta.from,
            });
        }

        merge(
            &mut self.tasks,
            delta.tasks_put,
            delta.tasks_dropped,
            |row| row.id,
        );
        merge(
            &mut self.routes.networks,
            delta.networks_put,
            delta.networks_dropped,
            |row| row.id,
        );
        merge(
            &mut self.routes.services,
            delta.services_put,
            delta.services_dropped,
            |row| row.id,
        );
        merge(
            &mut self.nodes,
            delta.nodes_put,
            delta.nodes_dropped,
            |row| row.id,
        );
        merge(
            &mut self.volumes,
            delta.volumes_put,
            delta.volumes_dropped,
            |row| row.id,
        );

        if let Some(egress) = delta.egress {
            self.routes.egress = egress;
        }
        if let Some(monitoring) = delta.monitoring {
            self.routes.monitoring = monitoring;
        }
        if let Some(https) = delta.https {
            self.routes.https = https;
        }

        self.index = delta.to;
        self.routes.index = delta.to;
        Ok(())
    }
}

fn merge<K: Copy + Ord, V>(
    map: &mut OrdMap<K, Arc<V>>,
    put: Vec<Arc<V>>,
    dropped: Vec<K>,
    key: impl Fn(&V) -> K,
) {
    for gone in dropped {
        map.remove(&gone);
    }
    for row in put {
        map.insert(key(&row), row);
    }
}

/// Returns the rows of `new` that are missing or different in `old`, and the keys that only `old`
/// has.
fn difference<K: Copy + Ord, V: PartialEq>(
    old: &OrdMap<K, Arc<V>>,
    new: &OrdMap<K, Arc<V>>,
) -> (Vec<Arc<V>>, Vec<K>) {
    let (mut put, mut dropped) = (Vec::new(), Vec::new());
    for (key, _, row) in changed_rows(old, new) {
        match row {
            Some(row) => put.push(Arc::clone(row)),
            None => dropped.push(*key),
        }
    }
    (put, dropped)
}
