//! Proposals and linearizable reads. The leader handles them itself, and other managers forward
//! them. Without a leader, they are repeated for a limited time.
use std::fmt::Display;

use minicloud_core::command::{Applied, Command, Outcome, Rejection, Request};
use minicloud_core::id::{Index, RANDOM_ID_END, RequestKey};
use minicloud_core::state::ClusterState;
use minicloud_node_transport::frame;
use openraft::ReadPolicy;
use openraft::errors::ClientWriteError;
use openraft::impls::ProgressResponder;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug, info};

use super::forward::{Answer, Call, Refused};
use super::{Cluster, ProposeError, span};
use crate::limits::{COMMAND_BYTES_MAX, PROPOSE_RETRY_DELAY, PROPOSE_TIMEOUT};
use crate::raft::{LeaderTerm, Proposal};

/// Why an attempt has no result.
#[derive(Debug)]
pub(super) enum Failed {
    /// The attempt had no effect.
    NotDone(String),
    /// The attempt may or may not have had an effect.
    Unknown(String),
    Rejected(Rejection),
    /// The leader refused to propose the request. It would refuse another attempt too.
    Refused(String),
}

impl Failed {
    /// The same failure of a request that changes nothing, such as a read.
    fn without_effect(self) -> Failed {
        match self {
            Failed::Unknown(reason) => Failed::NotDone(reason),
            failed => failed,
        }
    }
}

impl Cluster {
    /// Proposes a command. Returns when the leader has applied it. Waits for a limited time if
    /// there is no leader.
    pub async fn propose(&self, command: Command) -> Result<Applied, ProposeError> {
        let request = self.request(command);
        self.logged(&request, self.propose_until_deadline(&request))
            .await
    }

    /// Fails if the request must not enter the log.
    pub(super) fn check_request(&self, request: &Request) -> Result<(), ProposeError> {
        match self.state().held_back(&request.command) {
            Some(reason) => Err(ProposeError::Unavailable(reason)),
            None => check_size(request),
        }
    }

    pub(super) fn request(&self, command: Command) -> Request {
        let key = needs_key(&command)
            .then(|| RequestKey(self.shared.env.random.next_u64() % RANDOM_ID_END));
        Request {
            at: self.shared.env.now(),
            key,
            command,
        }
    }

    /// Runs a proposal in the span of its request, and logs the result.
    pub(super) async fn logged<E: Display>(
        &self,
        request: &Request,
        proposing: impl Future<Output = Result<Applied, E>>,
    ) -> Result<Applied, E> {
        let span = span::of(request);
        let result = proposing.instrument(span.clone()).await;

        // Plans and reports of nodes have no key. They are frequent, and their callers log them.
        let has_key = request.key.is_some();
        span.in_scope(|| match &result {
            Ok(applied) if has_key => info!(index = %applied.index, "applied the command"),
            Ok(applied) => debug!(index = %applied.index, "applied the command"),
            Err(error) => debug!(%error, "the command failed"),
        });
        result
    }

    async fn propose_until_deadline(&self, request: &Request) -> Result<Applied, ProposeError> {
        self.check_request(request)?;
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        let repeat = if request.key.is_some() {
            Repeat::Always
        } else {
            Repeat::IfNotDone
        };
        let mut retry = self.retry(deadline, repeat);

        loop {
            match self.propose_once(request, deadline).await {
                Ok(outcome) => return Ok(outcome?),
                Err(failed) => {
                    if let Err(error) = retry.after(failed).await {
                        return Err(self.explain_after(error, deadline).await);
                    }
                }
            }
        }
    }

    /// Returns a state that contains everything that was acknowledged before this call. This is
    /// Raft's ReadIndex.
    pub async fn read(&self) -> Result<ClusterState, ProposeError> {
        self.read_until(Instant::now() + PROPOSE_TIMEOUT).await
    }

    pub(super) async fn read_until(&self, deadline: Instant) -> Result<ClusterState, ProposeError> {
        let mut retry = self.retry(deadline, Repeat::Always);
        let index = loop {
            match self.read_index_once(deadline).await {
                Ok(index) => break index,
                Err(failed) => {
                    if let Err(error) = retry.after(failed.without_effect()).await {
                        return Err(self.explain_after(error, deadline).await);
                    }
                }
            }
        };

        match timeout_at(deadline, self.wait_applied(index)).await {
            Ok(()) => Ok(self.state()),
            Err(_) => {
                let reason = format!("this node has not caught up with entry {index}");
                Err(self.explain(ProposeError::Unavailable(reason)).await)
            }
        }
    }

    pub(super) fn retry(&self, deadline: Instant, repeat: Repeat) -> Retry {
        Retry {
            deadline,
            repeat,
            ended: self.shared.ended.clone(),
            doubt: None,
        }
    }

    async fn propose_once(&self, request: &Request, deadline: Instant) -> Result<Outcome, Failed> {
        if self.is_leader() {
            return self.write(request.clone(), None, deadline).await;
        }
        self.call_leader(&Call::Propose(Box::new(request.clone())), deadline)
            .await
    }

    /// Proposes a command as the leader. With `term`, it fails unless this node leads that term.
    pub(super) async fn write(
        &self,
        mut request: Request,
        term: Option<LeaderTerm>,
        deadline: Instant,
    ) -> Result<Outcome, Failed> {
        self.check_room(&request.command)?;

        // The clocks of the managers differ. The leader compares the times in the state with its
        // own clock.
        request.at = self.shared.env.now();
        let (responder, response) = ProgressResponder::complete_only();
        let mut write = self.shared.raft.write(Proposal(request));
        if let Some(term) = term {
            write = write.with_leader(term);
        }
        let writing = async {
            write.responder(responder).await.ok()?;
            response.await.ok()
        };

        match self.while_running(timeout_at(deadline, writing)).await? {
            Ok(Some(Ok(response))) => response
                .data
                .0
                .ok_or_else(|| Failed::Unknown("another leader replaced the entry".into())),
            Ok(Some(Err(ClientWriteError::ForwardToLeader(forward)))) => {
                Err(Failed::NotDone(forward.to_string()))
            }
            Ok(Some(Err(error))) => Err(Failed::Unknown(error.to_string())),
            Ok(None) => Err(Failed::Unknown(
                "consensus has ended on this manager".into(),
            )),
            Err(_) => Err(Failed::Unknown("most managers do not answer".into())),
        }
    }

    /// Waits for a call of openraft, but only until this node stops. While openraft stops, it
    /// panics if several callers wait for its end and one of them gives up.
    pub(super) async fn while_running<T>(
        &self,
        call: impl Future<Output = T>,
    ) -> Result<T, Failed> {
        tokio::select! {
            biased;
            () = self.shared.ended.cancelled() => {
                Err(Failed::Unknown("this manager is stopping".into()))
            }
            result = call => Ok(result),
        }
    }

    async fn read_index_once(&self, deadline: Instant) -> Result<Index, Failed> {
        // A single manager does not count as the leader while its disk is full, but it can still
        // answer reads.
        if self.is_leader() || self.is_only_voter() {
            return self.read_index_as_leader(deadline).await;
        }
        self.call_leader(&Call::ReadIndex, deadline).await
    }

    /// Confirms with a majority that this node is the leader. The state at the returned index
    /// contains everything that was acknowledged before.
    pub(super) async fn read_index_as_leader(&self, deadline: Instant) -> Result<Index, Failed> {
        let read = self.shared.raft.ensure_linearizable(ReadPolicy::ReadIndex);
        match self.while_running(timeout_at(deadline, read)).await? {
            Ok(Ok(_)) => Ok(self.state().index),
            Ok(Err(error)) => Err(Failed::NotDone(error.to_string())),
            Err(_) => Err(Failed::NotDone("most managers do not answer".into())),
        }
    }

    /// Sends a request to the leader. Gives up early if there is a new leader.
    ///
    /// A node that no longer knows a leader still waits for the answer: it stops taking part in
    /// consensus while the leader demotes it.
    pub(super) async fn call_leader<T: serde::de::DeserializeOwned>(
        &self,
        call: &Call,
        deadline: Instant,
    ) -> Result<T, Failed> {
        let mut leadership = self.leadership();
        let known = *leadership.borrow_and_update();
        let local = self.shared.peers.local().node();
        let Some(leader) = known.leader.filter(|leader| *leader != local) else {
            return Err(Failed::NotDone("no leader is known".into()));
        };

        let answer: Answer<T> = tokio::select! {
            biased;
            answer = timeout_at(deadline, call.send(&self.shared.peers, leader)) => match answer {
                Ok(answer) => answer,
                Err(_) => {
                    let reason = format!("leader {leader} did not answer in time");
                    Err(Refused::Unknown(reason))
                }
            },
            _ = leadership.wait_for(|now| {
                now.leader.is_some() && (now.term != known.term || now.leader != known.leader)
            }) => {
                Err(Refused::Unknown(format!("{leader} is no longer the leader")))
            }
        };
        answer.map_err(Failed::from)
    }
}

/// Decides after each failed attempt whether another one follows.
pub(super) struct Retry {
    deadline: Instant,
    repeat: Repeat,
    /// Cancelled when this node stops taking part in consensus.
    ended: CancellationToken,
    /// Why an earlier attempt may have had an effect.
    doubt: Option<String>,
}

impl Retry {
    /// Waits until it is time for the next attempt. Fails if there must not be another one.
    pub(super) async fn after(&mut self, failed: Failed) -> Result<(), ProposeError> {
        let last = match failed {
            Failed::Rejected(rejection) => return Err(rejection.into()),
            Failed::Refused(reason) => {
                return Err(match self.doubt.take() {
                    Some(doubt) => ProposeError::Unknown(doubt),
                    None => ProposeError::Unavailable(reason),
                });
            }
            Failed::NotDone(reason) => reason,
            Failed::Unknown(reason) if self.repeat == Repeat::IfNotDone => {
                return Err(ProposeError::Unknown(reason));
            }
            Failed::Unknown(reason) => self.doubt.insert(reason).clone(),
        };

        if self.ended.is_cancelled() || Instant::now() + PROPOSE_RETRY_DELAY >= self.deadline {
            return Err(match self.doubt.take() {
                Some(reason) => ProposeError::Unknown(reason),
                None => ProposeError::Unavailable(last),
            });
        }

        sleep(PROPOSE_RETRY_DELAY).await;
        Ok(())
    }
}

/// Whether an attempt that may have had an effect is repeated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Repeat {
    Always,
    IfNotDone,
}

/// Whether a command needs a key, because it must be applied only once. This is true for commands
/// of users. Reports of nodes and changes by the leader stay correct if they are applied twice, and
/// they are sent again anyway.
fn needs_key(command: &Command) -> bool {
    !matches!(
        command,
        Command::ReportStatus { .. }
            | Command::ApplyPlan { .. }
            | Command::SetNodeStatus { .. }
            | Command::DescribeNode { .. }
    )
}

fn check_size(request: &Request) -> Result<(), ProposeError> {
    let bytes = frame::encoded_bytes(request).map_or(usize::MAX, |bytes| bytes + 1);
    if bytes > COMMAND_BYTES_MAX {
        let text = format!(
            "the request has {bytes} bytes, but at most {COMMAND_BYTES_MAX} are allowed; split it into several requests"
        );
        return Err(Rejection::Invalid(text).into());
    }
    Ok(())
}
