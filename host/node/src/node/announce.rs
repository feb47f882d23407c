//! Tells other nodes where this manager is. Usually they connect to it, but they cannot if it has
//! moved and no other manager knows its address.
//!
//! A call is a link to a node, whose first frame contains the address; see `transport::peers`. The
//! node answers with the address that it has for this manager. If that is another one, and a process
//! with the identity of this manager runs there, this node is a copy.
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use futures::{StreamExt, stream};
use minicloud_core::id::NodeId;
use minicloud_core::state::{Node, Role};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::{PeerError, Peers};
use minicloud_node_transport::{LinkError, StreamKind, frame};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::copies::Twin;
use super::member::Member;
use crate::addresses::CurrentAddresses;
use crate::limits::{CALL_INTERVAL, CALLS_MAX, FORMER_ADDRESS_CALLS_MAX, SESSION_RETRY_DELAY_MAX};
use crate::manager::dispatcher::message::{ToLeader, ToNode};
use crate::worker::session::{SessionHandle, SessionStatus};

pub(super) struct Announcer {
    pub member: Arc<Member>,
    pub session: SessionHandle,
    pub addresses: watch::Receiver<CurrentAddresses>,
}

/// Why a round of calls is due.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occasion {
    Started,
    Moved,
    Interval,
}

/// The result of a call.
enum Called {
    /// The node has this address for the caller.
    KnowsAddress(SocketAddr),
    /// The node belongs to another epoch of the cluster, for example. Further calls are useless.
    Refused,
    NoAnswer,
}

impl Announcer {
    /// Calls nodes while this node is a manager. Returns if it is a copy, or stops.
    pub(super) async fn run(mut self) {
        let mut refusing = BTreeSet::new();
        let mut former_calls = 0;
        let mut occasion = match self.addresses.borrow().former {
            Some(_) => Occasion::Moved,
            None => Occasion::Started,
        };

        loop {
            let announced = self.addresses.borrow().addresses.advertise;
            if occasion == Occasion::Moved {
                refusing.clear();
                former_calls = FORMER_ADDRESS_CALLS_MAX;
            }

            if let Some(cluster) = self.member.cluster.get() {
                let mut nodes = self.nodes_to_call(&cluster, occasion);
                nodes.retain(|node| !refusing.contains(&node.id));
                let mut suspects = self.call_all(nodes, &mut refusing).await;

                // No other node can name the original of a single node, which may still be booting.
                if cluster.state().nodes.len() == 1 && former_calls > 0 {
                    former_calls -= 1;
                    let former = self.addresses.borrow().former;
                    suspects.extend(former.map(|address| (address, Vec::new())));
                }
                for (address, witnesses) in suspects {
                    if self.yields_to_twin(address, witnesses).await {
                        return self.session.refuse_as_copy(address);
                    }
                }
            }

            let moved = self
                .addresses
                .wait_for(|now| now.addresses.advertise != announced);
            occasion = match timeout(CALL_INTERVAL, moved).await {
                Ok(Ok(_)) => Occasion::Moved,
                Ok(Err(_)) => return,
                Err(_) => Occasion::Interval,
            };
        }
    }

    /// Whether this process must stop, because its original runs at `address`. The `witnesses` have
    /// named that address.
    async fn yields_to_twin(&self, address: SocketAddr, witnesses: Vec<Arc<Node>>) -> bool {
        let peers = &self.member.peers;
        let before = peers.local().address();
        let Some(twin) = Twin::find(peers, address).await else {
            return false;
        };
        if [before, peers.local().address()].contains(&twin.advertised) {
            return false;
        }

        // The twin may have started during the attempt to connect, after the witnesses have learned
        // of a move. Then the twin is the second one.
        if !witnesses.is_empty() {
            let named = self.call_all(witnesses, &mut BTreeSet::new()).await;
            if !named.contains_key(&address) {
                return false;
            }
        }

        // A slow witness can outlast the first stream.
        let Some(twin) = Twin::find(peers, address).await else {
            return false;
        };
        let standing = self.session.standing();
        standing.offer(twin.accepts_to_continue()).await
    }

    fn nodes_to_call(&self, cluster: &Cluster, occasion: Occasion) -> Vec<Arc<Node>> {
        let state = cluster.state();
        let is_leading = cluster.leadership().borrow().leading;
        let has_session = has_session(&self.session);
        let is_only_manager = state.managers() == 1;

        let is_due = |node: &Node| match occasion {
            Occasion::Moved => true,
            Occasion::Started => node.role == Role::Manager || is_only_manager,
            Occasion::Interval if is_leading => !node.is_ready(),
            Occasion::Interval => node.role == Role::Manager && !has_session,
        };
        let own = self.member.peers.local().node();
        let others = state.nodes.values().filter(|node| node.id != own);

        // The managers come first, because the quorum can depend on them.
        let mut nodes: Vec<_> = others.filter(|node| is_due(node)).cloned().collect();
        nodes.sort_by_key(|node| node.role != Role::Manager);
        nodes
    }

    /// Returns the other addresses that the nodes have for this manager, each with those nodes.
    async fn call_all(
        &self,
        nodes: Vec<Arc<Node>>,
        refusing: &mut BTreeSet<NodeId>,
    ) -> BTreeMap<SocketAddr, Vec<Arc<Node>>> {
        let peers = &self.member.peers;
        let mut calls = Vec::new();
        for node in nodes {
            calls.push(async move { (call(peers, &node).await, node) });
        }

        let mut others: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut calls = stream::iter(calls).buffer_unordered(CALLS_MAX);
        while let Some((called, node)) = calls.next().await {
            match called {
                Called::KnowsAddress(address) => others.entry(address).or_default().push(node),
                Called::Refused => _ = refusing.insert(node.id),
                Called::NoAnswer => {}
            }
        }
        others.remove(&peers.local().address());
        others
    }
}

async fn call(peers: &Peers, node: &Node) -> Called {
    let opening = peers.open_once(node.id, node.address, node.role, StreamKind::Dispatcher);
    let mut stream = match opening.await {
        Ok((stream, _)) => stream,
        Err(PeerError::Link(LinkError::Refused { .. })) => return Called::Refused,
        Err(error) => {
            debug!(node = %node.id, %error, "cannot call a node");
            return Called::NoAnswer;
        }
    };

    match timeout(QUERY_TIMEOUT, frame::ask(&mut stream, &ToLeader::Locate)).await {
        Ok(Ok(ToNode::Located {
            address: Some(address),
            ..
        })) => Called::KnowsAddress(address),
        _ => Called::NoAnswer,
    }
}

/// Connects to the manager that the user has named, until the node has a session. Each of the two
/// nodes then knows the address of the other one.
pub(super) async fn introduce(peers: Peers, session: SessionHandle, manager: SocketAddr) {
    while !has_session(&session) {
        if let Err(error) = peers.open_at(manager, StreamKind::Dispatcher).await {
            debug!(%manager, %error, "cannot connect to the manager that the user has named");
        }
        sleep(SESSION_RETRY_DELAY_MAX).await;
    }
}

fn has_session(session: &SessionHandle) -> bool {
    matches!(*session.status().borrow(), SessionStatus::Connected(_))
}
