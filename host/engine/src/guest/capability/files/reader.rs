//! The stream that reads a file of a volume or of the host.
use std::fs::File;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use minicloud_heap::{Account, Reservation};
use wasmtime_wasi::p2::{InputStream, Pollable, StreamError, StreamResult};

use super::threads::{Call, FileThreads};
use crate::limits::FILE_READ_BYTES;

/// So many bytes are read if a guest waits for a stream without having asked for any.
const UNREQUESTED_BYTES: usize = 4 << 10;

pub(super) struct FileReader {
    file: Arc<File>,
    /// The offset of the next read of the file.
    offset: u64,
    state: State,
    threads: Arc<FileThreads>,
    /// Counts the largest buffer so far against the memory limit. It must count before its read begins,
    /// because a guest can start many reads and then stay idle.
    buffer: Reservation,
}

enum State {
    /// The bytes that the guest has not taken yet, if any.
    Open(Bytes),
    Reading(Call<io::Result<Bytes>>),
    Failed(io::Error),
    Closed,
}

impl FileReader {
    pub(super) fn new(
        file: Arc<File>,
        offset: u64,
        threads: Arc<FileThreads>,
        account: &Account,
    ) -> FileReader {
        FileReader {
            file,
            offset,
            state: State::Open(Bytes::new()),
            threads,
            buffer: account.reservation(),
        }
    }

    /// Starts to read, unless there is something else to wait for or to return.
    fn start(&mut self, size: usize) {
        if size == 0 || !matches!(&self.state, State::Open(unread) if unread.is_empty()) {
            return;
        }

        let size = size.min(FILE_READ_BYTES);
        self.buffer.grow_to(size);
        let (file, offset) = (self.file.clone(), self.offset);
        self.state = State::Reading(self.threads.run(move || read(&file, offset, size)));
    }

    /// Waits for the read that has started, if any. Cancel safe.
    async fn finish(&mut self) {
        let State::Reading(call) = &mut self.state else {
            return;
        };
        self.state = match call.await {
            Ok(bytes) if bytes.is_empty() => State::Closed,
            Ok(bytes) => {
                self.offset += bytes.len() as u64;
                State::Open(bytes)
            }
            Err(error) => State::Failed(error),
        };
    }

    fn take(&mut self, size: usize) -> StreamResult<Bytes> {
        match &mut self.state {
            State::Open(unread) => Ok(unread.split_to(size.min(unread.len()))),
            State::Reading(_) => Ok(Bytes::new()),
            _ => match std::mem::replace(&mut self.state, State::Closed) {
                State::Failed(error) => Err(StreamError::LastOperationFailed(error.into())),
                _ => Err(StreamError::Closed),
            },
        }
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for FileReader {
    async fn ready(&mut self) {
        self.start(UNREQUESTED_BYTES);
        self.finish().await;
    }
}

#[wasmtime_wasi::async_trait]
impl InputStream for FileReader {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        // A guest can call this in a loop, and never wait for the stream.
        self.finish().now_or_never();
        self.start(size);
        self.take(size)
    }

    async fn blocking_read(&mut self, size: usize) -> StreamResult<Bytes> {
        self.start(size);
        self.finish().await;
        self.take(size)
    }
}

fn read(file: &File, offset: u64, size: usize) -> io::Result<Bytes> {
    let mut buffer = vec![0; size];
    let count = rustix::io::retry_on_intr(|| rustix::io::pread(file, &mut buffer[..], offset))?;
    buffer.truncate(count);
    Ok(buffer.into())
}
