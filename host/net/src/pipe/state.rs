//! The state of a pipe: its unread bytes, and whether each side is still open. The caller does the
//! locking and waking.
use std::collections::VecDeque;
use std::task::Waker;

use bytes::{Buf, Bytes, BytesMut};

use crate::error::NetError;
use crate::limits;

#[derive(Debug)]
pub(super) struct State {
    queue: VecDeque<Bytes>,
    /// The newest small writes, which come after everything in `queue`.
    tail: BytesMut,
    /// The number of unread bytes in `queue` and `tail`.
    pub(super) len: usize,
    pub(super) capacity: usize,
    pub(super) writing: Writing,
    pub(super) reader_gone: bool,
    /// Whether written bytes are dropped, because the other end has closed only its receiving half.
    pub(super) is_discarding: bool,
    pub(super) read_waker: Option<Waker>,
    pub(super) write_waker: Option<Waker>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Writing {
    Open,
    Finished,
    Reset,
    /// A reset that follows the unread bytes.
    Failed,
}

impl State {
    pub(super) fn new(capacity: usize) -> Self {
        State {
            queue: VecDeque::new(),
            tail: BytesMut::new(),
            len: 0,
            capacity,
            writing: Writing::Open,
            reader_gone: false,
            is_discarding: false,
            read_waker: None,
            write_waker: None,
        }
    }

    /// The number of bytes that can be written now, or an error if they would no longer arrive.
    pub(super) fn room(&self) -> Result<usize, NetError> {
        match self.writing {
            Writing::Finished => Err(NetError::Broken),
            Writing::Reset | Writing::Failed => Err(NetError::Reset),
            Writing::Open if self.reader_gone => Err(NetError::Reset),
            Writing::Open => Ok(self.capacity - self.len),
        }
    }

    /// The result of a read once there are no bytes left, or `None` while the stream is open.
    pub(super) fn ended(&self) -> Option<Result<(), NetError>> {
        match self.writing {
            Writing::Open => None,
            Writing::Finished => Some(Ok(())),
            Writing::Reset | Writing::Failed => Some(Err(NetError::Reset)),
        }
    }

    /// Adds a small write to the tail.
    pub(super) fn append(&mut self, bytes: &[u8]) {
        if self.is_discarding {
            return;
        }

        if self.tail.len() + bytes.len() > limits::COALESCED_CHUNK_BYTES_MAX {
            self.seal();
        }
        self.tail.extend_from_slice(bytes);
        self.len += bytes.len();
    }

    /// Adds a large write as a chunk of its own, without copying it.
    pub(super) fn enqueue(&mut self, bytes: Bytes) {
        if self.is_discarding {
            return;
        }

        self.seal();
        self.len += bytes.len();
        self.queue.push_back(bytes);
    }

    /// Moves the tail to the queue.
    fn seal(&mut self) {
        if !self.tail.is_empty() {
            let chunk = std::mem::take(&mut self.tail).freeze();
            self.queue.push_back(chunk);
        }
    }

    /// Removes the next unread bytes: at most `max`, and at most one chunk. The result is empty if
    /// there are none.
    pub(super) fn take(&mut self, max: usize) -> Bytes {
        let taken = match self.queue.front_mut() {
            Some(chunk) if chunk.len() > max => chunk.split_to(max),
            Some(_) => self.queue.pop_front().unwrap_or_default(),
            None if self.tail.len() > max => self.tail.split_to(max).freeze(),
            None => std::mem::take(&mut self.tail).freeze(),
        };
        self.len -= taken.len();
        self.free_idle_queue();
        taken
    }

    /// Copies from the tail and returns the number of bytes. It is 0 if older chunks are queued.
    pub(super) fn copy_from_tail(&mut self, buffer: &mut [u8]) -> usize {
        if !self.queue.is_empty() {
            return 0;
        }

        let count = self.tail.len().min(buffer.len());
        self.tail.copy_to_slice(&mut buffer[..count]);
        if self.tail.is_empty() {
            self.tail = BytesMut::new();
        }
        self.len -= count;
        count
    }

    fn free_idle_queue(&mut self) {
        if self.queue.is_empty() && self.queue.capacity() > limits::IDLE_QUEUE_CHUNKS_MAX {
            self.queue = VecDeque::new();
        }
    }

    /// Returns the waker of the writer if at least a quarter of the capacity is free. Waking it for
    /// every byte would be wasteful.
    pub(super) fn writer_to_wake(&mut self) -> Option<Waker> {
        if self.len <= self.capacity - self.capacity.div_ceil(4) {
            self.write_waker.take()
        } else {
            None
        }
    }

    /// Removes all unread bytes. Drop the result after unlocking.
    pub(super) fn discard(&mut self) -> (VecDeque<Bytes>, BytesMut) {
        self.len = 0;
        let queue = std::mem::take(&mut self.queue);
        let tail = std::mem::take(&mut self.tail);
        (queue, tail)
    }
}
