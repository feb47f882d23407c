//! The index of the view that each node has acknowledged. The code here is pure.
use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use minicloud_core::difference::changed_rows;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, Node};

#[derive(Debug, Default)]
pub(super) struct Acknowledgements {
    by_node: BTreeMap<NodeId, Index>,
    nodes: OrdMap<NodeId, Arc<Node>>,
    /// The number of live nodes at each index. No number is 0.
    counts: BTreeMap<Index, usize>,
}

impl Acknowledgements {
    pub(super) fn set(&mut self, node: NodeId, index: Index) {
        let old = self.by_node.insert(node, index).unwrap_or_default();
        if old != index && self.nodes.get(&node).is_some_and(|row| row.is_ready()) {
            self.count(index);
            self.uncount(old);
        }
    }

    /// Takes from the state which nodes are live.
    pub(super) fn set_nodes(&mut self, state: &ClusterState) {
        let before = std::mem::replace(&mut self.nodes, state.nodes.clone());
        for (node, old, new) in changed_rows(&before, &state.nodes) {
            let index = self.by_node.get(node).copied().unwrap_or_default();
            if new.is_some_and(|row| row.is_ready()) {
                self.count(index);
            }
            if old.is_some_and(|row| row.is_ready()) {
                self.uncount(index);
            }
        }
    }

    /// Returns the highest index that all live nodes have acknowledged. This is 0 if a live node
    /// has not acknowledged any view in this term, because its routes are unknown.
    pub(super) fn lowest(&self) -> Index {
        self.counts.keys().next().copied().unwrap_or_default()
    }

    fn count(&mut self, index: Index) {
        *self.counts.entry(index).or_default() += 1;
    }

    fn uncount(&mut self, index: Index) {
        if let Some(count) = self.counts.remove(&index).filter(|count| *count > 1) {
            self.counts.insert(index, count - 1);
        }
    }
}

/// The views that one session has sent, and how far the node has acknowledged them.
///
/// A view without changes for the node is not sent. It counts as acknowledged together with the
/// view that was sent before it.
#[derive(Debug, Default)]
pub(super) struct Window {
    /// The index of the last view that was sent.
    sent: Index,
    /// Nothing has changed for the node between `sent` and this index.
    unchanged_until: Index,
    acknowledged: Index,
}

impl Window {
    pub(super) fn sent(&mut self, index: Index) {
        self.sent = index;
        self.unchanged_until = index;
    }

    /// Records that nothing has changed for the node up to `index`.
    pub(super) fn unchanged_until(&mut self, index: Index) {
        self.unchanged_until = index;
    }

    pub(super) fn acknowledged(&mut self, index: Index) {
        self.acknowledged = index.min(self.sent);
    }

    /// Returns the latest index at which the view of the node is known to be current.
    pub(super) fn current(&self) -> Index {
        if self.acknowledged == self.sent {
            self.unchanged_until
        } else {
            self.acknowledged
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledged_view_stays_current_until_something_changes() {
        let mut window = Window::default();
        window.sent(Index(5));
        assert_eq!(window.current(), Index(0));
        window.unchanged_until(Index(7));
        window.acknowledged(Index(5));
        assert_eq!(window.current(), Index(7));
        window.unchanged_until(Index(8));
        assert_eq!(window.current(), Index(8));

        window.sent(Index(9));
        assert_eq!(window.current(), Index(5));
        window.acknowledged(Index(99));
        assert_eq!(window.current(), Index(9));
    }
}
