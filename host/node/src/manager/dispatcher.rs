//! The leader's side of the sessions with all nodes. It sends views, and receives heartbeats, task
//! statuses and acknowledgements.
//!
//! Every manager runs a dispatcher, but only the leader serves sessions. The other managers answer
//! with the address of the leader.
//!
//! For each state that it publishes, the dispatcher updates the views of all nodes. A session takes
//! the latest one only when its stream can take more data. A slow node therefore gets one merged
//! change instead of a queue. `common` encodes what all nodes need, and `resume` finds the view from
//! which a new session starts.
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
use minicloud_core::command::Command;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::limits::HEARTBEAT_INTERVAL;
use minicloud_core::version::{is_too_old, refusal_of_old_node};
use minicloud_core::view::Views;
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

use crate::limits::{RESUMED_VIEWS_KEPT, SESSION_CATCH_UP_MAX};
use crate::manager::liveness::LivenessHandle;
use crate::manager::pacing::pause_between_views;

mod acknowledgements;
mod common;
mod copies;
mod disk;
pub(crate) mod message;
mod pieces;
mod resume;
mod sent;
mod serve;
mod standing;

use acknowledgements::Acknowledgements;
use common::CommonChanges;
use copies::{Holder, Sessions};
use message::{Hello, ToLeader, ToNode};
pub(crate) use resume::Fingerprint;
use resume::{FirstViews, Resumer};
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
    resumer: Mutex<Option<Resumer>>,
    first_views: Mutex<FirstViews>,
    standing: Standing,
}

/// The views for one state of the cluster.
struct Published {
    term: u64,
    views: Views,
    common: CommonChanges,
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
            resumer: Mutex::default(),
            first_views: Mutex::default(),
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
            *self.resumer.lock() = None;
            *self.first_views.lock() = FirstViews::default();
        }
    }

    /// Returns when the replicated state is closed.
    async fn publish(&self, term: u64) {
        let mut changes = self.replicated.changes();
        let mut views = Views::default();
        loop {
            let started = Instant::now();
            changes.borrow_and_update();

            views.update(&self.replicated.state());
            self.acknowledgements.lock().set_nodes(views.state());
            let published = Published {
                term,
                views: views.clone(),
                common: CommonChanges::default(),
            };
            self.published.send_replace(Some(Arc::new(published)));
            self.raise_acknowledged();

            let is_unused = |resumer: &mut Resumer| resumer.used_at.elapsed() > RESUMED_VIEWS_KEPT;
            self.resumer.lock().take_if(is_unused);
            self.first_views.lock().forget_old();

            pause_between_views(started, views.state().nodes.len()).await;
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
        if self.published.borrow().is_none() {
            return;
        }

        let lowest = self.acknowledgements.lock().lowest();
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

        if is_too_old(&hello.description.version) {
            let reason = refusal_of_old_node();
            return Err(ToNode::Refused { reason });
        }

        let published = self
            .caught_up(hello.seen)
            .await
            .ok_or(ToNode::NotLeader { leader: None })?;

        if !published.views.state().nodes.contains_key(&peer.node) {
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
        Err(ToNode::Copy { original })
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
        // See `record_disk`.
        let mut description = hello.description.clone();
        description.disk_problem = row.description.disk_problem;
        if row.hostname == hello.hostname
            && row.address == hello.address
            && row.description == description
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
            description,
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
                .is_some_and(|published| published.views.state().index >= seen)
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
        let sent = self.resume(peer.node, hello);
        tokio::select! {
            biased;
            () = self.record_disk(peer.node, hello.description.disk_problem) => {}
            () = self.serve_session(peer.node, term, &holder, sent, stream) => {}
        }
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
                let leader = self.replicated.leadership().borrow().leader;
                let leader = leader.and_then(|id| Some((id, state.nodes.get(&id)?.address)));
                ToNode::Located { address, leader }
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
