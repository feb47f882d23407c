//! The entries that the leader keeps until all copies have them, and when to send them.
use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_core::copies::protocol::Leader;
use minicloud_core::id::NodeId;

use super::{Folder, Lead, State, Tapped};
use crate::blob::Blob;
use crate::limits::{BATCH_BYTES, COPY_QUEUE_BYTES_MAX};
use crate::message::ToFollower;
use crate::record::{Record, encode};

/// What an entry needs in memory besides its bytes.
const ENTRY_OVERHEAD_BYTES: u64 = 64;

#[derive(Default)]
pub(super) struct Queue {
    pub(super) is_used: bool,
    /// The position before the first entry.
    base: u64,
    /// Each entry with the value of `total_bytes` before it.
    entries: VecDeque<(Blob, u64)>,
    total_bytes: u64,
    /// An `fsync` waits for this position.
    wanted: u64,
    /// The senders are woken when `total_bytes` exceeds this.
    wake_at_bytes: u64,
}

/// What a sender does next.
pub(crate) enum Next {
    /// Sends entries up to this position.
    Send(ToFollower, u64),
    /// There are entries, but more may follow soon.
    Later,
    Nothing,
}

impl Queue {
    pub(super) fn new(base: u64, entries: Vec<Blob>) -> Queue {
        let mut queue = Queue {
            is_used: true,
            base,
            wanted: base + entries.len() as u64,
            ..Queue::default()
        };
        for entry in entries {
            queue.push(entry);
        }
        queue
    }

    fn push(&mut self, entry: Blob) {
        let before = self.total_bytes;
        self.total_bytes += entry.len() as u64 + ENTRY_OVERHEAD_BYTES;
        self.entries.push_back((entry, before));
    }

    pub(super) fn drop_until(&mut self, position: u64) {
        while self.base < position && self.entries.pop_front().is_some() {
            self.base += 1;
        }
        if self.entries.is_empty() {
            self.entries.shrink_to(64);
        }
    }

    pub(super) fn bytes_after(&self, position: u64) -> u64 {
        let next = self
            .entries
            .get(position.saturating_sub(self.base) as usize);
        next.map_or(0, |(_, before)| self.total_bytes - before)
    }

    fn is_full(&self) -> bool {
        self.bytes_after(self.base) >= COPY_QUEUE_BYTES_MAX
    }

    fn batch_after(&self, position: u64) -> Vec<Blob> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (entry, _) in self.entries.range((position - self.base) as usize..) {
            batch.push(entry.clone());
            bytes += entry.len() as u64 + ENTRY_OVERHEAD_BYTES;
            if bytes >= BATCH_BYTES {
                break;
            }
        }
        batch
    }
}

impl State {
    fn waiting_bytes(&self) -> u64 {
        let for_copies = self.queue.bytes_after(self.queue.base);
        for_copies.max(self.taps.blocking_bytes())
    }
}

impl Lead {
    /// Blocks while the queue is full. Fails if this copy no longer leads, or if the task has ended.
    pub(crate) fn wait_for_room(&self, has_ended: &AtomicBool) -> io::Result<()> {
        let mut state = self.state.lock();
        while state.protocol.is_leading() && !has_ended.load(Ordering::Relaxed) {
            if state.waiting_bytes() < COPY_QUEUE_BYTES_MAX {
                return Ok(());
            }
            self.room.wait(&mut state);
        }
        Err(io::Error::other("the task no longer has the volume"))
    }

    pub(crate) fn check_leading(&self) -> io::Result<()> {
        if !self.read(|protocol| protocol.is_leading()) {
            return Err(io::Error::other("this node no longer leads the volume"));
        }
        Ok(())
    }

    pub(crate) fn is_queue_full(&self) -> bool {
        self.state.lock().queue.is_full()
    }

    /// Whether the entries that this copy lacks fill the queue.
    pub(crate) fn is_queue_filled_by(&self, node: NodeId) -> bool {
        let state = self.state.lock();
        let position = state.protocol.position_of(node);
        position.is_some_and(|position| state.queue.bytes_after(position) >= COPY_QUEUE_BYTES_MAX)
    }

    /// Whether the calls that a task can have in progress cannot fill the queue.
    pub(crate) fn has_room(&self) -> bool {
        self.state.lock().waiting_bytes() < COPY_QUEUE_BYTES_MAX / 2
    }

    /// Adds the entry of a change that the folder has. The caller holds the lock of `changes`.
    pub(crate) fn append(&self, _: &mut Folder, records: &[Record]) {
        let entry = encode(records);
        let mut guard = self.state.lock();
        let state = &mut *guard;
        state.protocol.append();
        if !state.taps.is_empty() {
            state.taps.push(&Tapped {
                position: state.protocol.end(),
                at: self.host.wall_time(),
                entry: entry.clone(),
            });
        }
        state.queue.push(entry);
        state.queue.drop_until(state.protocol.base());

        if state.queue.total_bytes > state.queue.wake_at_bytes {
            state.queue.wake_at_bytes = state.queue.total_bytes + BATCH_BYTES;
            drop(guard);
            self.work.notify_waiters();
        }
    }

    /// Sends all entries without delay. Returns the position of the last, unless it is durable already.
    pub(crate) fn request_sync(&self) -> Option<u64> {
        let mut state = self.state.lock();
        let end = state.protocol.end();
        if state.protocol.durable() == Some(end) {
            return None;
        }

        state.queue.wanted = end;
        drop(state);
        self.work.notify_waiters();
        Some(end)
    }

    pub(crate) async fn synced(&self, position: u64) {
        loop {
            let changed = self.durable.notified();
            if self.read(Leader::durable) >= Some(position) {
                return;
            }
            changed.await;
        }
    }

    /// Makes the next entry wake the senders. Returns `false` if there is one after `sent` already.
    pub(crate) fn wake_at_entry_after(&self, sent: u64) -> bool {
        let mut state = self.state.lock();
        state.queue.wake_at_bytes = 0;
        state.protocol.end() == sent
    }

    /// Decides what to send to a copy that was sent everything up to `sent`. The entries up to `due` have
    /// waited long enough.
    ///
    /// A small batch waits until the one before it is confirmed, so concurrent calls of `fsync` share a round.
    pub(crate) fn next(&self, node: NodeId, sent: u64, due: u64) -> io::Result<Next> {
        let state = self.state.lock();
        let (protocol, queue) = (&state.protocol, &state.queue);
        let confirmed = protocol.position_of(node);
        let is_kept = queue.is_used && (queue.base..=protocol.end()).contains(&sent);
        if confirmed.is_none() || !is_kept || protocol.is_fenced() {
            return Err(io::Error::other("the roles of the copies have changed"));
        }

        if sent == protocol.end() {
            return Ok(Next::Nothing);
        }
        let is_wanted = confirmed == Some(sent) && sent < due.max(queue.wanted);
        if !is_wanted && queue.bytes_after(sent) < BATCH_BYTES {
            return Ok(Next::Later);
        }

        let entries = queue.batch_after(sent);
        let end = sent + entries.len() as u64;
        let message = ToFollower::Entries {
            after: sent,
            entries,
            committed: protocol.base(),
        };
        Ok(Next::Send(message, end))
    }
}
