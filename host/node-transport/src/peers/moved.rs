//! Reaches nodes that have a new address before the cluster has recorded it. Without a quorum, the
//! cluster cannot record anything, and the node that has moved may be needed for the quorum.
//!
//! A node names its address in the first frame of each link. If that is not the known address, it
//! becomes the node's alternative address. The known one is still tried first: if the node answers
//! there, the alternative belongs to a copy of it.
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;

use futures::future::{Either, select};
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use tokio::time::timeout;

use super::{PeerError, Peers, Target};
use crate::limits::KNOWN_ADDRESS_HEAD_START;
use crate::{BoxStream, Peer, StreamKind};

impl Peers {
    /// Records what a peer has said about itself on a new link.
    pub(crate) fn heard_from(&self, peer: Peer) {
        if peer.node == self.local().node() {
            return;
        }

        let known = self.endpoint(peer.node).map(|(address, _)| address);
        let known = known.unwrap_or(peer.address);
        let mut table = self.shared.table.lock();
        table.learned.insert(peer.node, (known, peer.role));

        if known == peer.address {
            table.alternatives.remove(&peer.node);
        } else if table.alternatives.insert(peer.node, peer.address) != Some(peer.address) {
            // The links to the old address seem open until they time out.
            let old = Target::Node(peer.node);
            table.connections.retain(|(target, _), _| *target != old);
        }
    }

    /// Gives this node a new address. New streams use new links, which name it to the peers.
    pub fn move_to(&self, address: SocketAddr) {
        let local = self.local();
        local.set_address(address);
        self.learn(local.node(), address, local.role());
        self.redial();
    }

    /// Opens a stream on a link of its own, which ends with the stream.
    pub async fn open_once(
        &self,
        node: NodeId,
        address: SocketAddr,
        role: Role,
        kind: StreamKind,
    ) -> Result<(BoxStream, Peer), PeerError> {
        self.open_on(&Arc::default(), address, Some(node), role, kind)
            .await
    }
}

/// Returns the first attempt that succeeds. `alternative` starts when `known` has failed, or after
/// [`KNOWN_ADDRESS_HEAD_START`].
pub async fn first_to_connect<T, E>(
    known: impl Future<Output = Result<T, E>>,
    alternative: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let mut known = pin!(known);
    match timeout(KNOWN_ADDRESS_HEAD_START, &mut known).await {
        Ok(Ok(connected)) => return Ok(connected),
        Ok(Err(_)) => return alternative.await,
        Err(_) => {}
    }

    match select(known, pin!(alternative)).await {
        Either::Left((Ok(connected), _)) | Either::Right((Ok(connected), _)) => Ok(connected),
        Either::Left((Err(_), alternative)) => alternative.await,
        Either::Right((Err(_), known)) => known.await,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    type Attempt = Result<&'static str, ()>;

    async fn after(millis: u64, result: Attempt) -> Attempt {
        tokio::time::sleep(Duration::from_millis(millis)).await;
        result
    }

    #[tokio::test(start_paused = true)]
    async fn the_known_address_wins_unless_it_fails_or_is_silent() {
        let (known, other) = (Ok("known"), Ok("other"));
        for (first, second, expected) in [
            (after(100, known), after(0, other), known),
            (after(0, Err(())), after(900, other), other),
            (after(2_000, known), after(10, other), other),
            (after(2_000, known), after(10, Err(())), known),
            (after(500, Err(())), after(900, other), other),
            (after(500, Err(())), after(900, Err(())), Err(())),
        ] {
            assert_eq!(first_to_connect(first, second).await, expected);
        }
    }
}
