//! The stream of appends to one follower.
//!
//! Several appends can be on their way, so an entry does not wait for the round trip of the one before it. When the
//! window is full, openraft collects the entries that arrive into one append.
//!
//! openraft announces each commit with an empty append. Every append carries the commit, so this one is held back in
//! case another follows. That saves half of the messages of a busy leader.
use std::io;

use futures::stream::{BoxStream, Fuse};
use futures::{Stream, StreamExt, stream};
use minicloud_node_transport::{BoxStream as PeerStream, frame};
use openraft::errors::NetworkError;
use openraft::raft::AppendEntriesRequest;
use tokio::io::{BufReader, WriteHalf};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::{AppendOutcome, outcome_of};
use crate::limits::{APPENDS_UNANSWERED_MAX, COMMIT_NOTICE_DELAY};
use crate::raft::TypeConfig;
use crate::raft::wire::{Answer, Appended};

type Request = AppendEntriesRequest<TypeConfig>;

pub(super) struct Appends<S> {
    input: Fuse<S>,
    requests: WriteHalf<PeerStream>,
    answers: BoxStream<'static, io::Result<Answer<Appended>>>,
    unanswered: usize,
    /// An empty append, and the time at which it must leave.
    held: Option<(Request, Instant)>,
    /// Changes when a follower waits for a commit.
    awaited: watch::Receiver<()>,
}

impl<S: Stream<Item = Request> + Unpin> Appends<S> {
    pub(super) fn new(stream: PeerStream, input: S, awaited: watch::Receiver<()>) -> Appends<S> {
        let (answers, requests) = tokio::io::split(stream);
        // As a stream, a read continues where it was interrupted.
        let answers = stream::unfold(BufReader::new(answers), |mut answers| async move {
            Some((frame::expect(&mut answers).await, answers))
        });

        Appends {
            input: input.fuse(),
            requests,
            answers: answers.boxed(),
            unanswered: 0,
            held: None,
            awaited,
        }
    }

    /// Sends requests until there is an answer. Returns `None` when all requests are answered.
    pub(super) async fn next(&mut self) -> Option<AppendOutcome> {
        match self.next_answer().await {
            Ok(answer) => answer.map(outcome_of),
            Err(error) => Some(Err(NetworkError::new(&error).into())),
        }
    }

    async fn next_answer(&mut self) -> io::Result<Option<Answer<Appended>>> {
        loop {
            let has_room = self.unanswered < APPENDS_UNANSWERED_MAX;
            let due = self.held.as_ref().map(|(_, due)| *due);

            tokio::select! {
                biased;
                Some(answer) = self.answers.next(), if self.unanswered > 0 => {
                    self.unanswered -= 1;
                    return answer.map(Some);
                }
                Some(request) = self.input.next(), if has_room => {
                    if request.entries.is_empty() {
                        let due = due.unwrap_or_else(|| Instant::now() + COMMIT_NOTICE_DELAY);
                        self.held = Some((request, due));
                    } else {
                        self.held = None;
                        self.send(&request).await?;
                    }
                }
                () = until(due, &mut self.awaited), if has_room && due.is_some() => {
                    if let Some((request, _)) = self.held.take() {
                        self.send(&request).await?;
                    }
                }
                else => return Ok(None),
            }
        }
    }

    async fn send(&mut self, request: &Request) -> io::Result<()> {
        self.unanswered += 1;
        frame::write(&mut self.requests, request).await
    }
}

/// Waits until an append that is held back must leave.
async fn until(due: Option<Instant>, awaited: &mut watch::Receiver<()>) {
    tokio::select! {
        biased;
        Ok(()) = awaited.changed() => {}
        () = sleep_until(due.unwrap_or_else(Instant::now)) => {}
    }
}
