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

use super::quota::{ENTRY_BYTES, MoveGuard, Quota};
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
    pub async fn take_entry(&self) -> Result<(), FileError> {
        self.take_write(0).await
    }

    pub async fn take_write(&self, bytes: usize) -> Result<(), FileError> {
        match self.0.clone() {
            Some(quota) => quota.take(growth_max(bytes)).await,
            None => Ok(()),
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
}

enum State {
    Open,
    /// A write waits until the volume is measured.
    Measuring(BoxFuture<'static, Result<(), FileError>>, Bytes),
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
            Ok(()) => self.stream.write(take(bytes)),
            Err(_) => Err(no_space()),
        };
        self.state = written.map_or_else(State::Failed, |()| State::Open);
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for LimitedStream {
    async fn ready(&mut self) {
        self.finish_measuring().await;
        self.stream.ready().await;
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

        let count = growth_max(bytes.len());
        match &self.quota {
            Some(quota) if !quota.try_take(count) => {
                self.state = State::Measuring(Box::pin(quota.clone().take(count)), bytes);
                Ok(())
            }
            _ => self.stream.write(bytes),
        }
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
        if self.is_open()? {
            self.stream.check_write()
        } else {
            Ok(0)
        }
    }

    async fn cancel(&mut self) {
        self.finish_measuring().await;
        self.stream.cancel().await;
    }
}

/// Even a write of one byte can need a new block of the disk.
fn growth_max(written_bytes: usize) -> u64 {
    written_bytes as u64 + ENTRY_BYTES
}

fn no_space() -> StreamError {
    let error = io::Error::from(rustix::io::Errno::NOSPC);
    StreamError::LastOperationFailed(error.into())
}
