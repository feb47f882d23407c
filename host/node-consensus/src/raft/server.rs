//! Receives Raft's messages from other managers, on streams of kind `StreamKind::Raft`.
use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use futures::{StreamExt, stream};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, Row};
use minicloud_node_transport::frame;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use openraft::raft::{AppendEntriesRequest, VoteRequest};
use parking_lot::Mutex;
use serde::Serialize;
use tokio::io::{AsyncRead, AsyncWriteExt, BufReader};
use tokio::sync::{OwnedRwLockWriteGuard, RwLock, Semaphore, watch};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::machine::SnapshotState;
use super::wire::{Answer, Appended, Call, Candidacy};
use super::{LogId, Raft, Snapshot, SnapshotMeta, TypeConfig, Vote};
use crate::limits::{RAFT_STREAMS_PER_PEER_MAX, SNAPSHOT_FRAME_BYTES};

/// Passes Raft's messages to openraft.
pub struct RaftService {
    raft: Raft,
    gate: Gate,
    /// See `Promise::confirmed`.
    confirmed: Option<LogId>,
    /// Limits the streams of each peer.
    limits: Mutex<BTreeMap<NodeId, Arc<Semaphore>>>,
}

/// Decides whether this node answers Raft's messages. Cheap to clone.
#[derive(Clone, Default)]
pub struct Gate {
    closing: watch::Sender<bool>,
    /// Each stream that is being served holds this lock for reading.
    streams: Arc<RwLock<()>>,
}

/// While this value exists, the node answers no Raft messages.
pub struct Closed {
    gate: Gate,
    _no_streams: OwnedRwLockWriteGuard<()>,
}

impl Gate {
    /// Ends all streams. After this returns, no other manager gets an answer until the result is
    /// dropped.
    pub async fn close(&self) -> Closed {
        self.closing.send_replace(true);
        Closed {
            gate: self.clone(),
            _no_streams: self.streams.clone().write_owned().await,
        }
    }

    /// Serves a stream until the gate closes.
    async fn serve(&self, answer: impl Future<Output = io::Result<()>>) -> io::Result<()> {
        let mut closing = self.closing.subscribe();
        let closed = || io::Error::other("this node is being demoted");
        let _stream = self.streams.try_read().map_err(|_| closed())?;
        tokio::select! {
            answered = answer => answered,
            _ = closing.wait_for(|closing| *closing) => Err(closed()),
        }
    }
}

impl Drop for Closed {
    fn drop(&mut self) {
        self.gate.closing.send_replace(false);
    }
}

impl RaftService {
    pub fn new(raft: Raft, gate: Gate, confirmed: Option<LogId>) -> RaftService {
        RaftService {
            raft,
            gate,
            confirmed,
            limits: Mutex::default(),
        }
    }

    /// Returns the limit of the streams of a peer.
    ///
    /// While the disk is full, openraft answers no appends, but the leader continues to send
    /// heartbeats. Without a limit, they would use up all streams of the connection.
    fn limit(&self, peer: NodeId) -> Arc<Semaphore> {
        let mut limits = self.limits.lock();
        let limit = limits
            .entry(peer)
            .or_insert_with(|| Arc::new(Semaphore::new(RAFT_STREAMS_PER_PEER_MAX)));
        limit.clone()
    }

    async fn answer(&self, mut stream: BoxStream) -> io::Result<()> {
        match frame::expect(&mut stream).await? {
            Call::Vote(candidacy) => {
                let request = self.check_candidate(candidacy)?;
                reply(stream, self.raft.vote(request).await).await
            }
            Call::PreVote(candidacy) => {
                let request = self.check_candidate(candidacy)?;
                reply(stream, self.raft.pre_vote(request).await).await
            }
            Call::TransferLeader(request) => {
                reply(stream, self.raft.handle_transfer_leader(request).await).await
            }
            Call::AppendStream => self.append_stream(stream).await,
            Call::Snapshot { vote, meta } => self.install_snapshot(stream, vote, meta).await,
        }
    }

    async fn install_snapshot(
        &self,
        stream: BoxStream,
        vote: Vote,
        meta: SnapshotMeta,
    ) -> io::Result<()> {
        let mut stream = BufReader::with_capacity(SNAPSHOT_FRAME_BYTES, stream);
        let snapshot = receive_snapshot(&mut stream, meta).await?;
        let installed = self.raft.install_full_snapshot(vote, snapshot).await;
        reply(stream.into_inner(), installed).await
    }

    /// Fails if the candidate lacks entries that this node had when it was a manager before. openraft
    /// only compares the current logs.
    fn check_candidate(&self, candidacy: Candidacy) -> io::Result<VoteRequest<TypeConfig>> {
        let request = candidacy.into_request();
        if request.last_log_id < self.confirmed {
            return Err(io::Error::other("the candidate lacks entries"));
        }
        Ok(request)
    }

    async fn append_stream(&self, stream: BoxStream) -> io::Result<()> {
        let (requests, mut answers) = tokio::io::split(stream);
        let requests = stream::unfold(BufReader::new(requests), |mut requests| async move {
            // A broken stream ends like a finished one. The requests that have arrived are
            // answered, and the leader sends the others again.
            let request = frame::read::<AppendEntriesRequest<TypeConfig>>(&mut requests)
                .await
                .ok()??;
            Some((request, requests))
        });

        // openraft reads the requests in a task of its own. The stream is closed only when that task
        // ends too.
        let ended = CancellationToken::new();
        let _end = ended.clone().drop_guard();
        let requests = requests.take_until(ended.cancelled_owned());

        let mut results = std::pin::pin!(self.raft.stream_append(requests.boxed()));
        while let Some(result) = results.next().await {
            let answer: Answer<Appended> = match result {
                Ok(appended) => Ok(appended.map_err(Into::into)),
                Err(error) => Err(error.to_string()),
            };
            frame::write(&mut answers, &answer).await?;
        }
        answers.shutdown().await
    }
}

#[async_trait]
impl StreamService for RaftService {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        let limit = self.limit(peer.node);
        let Ok(_served) = limit.try_acquire() else {
            debug!(node = %peer.node, "refused a Raft stream, because earlier ones are not answered");
            return;
        };
        if let Err(error) = self.gate.serve(self.answer(stream)).await {
            debug!(node = %peer.node, %error, "a Raft stream failed");
        }
    }
}

async fn receive_snapshot(
    stream: &mut (impl AsyncRead + Unpin),
    meta: SnapshotMeta,
) -> io::Result<Snapshot> {
    let mut state = ClusterState::default();
    while let Some(row) = frame::read::<Row>(stream).await? {
        state.put_row(row);
    }

    state.set_index(Index(meta.last_log_id.map_or(0, |id| id.index())));
    Ok(Snapshot {
        meta,
        snapshot: SnapshotState(state),
    })
}

async fn reply<T: Serialize, E: std::fmt::Display>(
    mut stream: BoxStream,
    result: Result<T, E>,
) -> io::Result<()> {
    let answer: Answer<T> = result.map_err(|error| error.to_string());
    frame::write(&mut stream, &answer).await?;
    stream.shutdown().await
}
