//! The nodes that may have a copy of a component, according to the view of this node.
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node_base::env::Random;
use minicloud_node_transport::peers::{PeerError, Peers};
use minicloud_node_transport::{BoxStream, StreamKind};

use crate::worker::images::BlobPeers;
use crate::worker::session::SessionHandle;

pub(super) struct ViewPeers {
    pub peers: Peers,
    pub session: SessionHandle,
    pub random: Arc<dyn Random>,
}

impl ViewPeers {
    /// Returns the live nodes with this role, without this node itself.
    fn live(&self, role: Role) -> Vec<NodeId> {
        let view = Arc::clone(&self.session.view().borrow());
        let own = self.peers.local().node();
        view.nodes
            .values()
            .filter(|node| node.live && node.role == role && node.id != own)
            .map(|node| node.id)
            .collect()
    }
}

#[async_trait]
impl BlobPeers for ViewPeers {
    fn managers(&self) -> Vec<NodeId> {
        self.live(Role::Manager)
    }

    fn others(&self) -> Vec<NodeId> {
        self.live(Role::Worker)
    }

    fn random(&self) -> u64 {
        self.random.next_u64()
    }

    async fn open(&self, node: NodeId) -> Result<BoxStream, PeerError> {
        self.peers.open(node, StreamKind::Blob).await
    }
}
