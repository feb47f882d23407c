//! Keeps guests from filling a disk or exceeding the size of a volume. The last part of each disk is
//! reserved for the node and for other programs, so a guest gets the error for a full disk earlier.
use std::fs::File;
use std::io;
use std::mem::{replace, take};
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use wasmtime_wasi::p2::{DynOutputStream, OutputStream, Pollable, StreamError, StreamResult};

use super::quota::{ENTRY_BYTES, Grant, MoveGuard, Quota};
use super::tree::FileError;
use crate::limits::{DISK_RESERVED_BYTES_MAX, DISK_RESERVED_SHARE};

/// Whether a guest may write more data to the disk of this file. The node also asks this before it
/// stores the output of a guest.
pub fn has_space(file: &File) -> bool {
    let Ok(disk) = rustix::fs::fstatvfs(file) else {
        return true;
    };
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    let total = disk.f_blocks.saturating_mul(disk.f_frsize);
    free >= DISK_RESERVED_BYTES_MAX.min(total / DISK_RESERVED_SHARE)
}

/// The size limit that applies to a call, if any.
pub struct Space(pub Option<Arc<Quota>>);

impl Space {
    /// Counts a new file, folder or link.
    pub async fn take_entry(&self) -> Result<Option<Grant>, FileError> {
        self.take_write(0).await
    }

    pub async fn take_write(&self, bytes: usize) -> Result<Option<Grant>, FileError> {
        match self.0.clone() {
            Some(quota) => quota.take(growth_max(bytes)).await.map(Some),
            None => Ok(None),
        }
    }

    /// Keep the result until a link or a rename is done.
    pub async fn guard_move(&self) -> Option<MoveGuard> {
        Some(self.0.as_ref()?.guard_move().await)
    }
}

/// A stream that writes to a file as long as its disk and its volume have space.
pub struct LimitedStream {
    stream: DynOutputStream,
    file: Arc<File>,
    quota: Option<Arc<Quota>>,
    state: State,
    /// The room for the write that is on its way to the file.
    grant: Option<Grant>,
}

enum State {
    Open,
    /// A write waits until the volume is measured.
    Measuring(BoxFuture<'static, Result<Grant, FileError>>, Bytes),
    Failed(StreamError),
    Closed,
}

impl LimitedStream {
    pub fn wrap(stream: DynOutputStream, file: Arc<File>, space: Space) -> DynOutputStream {
        Box::new(LimitedStream {
            stream,
            file,
            quota: space.0,
            state: State::Open,
            grant: None,
        })
    }

    /// Returns whether the stream of the file has all data. Returns the error of an earlier write once.
    fn is_open(&mut self) -> StreamResult<bool> {
        match self.state {
            State::Open => Ok(true),
            State::Measuring(..) => Ok(false),
            State::Failed(_) | State::Closed => match replace(&mut self.state, State::Closed) {
                State::Failed(error) => Err(error),
                _ => Err(StreamError::Closed),
            },
        }
    }

    /// Waits for the measurement, and passes on the write that has waited for it. Cancel safe.
    async fn finish_measuring(&mut self) {
        let State::Measuring(taken, bytes) = &mut self.state else {
            return;
        };
        let written = match taken.await {
            Ok(grant) if has_space(&self.file) => {
                self.grant = Some(grant);
                self.stream.write(take(bytes))
            }
            _ => Err(no_space()),
        };
        self.state = written.map_or_else(State::Failed, |()| State::Open);
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for LimitedStream {
    async fn ready(&mut self) {
        self.finish_measuring().await;
        self.stream.ready().await;
        self.grant = None;
    }
}

#[wasmtime_wasi::async_trait]
impl OutputStream for LimitedStream {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        if !self.is_open()? {
            return Err(StreamError::trap(
                "write exceeds what check-write permitted",
            ));
        }
        if !has_space(&self.file) {
            return Err(no_space());
        }

        if let Some(quota) = &self.quota {
            let count = growth_max(bytes.len());
            let Some(grant) = quota.try_take(count) else {
                self.state = State::Measuring(Box::pin(quota.clone().take(count)), bytes);
                return Ok(());
            };
            self.grant = Some(grant);
        }
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> StreamResult<()> {
        if self.is_open()? {
            self.stream.flush()
        } else {
            Ok(())
        }
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        // A guest can call this in a loop, and never wait for the stream.
        self.finish_measuring().now_or_never();
        if !self.is_open()? {
            return Ok(0);
        }

        let room = self.stream.check_write();
        if !matches!(room, Ok(0)) {
            self.grant = None;
        }
        room
    }

    async fn cancel(&mut self) {
        self.finish_measuring().await;
        self.stream.cancel().await;
    }
}

/// The first byte of a write can need a new block of the disk, and the second byte another one.
fn growth_max(written_bytes: usize) -> u64 {
    let after_first = (written_bytes as u64).saturating_sub(1);
    ENTRY_BYTES + after_first.next_multiple_of(ENTRY_BYTES)
}

fn no_space() -> StreamError {
    let error = io::Error::from(rustix::io::Errno::NOSPC);
    StreamError::LastOperationFailed(error.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_counts_each_block_that_it_can_touch() {
        let blocks = [0, 1, 2, 4_097, 4_098].map(|bytes| growth_max(bytes) / ENTRY_BYTES);
        assert_eq!(blocks, [1, 1, 2, 2, 3]);
    }
}
