//! Checks the peers of a node against its view. A certificate alone is not enough, because it stays
//! valid after its node was removed or demoted.
use std::sync::Arc;

use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_core::view::NodeView;
use minicloud_node_transport::Certified;
use minicloud_node_transport::router::{MemberLinks, Members};
use tokio::sync::watch;

/// The members of the cluster, as a worker knows them. Managers use their state instead.
pub(super) struct ViewMembers(pub watch::Receiver<Arc<NodeView>>);

impl Members for ViewMembers {
    fn role(&self, certified: Certified) -> Option<Role> {
        role_in(&self.0.borrow(), certified)
    }

    fn is_raft_member(&self, _node: NodeId) -> bool {
        false
    }
}

/// Closes the connections of each node that disappears from the view. Runs until the session has ended.
pub(super) async fn disconnect_removed_nodes(
    mut views: watch::Receiver<Arc<NodeView>>,
    links: MemberLinks,
) {
    loop {
        let view = Arc::clone(&views.borrow_and_update());
        links.close_removed(|certified| role_in(&view, certified).is_none());

        let changed = views.wait_for(|next| !next.nodes.keys().eq(view.nodes.keys()));
        if changed.await.is_err() {
            return;
        }
    }
}

fn role_in(view: &NodeView, certified: Certified) -> Option<Role> {
    let listed = view.nodes.get(&certified.node).map(|node| node.role);
    certified.current_role(listed, view.index)
}
