//! Opens the link of a connection, once for all callers.
//!
//! A handshake costs each side milliseconds of CPU time, and all nodes may connect to one manager at
//! once. If they gave up before it is their turn, the manager would only work on handshakes that were
//! abandoned, and the next attempts would keep it so. An attempt therefore outlasts its callers if
//! the peer has answered, or if the cluster is large. In a small one, a silent peer is more likely
//! away, and a new attempt notices its return sooner than the retransmissions of an old one.
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{Connection, Linked, Peers, first_to_connect};
use crate::limits::{CONNECT_TIMEOUT, HANDSHAKE_TIMEOUT, HANDSHAKE_WAIT_PER_NODE};
use crate::{LinkError, LinkKind, hello};

impl Peers {
    /// Returns the open link, or opens it. Waits at most [`CONNECT_TIMEOUT`].
    pub(super) async fn link(
        &self,
        connection: &Arc<Connection>,
        address: SocketAddr,
        node: Option<NodeId>,
        role: Role,
        link_kind: LinkKind,
    ) -> Result<Linked, LinkError> {
        if let Some(link) = connection.ready()? {
            return Ok(link);
        }

        let opening = async {
            let dialling = connection.dialling.clone().lock_owned().await;
            if let Some(link) = connection.ready()? {
                return Ok(link);
            }

            // A separate task opens the link. If this caller gives up early, the link is still
            // opened for the next one.
            let (peers, connection) = (self.clone(), connection.clone());
            let dialled = tokio::spawn(async move {
                let _dialling = dialling;
                connection.settle(peers.dial(address, node, role, link_kind).await)
            });
            dialled.await.map_err(|error| LinkError::Unreachable {
                address,
                reason: error.to_string(),
            })?
        };

        let opened = timeout(CONNECT_TIMEOUT, opening).await;
        opened.map_err(|_| no_answer(address))?
    }

    async fn dial(
        &self,
        address: SocketAddr,
        node: Option<NodeId>,
        role: Role,
        link_kind: LinkKind,
    ) -> Result<Linked, LinkError> {
        let connect = |address| self.shared.transport.connect(address, node, role);
        let alternative = node.and_then(|node| {
            let table = self.shared.table.lock();
            table.alternatives.get(&node).copied()
        });
        let connecting = async {
            match alternative.filter(|other| *other != address) {
                Some(other) => first_to_connect(connect(address), connect(other)).await,
                None => connect(address).await,
            }
        };

        let link = tokio::select! {
            biased;
            link = connecting => link?,
            () = self.give_up(address) => return Err(no_answer(address)),
        };

        let greeting = hello::send_hello(&*link, &self.shared.local, link_kind);
        let greeted = timeout(HANDSHAKE_TIMEOUT, greeting).await;
        let peer = greeted.map_err(|_| no_answer(address))??;
        Ok((Arc::from(link), peer))
    }

    /// Returns how long the handshakes of the other nodes can delay one.
    pub(crate) fn handshake_delay_max(&self) -> Duration {
        let nodes = self.shared.table.lock().members.len() as u32;
        (HANDSHAKE_WAIT_PER_NODE * nodes).min(HANDSHAKE_TIMEOUT)
    }

    /// Returns when the handshakes of other nodes can no longer explain the silence of a peer.
    async fn give_up(&self, address: SocketAddr) {
        let deadline = Instant::now() + self.handshake_delay_max();

        sleep(CONNECT_TIMEOUT).await;
        while Instant::now() < deadline && !self.shared.transport.is_closed(address).await {
            sleep_until(deadline.min(Instant::now() + CONNECT_TIMEOUT)).await;
        }
    }
}

fn no_answer(address: SocketAddr) -> LinkError {
    let reason = "no answer".into();
    LinkError::Unreachable { address, reason }
}
