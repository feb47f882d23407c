//! Sends Raft's messages to other managers. Each message has a stream of its own.
use std::collections::VecDeque;
use std::future::Future;
use std::io;

use futures::{FutureExt, Stream, StreamExt, stream};
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::entry::RaftEntry;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendResult,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncWriteExt, BufWriter};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::machine::SnapshotState;
use super::wire::{Answer, Call};
use super::{Ballot, LogId, Member, Snapshot, TypeConfig, Vote};
use crate::backoff;
use crate::limits::{
    RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX, SNAPSHOT_FRAME_BYTES, SNAPSHOT_TIMEOUT,
};
use crate::transport::frame;
use crate::transport::peers::Peers;
use crate::transport::{BoxStream as PeerStream, StreamKind};

/// Creates openraft's clients.
#[derive(Clone)]
pub struct Network {
    peers: Peers,
    ballots: mpsc::Sender<Ballot>,
}

/// Sends messages to one manager.
pub struct Client {
    peers: Peers,
    target: NodeId,
    ballots: mpsc::Sender<Ballot>,
    /// A stream of `Call::AppendStream` on which every append has been answered. The mutex is never
    /// contended: openraft requires clients that can be shared, but does not share them.
    idle: Mutex<Option<PeerStream>>,
}

impl Network {
    /// `ballots` gets the votes of each election in which this node stands.
    pub fn new(peers: Peers, ballots: mpsc::Sender<Ballot>) -> Network {
        Network { peers, ballots }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Client;

    async fn new_client(&mut self, target: NodeId, member: &Member) -> Client {
        if self.peers.endpoint(target).is_none() {
            self.peers.learn(target, member.address, Role::Manager);
        }
        Client {
            peers: self.peers.clone(),
            target,
            ballots: self.ballots.clone(),
            idle: Mutex::default(),
        }
    }
}

impl Client {
    async fn open(&self) -> Result<PeerStream, RPCError<TypeConfig>> {
        self.peers
            .open(self.target, StreamKind::Raft)
            .await
            .map_err(|error| Unreachable::new(&error).into())
    }

    async fn call<T: DeserializeOwned>(
        &self,
        call: &Call,
        option: &RPCOption,
    ) -> Result<T, RPCError<TypeConfig>> {
        let exchange = async {
            let mut stream = self.open().await?;
            let answer: Answer<T> = exchange(&mut stream, call)
                .await
                .map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
            answer.map_err(|error| Unreachable::new(&io::Error::other(error)).into())
        };
        match timeout(option.hard_ttl(), exchange).await {
            Ok(result) => result,
            Err(elapsed) => Err(Unreachable::new(&elapsed).into()),
        }
    }

    /// Sends one append, such as a heartbeat, and waits for the answer. Keeps the stream for the
    /// next one.
    async fn append_one(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<Appended, RPCError<TypeConfig>> {
        let (stream, answer) = match self.append_on_idle(request).await {
            Some(answered) => answered,
            None => {
                let mut stream = self.open().await?;
                let asking = async {
                    frame::write(&mut stream, &Call::AppendStream).await?;
                    frame::ask(&mut stream, request).await
                };
                let answer: Answer<Appended> = asking
                    .await
                    .map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
                (stream, answer)
            }
        };

        // After any other answer, the peer ends the stream.
        if let Ok(Ok(_)) = &answer {
            *self.idle.lock() = Some(stream);
        }
        answer.map_err(|error| Unreachable::new(&io::Error::other(error)).into())
    }

    /// Sends an append on the idle stream. Returns `None` if there is no such stream, or if the
    /// peer has ended it. The caller then sends the append again, which does no harm.
    async fn append_on_idle(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Option<(PeerStream, Answer<Appended>)> {
        let mut stream = self.idle.lock().take()?;
        let answer = frame::ask(&mut stream, request).await.ok()?;
        Some((stream, answer))
    }

    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<Answer<SnapshotResponse<TypeConfig>>, SendError> {
        let stream = self
            .peers
            .open(self.target, StreamKind::Raft)
            .await
            .map_err(|error| SendError::Unreachable(error.to_string()))?;

        let send = async {
            let mut stream = BufWriter::with_capacity(SNAPSHOT_FRAME_BYTES, stream);
            frame::write(
                &mut stream,
                &Call::Snapshot {
                    vote,
                    meta: snapshot.meta,
                },
            )
            .await?;

            for (_, row) in snapshot.snapshot.0.rows() {
                frame::write(&mut stream, &row).await?;
            }
            stream.shutdown().await?;
            frame::expect(stream.get_mut()).await
        };

        match timeout(SNAPSHOT_TIMEOUT, send).await {
            Ok(result) => result.map_err(|error: io::Error| SendError::Broken(error.to_string())),
            Err(_) => Err(SendError::Broken(
                "the snapshot was not sent in time".into(),
            )),
        }
    }
}

type Appended = StreamAppendResult<TypeConfig>;

enum SendError {
    Unreachable(String),
    Broken(String),
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = SnapshotState;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.call(&Call::Append(request), &option).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        mut input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<StreamAppendResult<TypeConfig>, RPCError<TypeConfig>>>,
            RPCError<TypeConfig>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        Box::pin(async move {
            // openraft waits for the end of its backoff before it gives the first request. The
            // connection is therefore opened after that request. Otherwise, an unreachable peer
            // would be tried without any pause.
            let Some(first) = input.next().await else {
                return Ok(stream::empty().boxed() as BoxStream<'s, _>);
            };

            // If there is only one request, it can use the idle stream. It has no timeout: large
            // entries need more time on a slow network, and openraft limits the time of heartbeats.
            let second = match input.next().now_or_never() {
                Some(None) => {
                    let answer = stream::once(async move { self.append_one(&first).await });
                    return Ok(answer.boxed() as BoxStream<'s, _>);
                }
                Some(second) => second,
                None => None,
            };

            let opened = timeout(option.hard_ttl(), self.open()).await;
            let mut stream =
                opened.unwrap_or_else(|elapsed| Err(Unreachable::new(&elapsed).into()))?;
            frame::write(&mut stream, &Call::AppendStream)
                .await
                .map_err(|error| NetworkError::new(&error))?;

            let appends = Appends {
                stream,
                waiting: [Some(first), second].into_iter().flatten().collect(),
                input,
            };
            let answers = stream::unfold(Some(appends), |appends| async move {
                let mut appends = appends?;
                let answer = appends.next().await?;
                let is_open = answer.is_ok();
                Some((answer, is_open.then_some(appends)))
            });

            Ok(answers.boxed() as BoxStream<'s, _>)
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let own = Ballot::new(
            self.peers.local().node(),
            &request.vote,
            request.last_log_id,
        );
        let response: VoteResponse<TypeConfig> = self.call(&Call::Vote(request), &option).await?;

        // If the queue is full, the next election starts after the usual timeout.
        let other = Ballot::new(self.target, &response.vote, response.last_log_id);
        for ballot in [own, other] {
            let _ = self.ballots.try_send(ballot);
        }
        Ok(response)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.call(&Call::PreVote(request), &option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let sent = tokio::select! {
            biased;
            closed = cancel => return Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, snapshot) => sent,
        };

        match sent {
            Ok(Ok(response)) => Ok(response),
            Err(SendError::Unreachable(reason)) => {
                Err(Unreachable::new(&io::Error::other(reason)).into())
            }
            Ok(Err(reason)) | Err(SendError::Broken(reason)) => {
                Err(NetworkError::new(&io::Error::other(reason)).into())
            }
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.call(&Call::TransferLeader(request), &option).await
    }

    fn backoff(&self) -> Option<Backoff> {
        let mut delays = backoff::Backoff::new(RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX / 2);
        Some(Backoff::new(std::iter::from_fn(move || {
            Some(delays.next())
        })))
    }
}

async fn exchange<T: DeserializeOwned>(
    stream: &mut PeerStream,
    call: &(impl Serialize + Sync),
) -> io::Result<T> {
    frame::write(stream, call).await?;
    stream.shutdown().await?;
    frame::expect(stream).await
}

/// A stream of appends to one follower. Each request is sent only after the answer to the previous
/// one.
///
/// This is necessary because an answer names only the last log entry that the follower has.
/// openraft takes the answer as a confirmation of every request up to this entry, including a later
/// heartbeat without entries that the follower has not received yet. In the meantime, the follower
/// may have voted for another leader. The old leader would then still count as confirmed, and
/// answer reads with an old state. The simulation finds this error.
struct Appends<S> {
    stream: PeerStream,
    /// The requests that openraft passed before the stream was open.
    waiting: VecDeque<AppendEntriesRequest<TypeConfig>>,
    input: S,
}

impl<S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin> Appends<S> {
    /// Sends the next request and returns the answer, or `None` if there is no other request.
    async fn next(&mut self) -> Option<Result<Appended, RPCError<TypeConfig>>> {
        loop {
            let request = match self.waiting.pop_front() {
                Some(request) => request,
                None => self.input.next().await?,
            };
            let answer = match self.exchange(&request).await {
                Ok(Ok(answer)) => answer,
                Ok(Err(error)) => {
                    return Some(Err(Unreachable::new(&io::Error::other(error)).into()));
                }
                Err(error) => return Some(Err(NetworkError::new(&error).into())),
            };

            // openraft would take this answer as a confirmation of the next request too.
            let next = self.waiting.front();
            let confirms_next =
                |next| matches!(&answer, Ok(matching) if last_log_id(next) <= *matching);
            if !next.is_some_and(confirms_next) {
                return Some(Ok(answer));
            }
        }
    }

    async fn exchange(
        &mut self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> io::Result<Answer<Appended>> {
        frame::write(&mut self.stream, request).await?;
        frame::expect(&mut self.stream).await
    }
}

/// The last entry that the follower has if it accepts the request.
fn last_log_id(request: &AppendEntriesRequest<TypeConfig>) -> Option<LogId> {
    match request.entries.last() {
        Some(entry) => Some(entry.log_id()),
        None => request.prev_log_id,
    }
}
