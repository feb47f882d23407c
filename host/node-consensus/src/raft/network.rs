//! Sends Raft's messages to other managers. Each message has a stream of its own.
mod appends;

use std::future::Future;
use std::io;
use std::pin::pin;
use std::time::Duration;

use futures::{FutureExt, Stream, StreamExt, stream};
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node_base::backoff;
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::{RECONNECT_DELAY_FIRST, RECONNECT_DELAY_MAX};
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{BoxStream as PeerStream, StreamKind};
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncWriteExt, BufWriter};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::machine::SnapshotState;
use super::wire::{Answer, Appended, Call};
use super::{Ballot, Member, Slack, Snapshot, Tuning, TypeConfig, Vote};
use crate::limits::{SNAPSHOT_FRAME_BYTES, SNAPSHOT_TIMEOUT};
use appends::Appends;

/// Creates openraft's clients.
#[derive(Clone)]
pub struct Network {
    peers: Peers,
    ballots: mpsc::Sender<Ballot>,
    heartbeat_timeout: Duration,
    slack: Slack,
    awaited: watch::Sender<()>,
}

/// Sends messages to one manager.
pub struct Client {
    peers: Peers,
    target: NodeId,
    ballots: mpsc::Sender<Ballot>,
    heartbeat_timeout: Duration,
    slack: Slack,
    awaited: watch::Sender<()>,
    /// A stream of `Call::AppendStream` on which every append has been answered. The mutex is never
    /// contended: openraft requires clients that can be shared, but does not share them.
    idle: Mutex<Option<PeerStream>>,
}

impl Network {
    /// `ballots` gets the votes of each election in which this node stands.
    pub fn new(peers: Peers, ballots: mpsc::Sender<Ballot>) -> Network {
        Network {
            peers,
            ballots,
            heartbeat_timeout: Tuning::default().heartbeat_timeout(),
            slack: Slack::default(),
            awaited: watch::Sender::default(),
        }
    }

    /// A value that is sent here makes the leader announce its commit at once, because a follower waits for it.
    pub(crate) fn commit_awaited(&self) -> watch::Sender<()> {
        self.awaited.clone()
    }

    pub(crate) fn with_timing(self, tuning: &Tuning, slack: Slack) -> Network {
        Network {
            heartbeat_timeout: tuning.heartbeat_timeout(),
            slack,
            ..self
        }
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
            heartbeat_timeout: self.heartbeat_timeout,
            slack: self.slack.clone(),
            awaited: self.awaited.clone(),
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

    /// Sends one append, and waits for the answer. Only a heartbeat has a timeout, because large
    /// entries need more time on a slow network.
    async fn append_one(&self, request: &AppendEntriesRequest<TypeConfig>) -> AppendOutcome {
        let mut appending = pin!(self.append_on_kept_stream(request));
        if !request.entries.is_empty() {
            return appending.await;
        }
        if let Ok(appended) = timeout(self.heartbeat_timeout, &mut appending).await {
            return appended;
        }

        let appended = timeout(self.slack.get(), appending).await;
        appended.unwrap_or_else(|elapsed| Err(NetworkError::new(&elapsed).into()))
    }

    async fn append_on_kept_stream(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> AppendOutcome {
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
        outcome_of(answer)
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

type AppendOutcome = Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>;

enum SendError {
    Unreachable(String),
    Broken(String),
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = SnapshotState;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> AppendOutcome {
        self.append_one(&request).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        mut input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, AppendOutcome>, RPCError<TypeConfig>>>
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

            // If there is only one request, it can use the idle stream.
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

            let input = stream::iter([Some(first), second].into_iter().flatten()).chain(input);
            let appends = Appends::new(stream, input, self.awaited.subscribe());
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
        let response: VoteResponse<TypeConfig> =
            self.call(&Call::Vote(request.into()), &option).await?;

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
        self.call(&Call::PreVote(request.into()), &option).await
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
            Some(delays.next_delay())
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

fn outcome_of(answer: Answer<Appended>) -> AppendOutcome {
    match answer {
        Ok(appended) => Ok(appended.map_err(Into::into)),
        Err(error) => Err(Unreachable::new(&io::Error::other(error)).into()),
    }
}
