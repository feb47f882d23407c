//! One direction of a connection: a queue of chunks between one writer and one reader.
//!
//! The queue is bounded in bytes. Small writes are copied into shared chunks, so the number of
//! chunks and their memory are bounded too. Wakers are called after the lock is released.
//!
//! The unread bytes count against the account of the reader. If the reader is on another node, they
//! count against that of the writer.
//!
//! A pipe has no address. [`crate::Connection`] combines two pipes with two addresses, and overlays
//! copy between pipes and the network.
mod reader;
mod state;
mod writer;

use std::sync::{Arc, OnceLock};
use std::task::Waker;

use minicloud_heap::Account;
use parking_lot::Mutex;

use crate::task::Unattached;
pub use reader::PipeReader;
use state::{State, Writing};
pub use writer::PipeWriter;

/// Creates a pipe that holds at most `capacity_bytes` unread bytes. It allocates no buffer until
/// something is written.
pub fn pipe(capacity_bytes: usize) -> (PipeWriter, PipeReader) {
    let pipe = Arc::new(Pipe {
        state: Mutex::new(State::new(capacity_bytes.max(1))),
        reader_account: OnceLock::new(),
        writer_account: OnceLock::new(),
        lingering: OnceLock::new(),
    });
    (PipeWriter::new(pipe.clone()), PipeReader::new(pipe))
}

#[derive(Debug)]
pub(crate) struct Pipe {
    state: Mutex<State>,
    pub(crate) reader_account: OnceLock<Account>,
    pub(crate) writer_account: OnceLock<Account>,
    /// Set if the writer has closed its connection, but still pays for the unread bytes.
    pub(crate) lingering: OnceLock<Unattached>,
}

fn wake(waker: Option<Waker>) {
    if let Some(waker) = waker {
        waker.wake();
    }
}

impl Pipe {
    fn charge<T>(&self, allocate: impl FnOnce() -> T) -> T {
        match self.reader_account.get().or(self.writer_account.get()) {
            Some(account) => account.charge(allocate),
            None => allocate(),
        }
    }

    pub(crate) fn has_data_for_another_node(&self) -> bool {
        self.reader_account.get().is_none() && self.state.lock().len > 0
    }

    /// Ends the stream: [`Writing::Finished`] keeps the unread bytes, [`Writing::Reset`] discards
    /// them. If the stream has already ended, this does nothing.
    fn end_writing(&self, how: Writing) {
        let mut state = self.state.lock();
        if state.writing != Writing::Open {
            return;
        }

        state.writing = how;
        let discarded = (how == Writing::Reset).then(|| state.discard());
        let reader = state.read_waker.take();
        let writer = state.write_waker.take();
        drop(state);

        drop(discarded);
        wake(reader);
        wake(writer);
    }

    /// Drops the unread bytes and all later ones. Writes still succeed.
    fn start_discarding(&self) {
        self.stop_reading(|state| state.is_discarding = true);
    }

    /// Drops the unread bytes. Later writes fail.
    pub(crate) fn end_reading(&self) {
        self.stop_reading(|state| state.reader_gone = true);
    }

    fn stop_reading(&self, mark: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        if state.reader_gone {
            return;
        }

        mark(&mut state);
        let discarded = state.discard();
        let reader = state.read_waker.take();
        let writer = state.write_waker.take();
        drop(state);

        drop(discarded);
        drop(reader);
        wake(writer);
    }

    /// Called when the task that writes is detached. If it had finished the stream, the other end
    /// still receives everything; otherwise the stream is reset.
    pub(crate) fn abort_writer(&self) {
        self.end_writing(Writing::Reset);
    }

    /// Called when the task that reads is detached. Its reads and the writes of the other end fail.
    pub(crate) fn abort_reader(&self) {
        let mut state = self.state.lock();
        state.writing = Writing::Reset;
        state.reader_gone = true;
        let discarded = state.discard();
        let reader = state.read_waker.take();
        let writer = state.write_waker.take();
        drop(state);

        drop(discarded);
        wake(reader);
        wake(writer);
    }
}
