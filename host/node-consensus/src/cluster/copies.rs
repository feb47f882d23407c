//! Reports a refused copy of a node in the events of all managers. The state does not change, so the
//! event does not come from the log: the manager that has refused the copy sends it to the others.
use std::net::SocketAddr;

use minicloud_core::event::{Event, Subject};
use minicloud_core::id::NodeId;

use super::Cluster;
use super::forward::Call;

impl Cluster {
    /// Returns at once. A manager that is unreachable lacks the event.
    pub fn report_copy(&self, node: NodeId, copy: SocketAddr) {
        self.add_copy_event(node, copy);
        self.notify_managers(|| Call::CopyRefused { node, copy });
    }

    pub(super) fn add_copy_event(&self, node: NodeId, copy: SocketAddr) {
        let state = self.state();
        let Some(row) = state.nodes.get(&node) else {
            return;
        };

        self.events().push_after_last(Event {
            index: state.index,
            number: 0,
            at_ms: self.shared.env.now(),
            subject: Subject::Node,
            action: "copy_refused".into(),
            id: node.to_string(),
            name: row.hostname.clone(),
            service: None,
            node: Some(row.hostname.clone()),
            detail: format!(
                "a second machine runs a copy of its data directory, with the address {copy}; run 'minicloud leave' there, and join it as a new node"
            ),
        });
    }
}
