//! The standard streams of a task to which a client is attached.
//!
//! The client gets every byte, so the task waits if the client reads slowly. The log gets the output
//! as well. After the client has left, only the log gets it.
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use minicloud_core::task::LogStream;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_util::sync::PollSemaphore;
use wasmtime_wasi::cli::{IsTerminal, StdinStream, StdoutStream};
use wasmtime_wasi::p2::{InputStream, OutputStream, Pollable, StreamError, StreamResult};

use super::logs::LogWriter;
use super::sockets::p2::Reader;
use crate::limits::{CONSOLE_QUEUE_KIB, CONSOLE_WRITE_BYTES_MAX};
use crate::spec::Console;

/// The console of a task. All of its instances share it.
pub(crate) struct Attached {
    input: Reader,
    output: mpsc::UnboundedSender<(LogStream, Bytes)>,
    /// One permit for each KiB that can still be queued.
    room: Arc<Semaphore>,
}

pub(crate) struct Input(Reader);

/// Standard output or standard error.
#[derive(Clone)]
pub(crate) struct Output {
    stream: LogStream,
    log: LogWriter,
    queue: mpsc::UnboundedSender<(LogStream, Bytes)>,
    room: PollSemaphore,
}

/// Bytes in the queue. They release their room when the node drops them.
struct Queued {
    bytes: Vec<u8>,
    _room: Option<OwnedSemaphorePermit>,
}

impl Attached {
    pub(crate) fn new(console: Console) -> Attached {
        Attached {
            input: Reader::new(console.input),
            output: console.output,
            room: Arc::new(Semaphore::new(CONSOLE_QUEUE_KIB)),
        }
    }

    pub(crate) fn input(&self) -> Input {
        Input(self.input.clone())
    }

    pub(crate) fn output(&self, stream: LogStream, log: LogWriter) -> Output {
        Output {
            stream,
            log,
            queue: self.output.clone(),
            room: PollSemaphore::new(self.room.clone()),
        }
    }

    /// Shows a message of the host to the client. It is dropped if the queue is full.
    pub(crate) fn report(&self, line: &str) {
        if self.room.available_permits() > 0 {
            let bytes = Queued::of(format!("{line}\n").as_bytes(), self.room.clone());
            self.output.send((LogStream::Stderr, bytes)).ok();
        }
    }
}

impl Queued {
    /// Takes as much of the room as the bytes need, or all that is left. WASI 0.2 promises room before
    /// it knows the size of a write, so a write must never fail.
    fn of(bytes: &[u8], room: Arc<Semaphore>) -> Bytes {
        let kib = bytes.len().div_ceil(1 << 10).min(room.available_permits());
        Bytes::from_owner(Queued {
            bytes: bytes.to_vec(),
            _room: room.try_acquire_many_owned(kib as u32).ok(),
        })
    }
}

impl AsRef<[u8]> for Queued {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Output {
    fn poll_room(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.room.poll_acquire(cx).map(drop)
    }

    fn send(&self, bytes: &[u8]) {
        self.log.write_bytes(bytes);
        if !bytes.is_empty() && !self.queue.is_closed() {
            let queued = Queued::of(bytes, self.room.clone_inner());
            self.queue.send((self.stream, queued)).ok();
        }
    }
}

impl IsTerminal for Output {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Output {
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

impl AsyncWrite for Output {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_room(cx));
        let count = bytes.len().min(CONSOLE_WRITE_BYTES_MAX);
        self.send(&bytes[..count]);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Output {
    async fn ready(&mut self) {
        // If the guest stops waiting, this copy leaves the queue of the semaphore.
        let mut room = self.room.clone();
        poll_fn(|cx| room.poll_acquire(cx)).await;
    }
}

#[wasmtime_wasi::async_trait]
impl OutputStream for Output {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        if bytes.len() > CONSOLE_WRITE_BYTES_MAX {
            return Err(StreamError::trap(
                "write exceeds what check-write permitted",
            ));
        }
        self.send(&bytes);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        match self.room.available_permits() {
            0 => Ok(0),
            _ => Ok(CONSOLE_WRITE_BYTES_MAX),
        }
    }
}

impl IsTerminal for Input {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdinStream for Input {
    fn async_stream(&self) -> Box<dyn AsyncRead + Send + Sync> {
        Box::new(self.0.clone())
    }

    fn p2_stream(&self) -> Box<dyn InputStream> {
        Box::new(self.0.clone())
    }
}
