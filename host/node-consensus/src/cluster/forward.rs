//! Forwards requests to the leader. Each `StreamKind::Forward` stream has one request and one
//! answer.
use std::io;
use std::net::SocketAddr;

use async_trait::async_trait;
use minicloud_core::command::{Rejection, Request};
use minicloud_core::id::{Index, NodeId};
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::{PeerError, Peers};
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::time::Instant;
use tracing::{Instrument, debug};

use super::propose::Failed;
use super::{Cluster, ProposeError, span};
use crate::limits::PROPOSE_TIMEOUT;

/// A request to another manager. Every manager handles `Enlist`, `Room`, `CopyRefused` and
/// `KeepState`. Only the leader handles the others.
#[derive(Serialize, Deserialize)]
pub(super) enum Call {
    Propose(Box<Request>),
    ReadIndex,
    AddManager {
        node: NodeId,
        address: SocketAddr,
    },
    Demote {
        node: NodeId,
    },
    TransferLeadership,
    Managers,
    /// A new manager asks to be added. Any manager can answer this request.
    Enlist {
        address: SocketAddr,
    },
    /// Asks how much space the disk of the manager has.
    Room,
    /// The sender has refused a copy of this node.
    CopyRefused {
        node: NodeId,
        copy: SocketAddr,
    },
    /// A node is receiving the view of this state.
    KeepState {
        index: Index,
    },
}

/// Why a request has no result.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Refused {
    /// The request had no effect, for example because the manager is not the leader.
    NotDone(String),
    /// The request may or may not have had an effect.
    Unknown(String),
    Rejected(Rejection),
    /// See [`Failed::Refused`].
    Final(String),
}

pub(super) type Answer<T> = Result<T, Refused>;

impl Call {
    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        peers: &Peers,
        leader: NodeId,
    ) -> Answer<T> {
        let stream = peers
            .open(leader, StreamKind::Forward)
            .await
            .map_err(not_reached)?;
        self.exchange(stream).await
    }

    pub(super) async fn send_to<T: DeserializeOwned>(
        &self,
        peers: &Peers,
        manager: SocketAddr,
    ) -> Answer<T> {
        let (stream, _) = peers
            .open_at(manager, StreamKind::Forward)
            .await
            .map_err(not_reached)?;
        self.exchange(stream).await
    }

    async fn exchange<T: DeserializeOwned>(&self, mut stream: BoxStream) -> Answer<T> {
        let exchange = async {
            frame::write(&mut stream, self).await?;
            stream.shutdown().await?;
            frame::expect::<Answer<T>>(&mut stream).await
        };
        exchange
            .await
            .unwrap_or_else(|error: io::Error| Err(Refused::Unknown(error.to_string())))
    }
}

impl Cluster {
    /// Sends a request to the other managers, and does not wait for their answers.
    pub(super) fn notify_managers(&self, call: impl Fn() -> Call) {
        let own = self.shared.peers.local().node();
        for manager in self.members().into_iter().filter(|id| *id != own) {
            let (peers, call) = (self.shared.peers.clone(), call());
            tokio::spawn(async move {
                let _ = tokio::time::timeout(QUERY_TIMEOUT, call.send::<()>(&peers, manager)).await;
            });
        }
    }
}

/// Answers the requests that other managers forward.
pub(super) struct ForwardService {
    cluster: Cluster,
}

impl ForwardService {
    pub(super) fn new(cluster: Cluster) -> ForwardService {
        ForwardService { cluster }
    }

    async fn answer(&self, peer: Peer, stream: &mut BoxStream) -> io::Result<()> {
        let call: Call = frame::expect(stream).await?;
        let cluster = &self.cluster;
        if let Call::Enlist { address } = call {
            return reply(stream, cluster.add_manager(peer.node, address).await).await;
        }

        if let Call::Room = call {
            return reply(stream, Answer::Ok(cluster.room())).await;
        }

        if let Call::CopyRefused { node, copy } = call {
            cluster.add_copy_event(node, copy);
            return reply(stream, Answer::Ok(())).await;
        }

        if let Call::KeepState { index } = call {
            cluster.keep_state_when_applied(index).await;
            return reply(stream, Answer::Ok(())).await;
        }

        if !cluster.is_leader() {
            let refused = Refused::NotDone("this manager is not the leader".into());
            return reply(stream, Answer::<()>::Err(refused)).await;
        }

        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        match call {
            Call::Propose(request) => {
                let span = span::of(&request);
                span.in_scope(|| debug!(node = %peer.node, "proposing a forwarded command"));

                let proposing = cluster.write(*request, None, deadline);
                let outcome = proposing.instrument(span).await;
                cluster.shared.commit_awaited.send_replace(());
                reply(stream, outcome).await
            }
            Call::ReadIndex => {
                cluster.shared.commit_awaited.send_replace(());
                reply(stream, cluster.read_index_as_leader(deadline).await).await
            }
            Call::AddManager { node, address } => {
                reply(stream, cluster.add_as_leader(node, address).await).await
            }
            Call::Demote { node } => reply(stream, cluster.demote_as_leader(node).await).await,
            Call::TransferLeadership => {
                reply(stream, cluster.transfer_between_changes().await).await
            }
            Call::Managers => {
                let managers = cluster.local_managers();
                reply(stream, Answer::Ok(managers)).await
            }
            // Answered above.
            Call::Enlist { .. }
            | Call::Room
            | Call::CopyRefused { .. }
            | Call::KeepState { .. } => Ok(()),
        }
    }
}

#[async_trait]
impl StreamService for ForwardService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        if let Err(error) = self.answer(peer, &mut stream).await {
            debug!(node = %peer.node, %error, "a forwarded request failed");
        }
    }
}

async fn reply<T: Serialize, E: Into<Refused>>(
    stream: &mut BoxStream,
    result: Result<T, E>,
) -> io::Result<()> {
    let answer: Answer<T> = result.map_err(Into::into);
    frame::write(stream, &answer).await?;
    stream.shutdown().await
}

fn not_reached(error: PeerError) -> Refused {
    Refused::NotDone(error.to_string())
}

impl From<Failed> for Refused {
    fn from(failed: Failed) -> Refused {
        match failed {
            Failed::NotDone(reason) => Refused::NotDone(reason),
            Failed::Unknown(reason) => Refused::Unknown(reason),
            Failed::Rejected(rejection) => Refused::Rejected(rejection),
            Failed::Refused(reason) => Refused::Final(reason),
        }
    }
}

impl From<Refused> for Failed {
    fn from(refused: Refused) -> Failed {
        match refused {
            Refused::NotDone(reason) => Failed::NotDone(reason),
            Refused::Unknown(reason) => Failed::Unknown(reason),
            Refused::Rejected(rejection) => Failed::Rejected(rejection),
            Refused::Final(reason) => Failed::Refused(reason),
        }
    }
}

impl From<ProposeError> for Refused {
    fn from(error: ProposeError) -> Refused {
        match error {
            ProposeError::Rejected(rejection) => Refused::Rejected(rejection),
            ProposeError::Unavailable(reason) => Refused::NotDone(reason),
            ProposeError::Unknown(reason) => Refused::Unknown(reason),
        }
    }
}
