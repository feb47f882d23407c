//! Sends the entries of a leading copy to one other copy, and connects again after each failure.
mod repair;

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::copies::protocol::Greeting;
use minicloud_core::id::NodeId;
use minicloud_node_base::backoff::Backoff;
use minicloud_node_transport::{BoxStream, StreamKind, frame};
use tokio::io::{ReadHalf, WriteHalf};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::{debug, info};

use crate::blob::Blob;
use crate::host::Context;
use crate::lead::{Lead, Next};
use crate::lease::Lease;
use crate::limits::{
    COPY_ANSWER_TIMEOUT, COPY_DELAY, COPY_LEASE_INTERVAL, COPY_RETRY_DELAY_FIRST,
    COPY_RETRY_DELAY_MAX, REPAIR_ANSWER_TIMEOUT, REPAIR_ANSWER_TIMEOUT_URGENT, REPAIR_ROUNDS_MAX,
};
use crate::message::{self, Request, ToFollower, ToLeader};
use crate::packing::Packer;
use crate::record::invalid;

pub(crate) struct Sender {
    pub context: Arc<Context>,
    pub lead: Arc<Lead>,
    pub node: NodeId,
}

/// The half of a stream that writes.
struct Link<'a> {
    sender: &'a Sender,
    writer: WriteHalf<BoxStream>,
    /// The number of messages without an answer.
    unanswered: &'a watch::Sender<usize>,
    packer: Option<Packer>,
    /// The position of the last entry that was sent.
    sent: u64,
    /// The last entry that has to wait no longer.
    due: u64,
    /// When the entries after `due` have waited long enough. This timer also runs for a while after a message, so
    /// that the next write of a busy task need not wake this thread.
    due_at: Option<Instant>,
}

impl Sender {
    pub(crate) async fn run(self) {
        let lease = self
            .context
            .leases
            .join(&self.context, self.node, &self.lead);
        let mut backoff = Backoff::new(COPY_RETRY_DELAY_FIRST, COPY_RETRY_DELAY_MAX);
        let mut urgent_timeout = REPAIR_ANSWER_TIMEOUT_URGENT;
        loop {
            let process = lease.granted().await;
            let session = Box::pin(self.session(&lease, process, urgent_timeout));
            let error = tokio::select! {
                biased;
                Err(error) = session => error,
                () = self.lapsed(&lease, process) => io::Error::other("its node does not answer"),
            };

            if self.is_needed() {
                backoff.reset();
                urgent_timeout = REPAIR_ANSWER_TIMEOUT_URGENT;
            } else if self.lead.is_queue_filled_by(self.node) {
                urgent_timeout = REPAIR_ANSWER_TIMEOUT.min(2 * urgent_timeout);
            }

            if self.lead.lose(self.node, error.to_string()) {
                info!(node = %self.node, %error, "cannot reach a copy");
            } else {
                debug!(node = %self.node, %error, "cannot reach a copy");
            }
            sleep(backoff.next_delay()).await;
        }
    }

    fn is_needed(&self) -> bool {
        self.lead.read(|protocol| protocol.needs(self.node))
    }

    /// Returns when the copy has no lease and delays the task. A repair survives short lapses.
    async fn lapsed(&self, lease: &Lease, process: u64) {
        loop {
            lease.lapsed(process).await;
            if self.is_needed() || self.lead.is_queue_full() || lease.is_replaced(process) {
                return;
            }
            sleep(COPY_LEASE_INTERVAL).await;
        }
    }

    async fn session(
        &self,
        lease: &Lease,
        process: u64,
        urgent_timeout: Duration,
    ) -> io::Result<Infallible> {
        let mut stream = self
            .context
            .host
            .open(self.node, StreamKind::Copies)
            .await?;
        let request = Request::Follow {
            volume: self.lead.volume(),
            epoch: self.lead.epoch(),
        };
        let exchange = async {
            frame::write(&mut stream, &request).await?;
            message::read(&mut stream).await
        };
        let Ok(answer) = timeout(REPAIR_ANSWER_TIMEOUT, exchange).await else {
            return Err(io::Error::other("it does not answer; its disk may hang"));
        };
        let (copy, unpacks) = match answer? {
            ToLeader::Welcome {
                copy,
                process: own,
                unpacks,
            } if own == process => (copy, unpacks),
            other => return Err(unexpected(other)),
        };

        lease.cover(&self.lead, process);
        let greeting = self.lead.update(|protocol| protocol.greet(self.node, copy));
        let (reader, writer) = tokio::io::split(stream);
        let (hashes, compared) = mpsc::channel(REPAIR_ROUNDS_MAX);
        let unanswered = watch::Sender::new(0);
        let link = Link {
            sender: self,
            writer,
            unanswered: &unanswered,
            packer: unpacks.then(Packer::default),
            sent: 0,
            due: 0,
            due_at: None,
        };
        tokio::select! {
            biased;
            ended = self.read_answers(reader, &unanswered, hashes, urgent_timeout) => ended,
            ended = link.run(greeting, compared) => ended,
        }
    }

    async fn read_answers(
        &self,
        mut reader: ReadHalf<BoxStream>,
        unanswered: &watch::Sender<usize>,
        hashes: mpsc::Sender<Vec<Blob>>,
        urgent_timeout: Duration,
    ) -> io::Result<Infallible> {
        let (lead, node) = (&self.lead, self.node);
        loop {
            let answer = tokio::select! {
                biased;
                answer = message::read(&mut reader) => answer?,
                () = self.overdue(unanswered, urgent_timeout) => return Err(io::Error::other("it answers too slowly")),
            };
            unanswered.send_modify(|count| *count = count.saturating_sub(1));

            match answer {
                ToLeader::Stored(position) => {
                    lead.update(|protocol| protocol.stored(node, position));
                    lead.edit_status(node, |status| {
                        (status.problem, status.repair) = (None, None)
                    });
                }
                ToLeader::Received(position) => {
                    lead.update(|protocol| protocol.received(node, position));
                }
                ToLeader::Hashes(list) => hashes.try_send(list).map_err(invalid)?,
                ToLeader::Done => {}
                other => return Err(unexpected(other)),
            }
        }
    }

    /// Returns when the next answer takes too long.
    async fn overdue(&self, unanswered: &watch::Sender<usize>, urgent_timeout: Duration) {
        unanswered
            .subscribe()
            .wait_for(|count| *count > 0)
            .await
            .ok();
        let began = Instant::now();
        sleep(COPY_ANSWER_TIMEOUT).await;

        let limit = || match self.lead.is_queue_filled_by(self.node) {
            true => urgent_timeout,
            false => REPAIR_ANSWER_TIMEOUT,
        };
        while !self.is_needed() && began.elapsed() < limit() {
            sleep(COPY_LEASE_INTERVAL).await;
        }
    }
}

impl Link<'_> {
    async fn run(
        mut self,
        greeting: Greeting,
        hashes: mpsc::Receiver<Vec<Blob>>,
    ) -> io::Result<Infallible> {
        match greeting {
            Greeting::Resume(position) => {
                self.sent = position;
                self.send(&ToFollower::Resume { position }).await?;
            }
            Greeting::Repair => Box::pin(repair::run(&mut self, hashes)).await?,
            _ => return Err(io::Error::other("its data does not match")),
        }

        loop {
            let (message, end) = self.next_entries().await?;
            self.send_entries(&message, end).await?;
        }
    }

    /// Waits until there are entries to send. Cancel safe.
    async fn next_entries(&mut self) -> io::Result<(ToFollower, u64)> {
        let Sender { lead, node, .. } = self.sender;
        loop {
            let work = lead.work.notified();
            match lead.next(*node, self.sent, self.due)? {
                Next::Send(message, end) => return Ok((message, end)),
                Next::Later if self.due <= self.sent => self.start_timer(),
                Next::Nothing if self.due_at.is_none() && !lead.wake_at_entry_after(self.sent) => {
                    continue;
                }
                Next::Later | Next::Nothing => {}
            }

            let Some(due_at) = self.due_at else {
                work.await;
                continue;
            };
            tokio::select! {
                biased;
                () = sleep_until(due_at) => {
                    (self.due, self.due_at) = (lead.read(|protocol| protocol.end()), None);
                }
                () = work => {}
            }
        }
    }

    fn start_timer(&mut self) {
        self.due_at
            .get_or_insert_with(|| Instant::now() + COPY_DELAY);
    }

    async fn send_entries(&mut self, message: &ToFollower, end: u64) -> io::Result<()> {
        self.sent = end;
        self.start_timer();
        let packed = self.packer.as_mut().and_then(|packer| packer.pack(message));
        self.send(packed.as_ref().unwrap_or(message)).await
    }

    async fn send(&mut self, message: &ToFollower) -> io::Result<()> {
        self.unanswered.send_modify(|count| *count += 1);
        frame::write_measured(&mut self.writer, message).await
    }
}

fn unexpected(answer: ToLeader) -> io::Error {
    match answer {
        ToLeader::Refused(reason) => io::Error::other(format!("{reason:.200}")),
        _ => io::Error::other("its node has restarted, or has sent an invalid answer"),
    }
}
