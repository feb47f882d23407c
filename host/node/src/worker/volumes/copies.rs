//! Connects the copies of volumes with the other nodes and with the session of this one.
use std::io;

use async_trait::async_trait;
use minicloud_core::copies::Proposal;
use minicloud_core::id::NodeId;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{BoxStream, StreamKind};
use minicloud_node_volumes::Host;

use crate::worker::session::SessionHandle;

pub(crate) struct NodeHost {
    pub(crate) peers: Peers,
    pub(crate) session: SessionHandle,
}

#[async_trait]
impl Host for NodeHost {
    async fn open(&self, node: NodeId, kind: StreamKind) -> io::Result<BoxStream> {
        self.peers.open(node, kind).await.map_err(io::Error::other)
    }

    fn propose(&self, proposal: Proposal) {
        self.session.propose(proposal);
    }
}
