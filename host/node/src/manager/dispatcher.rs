//! The leader's side of the sessions with all nodes. It sends views, and receives heartbeats, task
//! statuses and acknowledgements.
//!
//! Every manager runs a dispatcher, but only the leader serves sessions. The other managers answer
//! with the address of the leader.
//!
//! A part of the view is the same for all nodes. The dispatcher builds it once for each state that
//! it publishes. Each session builds the rest, and only when its stream can take more data. A slow
//! node therefore gets one merged delta instead of a queue of deltas.
//!
//! Task statuses become `ReportStatus` commands. A session proposes one command at a time, so
//! statuses that arrive in the meantime are proposed together.
//!
//! ```text
//! let dispatcher = Dispatcher::new(options);
//! router.stream(StreamKind::Dispatcher, Allow::Members, dispatcher.clone());
//! tokio::spawn(dispatcher.run(shutdown));
//! ```
use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use imbl::OrdMap;
use minicloud_core::command::Command;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::limits::HEARTBEAT_INTERVAL;
use minicloud_core::state::ClusterState;
use minicloud_core::view::{self, NodeEndpoint, Routes};
use minicloud_node_base::env::Clock;
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_node_consensus::replicated::ReplicatedState;
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::HELLO_TIMEOUT;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use crate::limits::SESSION_CATCH_UP_MAX;
use crate::manager::liveness::LivenessHandle;
use crate::manager::pacing::pause_between_rounds;

mod acknowledgements;
mod copies;
pub(crate) mod message;
mod pieces;
mod sent;
mod serve;
mod standing;

use acknowledgements::Acknowledgements;
use copies::{Holder, Sessions};
use message::{Hello, ToLeader, ToNode};
pub(crate) use standing::Standing;

pub struct DispatcherOptions {
    pub replicated: Arc<dyn ReplicatedState>,
    /// The handle that the leader's loop also uses.
    pub liveness: LivenessHandle,
    pub clock: Arc<dyn Clock>,
}

/// Serves the sessions of all nodes while this manager is the leader.
pub struct Dispatcher {
    replicated: Arc<dyn ReplicatedState>,
    liveness: LivenessHandle,
    clock: Arc<dyn Clock>,
    /// `None` while this node is not the leader.
    published: watch::Sender<Option<Arc<Published>>>,
    acknowledgements: Mutex<Acknowledgements>,
    /// The highest index that all live nodes have acknowledged.
    acknowledged: watch::Sender<Index>,
    sessions: Sessions,
    standing: Standing,
}

/// A state of the cluster, and the parts of the view that are the same for all nodes.
struct Published {
    term: u64,
    state: ClusterState,
    routes: Routes,
    nodes: OrdMap<NodeId, Arc<NodeEndpoint>>,
}

impl Dispatcher {
    pub fn new(options: DispatcherOptions) -> Arc<Self> {
        Self::with_standing(options, Standing::default())
    }

    pub(crate) fn with_standing(options: DispatcherOptions, standing: Standing) -> Arc<Self> {
        Arc::new(Dispatcher {
            replicated: options.replicated,
            liveness: options.liveness,
            clock: options.clock,
            published: watch::Sender::default(),
            acknowledgements: Mutex::default(),
            acknowledged: watch::Sender::default(),
            sessions: Sessions::default(),
            standing,
        })
    }

    /// Publishes the state to the sessions whenever it changes, while this node is the leader.
    /// Returns when `shutdown` is cancelled.
    pub async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        let _ = shutdown
            .run_until_cancelled(self.publish_while_leading())
            .await;
        self.published.send_replace(None);
    }

    async fn publish_while_leading(&self) {
        let mut leadership = self.replicated.leadership();
        while let Ok(now) = leadership.wait_for(|now| now.leading).await.map(|now| *now) {
            info!(term = now.term, "serving sessions");
            self.liveness.begin(now.term);
            *self.acknowledgements.lock() = Acknowledgements::default();
            self.acknowledged.send_replace(Index(0));

            let over = leadership.wait_for(|later| !later.leading || later.term != now.term);
            tokio::select! {
                over = over => if over.is_err() { return },
                () = self.publish(now.term) => return,
            }
            self.published.send_replace(None);
        }
    }

    /// Returns when the replicated state is closed.
    async fn publish(&self, term: u64) {
        let mut changes = self.replicated.changes();
        let mut routes = Routes::default();
        let mut nodes = OrdMap::new();
        loop {
            let started = Instant::now();
            changes.borrow_and_update();

            let state = self.replicated.state();
            routes = view::routes_from(&routes, &state);
            nodes = view::endpoints_from(&nodes, &state);
            let published = Published {
                term,
                state,
                routes: routes.clone(),
                nodes: nodes.clone(),
            };
            self.published.send_replace(Some(Arc::new(published)));
            self.raise_acknowledged();

            pause_between_rounds(started).await;
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Records that the view of the node is current at this index.
    fn acknowledge(&self, node: NodeId, index: Index) {
        self.acknowledgements.lock().set(node, index);
        self.raise_acknowledged();
    }

    /// Calculates again which index all live nodes have acknowledged. The published index only
    /// rises.
    fn raise_acknowledged(&self) {
        let Some(published) = self.published.borrow().clone() else {
            return;
        };

        let lowest = self.acknowledgements.lock().lowest(&published.state);
        self.acknowledged.send_if_modified(|index| {
            let rises = lowest > *index;
            if rises {
                *index = lowest;
            }
            rises
        });
    }

    /// Returns the state with which the session of this node starts. The error is the answer to a
    /// node that gets no session.
    async fn admit(&self, peer: &Peer, hello: &Hello) -> Result<Arc<Published>, ToNode> {
        if !self.replicated.leadership().borrow().leading {
            return Err(self.not_leader());
        }

        let published = self
            .caught_up(hello.seen)
            .await
            .ok_or(ToNode::NotLeader { leader: None })?;

        if !published.state.nodes.contains_key(&peer.node) {
            return Err(ToNode::Refused {
                reason: format!(
                    "node {} is not a member of this cluster; it may have been removed",
                    peer.node
                ),
            });
        }
        Ok(published)
    }

    /// Makes the sender of `hello` the holder of the node's session, unless it is a copy of the node.
    async fn claim(
        &self,
        node: NodeId,
        term: u64,
        hello: &Hello,
        stream: &mut BoxStream,
    ) -> Result<Arc<Holder>, ToNode> {
        let mut claim = std::pin::pin!(self.sessions.claim(node, hello));
        let original = loop {
            match timeout(HEARTBEAT_INTERVAL, &mut claim).await {
                Ok(Ok(holder)) => return Ok(holder),
                Ok(Err(original)) => break original,
                Err(_) => self.liveness.record_heartbeat(term, node),
            }

            // Without a message, the node would look for another leader.
            if frame::write(stream, &ToNode::Heard).await.is_err() {
                return Err(ToNode::NotLeader { leader: None });
            }
        };

        self.report_copy(node, hello.address);
        Err(match hello.process {
            Some(_) => ToNode::Copy { original },
            None => ToNode::Refused {
                reason: format!(
                    "this data directory is a copy of node {node}, which already runs at {original}; remove it, and join this machine as a new node"
                ),
            },
        })
    }

    fn report_copy(&self, node: NodeId, copy: SocketAddr) {
        if self.sessions.is_news(node, copy) {
            warn!(%node, %copy, "refused a second process with the data directory of a node");
            self.replicated.report_copy(node, copy);
        }
    }

    /// Records what the node says about itself, if that has changed.
    async fn describe(&self, node: NodeId, hello: &Hello) -> Result<(), ToNode> {
        let Some(row) = self.replicated.state().nodes.get(&node).cloned() else {
            return Ok(());
        };
        if row.hostname == hello.hostname
            && row.address == hello.address
            && row.description == hello.description
        {
            return Ok(());
        }

        let is_leader = self.replicated.leadership().borrow().leader == Some(node);
        if is_leader && row.address != hello.address {
            self.liveness.expect_after_move();
        }

        let describe = Command::DescribeNode {
            node,
            hostname: hello.hostname.clone(),
            address: hello.address,
            description: hello.description.clone(),
        };
        match self.replicated.propose(describe).await {
            Ok(_) => Ok(()),
            Err(ProposeError::Rejected(rejection)) => Err(ToNode::Refused {
                reason: rejection.to_string(),
            }),
            Err(error) => {
                debug!(%node, %error, "cannot update the description of a node");
                Err(ToNode::NotLeader { leader: None })
            }
        }
    }

    /// Waits for a state at or after the index `seen`, so that the node never gets an older view
    /// than it already has. Returns `None` if that takes too long.
    async fn caught_up(&self, seen: Index) -> Option<Arc<Published>> {
        let mut published = self.published.subscribe();
        let ready = published.wait_for(|published| {
            published
                .as_ref()
                .is_some_and(|published| published.state.index >= seen)
        });
        timeout(SESSION_CATCH_UP_MAX, ready)
            .await
            .ok()?
            .ok()?
            .clone()
    }

    /// Returns the answer of a manager that is not the leader. It names the leader, if this manager
    /// knows it.
    fn not_leader(&self) -> ToNode {
        let leadership = *self.replicated.leadership().borrow();
        let state = self.replicated.state();
        let leader = match leadership.leader {
            Some(leader) if !leadership.leading => state.nodes.get(&leader),
            _ => None,
        };
        ToNode::NotLeader {
            leader: leader.map(|leader| (leader.id, leader.address)),
        }
    }

    /// Serves a session until it ends. The error is the answer to a node that gets none.
    async fn start_session(
        &self,
        peer: &Peer,
        hello: &Hello,
        stream: &mut BoxStream,
    ) -> Result<(), ToNode> {
        let term = self.admit(peer, hello).await?.term;
        let holder = self.claim(peer.node, term, hello, stream).await?;
        let _ends = holder.ended.clone().drop_guard();

        self.describe(peer.node, hello).await?;
        self.serve_session(peer.node, term, &holder, stream).await;
        Ok(())
    }
}

#[async_trait]
impl StreamService for Dispatcher {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let answer = match timeout(HELLO_TIMEOUT, frame::read(&mut stream)).await {
            Ok(Ok(Some(ToLeader::Hello(hello)))) => {
                match self.start_session(&peer, &hello, &mut stream).await {
                    Ok(()) => return,
                    Err(answer) => answer,
                }
            }
            Ok(Ok(Some(ToLeader::Locate))) => {
                let state = self.replicated.state();
                let address = state.nodes.get(&peer.node).map(|node| node.address);
                ToNode::Located { address }
            }
            Ok(Ok(Some(ToLeader::CopyGivesUp))) if !self.standing.stays() => ToNode::GivesUpToo,
            Ok(Ok(Some(ToLeader::CopyGivesUp))) => {
                self.report_copy(peer.node, peer.address);
                ToNode::Heard
            }
            _ => return stream.reset(),
        };

        if frame::write(&mut stream, &answer).await.is_ok() {
            let _ = stream.shutdown().await;
        }
    }
}

#[cfg(test)]
mod tests;
