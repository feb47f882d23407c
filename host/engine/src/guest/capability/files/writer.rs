//! The stream that writes to a file of a volume or of the host, as long as there is space.
use std::io;
use std::mem::replace;
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use wasmtime_wasi::p2::{DynOutputStream, OutputStream, Pollable, StreamError, StreamResult};

use super::space::Space;
use super::threads::{Call, FileThreads};
use super::wasi::complete;
use crate::limits::FILE_WRITE_BYTES;

pub(super) struct FileWriter {
    state: State,
    threads: Arc<FileThreads>,
}

enum State {
    Open(Target),
    Writing(Call<StreamResult<Target>>),
    Failed(StreamError),
    Closed,
}

/// Where the next write goes. This moves to the thread that writes, and back.
pub(super) struct Target {
    /// The stream of wasmtime-wasi, which blocks its thread.
    pub stream: DynOutputStream,
    /// `None` if the stream appends.
    pub offset: Option<u64>,
    pub space: Space,
}

impl FileWriter {
    pub(super) fn new(target: Target, threads: Arc<FileThreads>) -> FileWriter {
        let state = State::Open(target);
        FileWriter { state, threads }
    }

    /// Waits for the write that has started, if any. Cancel safe.
    async fn finish(&mut self) {
        if let State::Writing(call) = &mut self.state {
            self.state = call.await.map_or_else(State::Failed, State::Open);
        }
    }

    /// Returns the error of an earlier write once.
    fn check_open(&mut self) -> StreamResult<()> {
        if let State::Open(_) | State::Writing(_) = self.state {
            return Ok(());
        }
        match replace(&mut self.state, State::Closed) {
            State::Failed(error) => Err(error),
            _ => Err(StreamError::Closed),
        }
    }
}

impl Target {
    fn write(mut self, bytes: Bytes) -> StreamResult<Target> {
        let (count, stream) = (bytes.len(), &mut self.stream);
        let write = || match complete(stream.blocking_write_and_flush(bytes.clone())) {
            Ok(()) => Ok(count),
            Err(StreamError::LastOperationFailed(error)) => {
                Err(error.downcast().unwrap_or_else(io::Error::other))
            }
            Err(error) => Err(io::Error::other(error)),
        };
        let written = self.space.write(self.offset, &bytes, write);
        written.map_err(|error| StreamError::LastOperationFailed(error.into()))?;

        self.offset = self
            .offset
            .map(|offset| offset.saturating_add(count as u64));
        Ok(self)
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for FileWriter {
    async fn ready(&mut self) {
        self.finish().await;
    }
}

#[wasmtime_wasi::async_trait]
impl OutputStream for FileWriter {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.check_open()?;
        let state = replace(&mut self.state, State::Closed);
        let (State::Open(target), ..=FILE_WRITE_BYTES) = (state, bytes.len()) else {
            return Err(StreamError::trap(
                "write exceeds what check-write permitted",
            ));
        };

        self.state = State::Writing(self.threads.run(move || target.write(bytes)));
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        self.check_open()
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        // A guest can call this in a loop, and never wait for the stream.
        self.finish().now_or_never();
        self.check_open()?;

        match self.state {
            State::Open(_) => Ok(FILE_WRITE_BYTES),
            _ => Ok(0),
        }
    }

    async fn cancel(&mut self) {
        self.finish().await;
    }
}
