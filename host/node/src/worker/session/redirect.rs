//! Answers nodes that ask a worker for the leader.
//!
//! A node that was offline for a long time may know only managers that have become workers.
use std::net::SocketAddr;

use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::HELLO_TIMEOUT;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use super::{Manager, SessionHandle, SessionStatus};
use crate::manager::dispatcher::message::{ToLeader, ToNode};

/// Names the leader to nodes that look for it. On managers, the dispatcher does this.
pub struct Redirect(pub SessionHandle);

impl Redirect {
    /// Returns the leader, if this node has a session with it.
    fn leader(&self) -> Option<(NodeId, SocketAddr)> {
        let SessionStatus::Connected(Manager { node, address }) = *self.0.status().borrow() else {
            return None;
        };
        let view = self.0.view().borrow().clone();
        if let Some(node) = node {
            // The leader may have moved since this node learned its address.
            return Some((
                node,
                view.nodes.get(&node).map_or(address, |row| row.address),
            ));
        }

        let mut nodes = view.nodes.values();
        let leader = nodes.find(|node| node.address == address)?;
        Some((leader.id, address))
    }
}

#[async_trait]
impl StreamService for Redirect {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let answer = match timeout(HELLO_TIMEOUT, frame::read(&mut stream)).await {
            Ok(Ok(Some(ToLeader::Hello(_)))) => ToNode::NotLeader {
                leader: self.leader(),
            },
            Ok(Ok(Some(ToLeader::Locate))) => {
                let view = self.0.view().borrow().clone();
                let address = view.nodes.get(&peer.node).map(|node| node.address);
                let leader = self.leader();
                ToNode::Located { address, leader }
            }
            _ => return stream.reset(),
        };

        if frame::write(&mut stream, &answer).await.is_ok() {
            let _ = stream.shutdown().await;
        }
    }
}
