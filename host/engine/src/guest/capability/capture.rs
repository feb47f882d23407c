//! An output of a program that its shell collects, for a file or a pipe.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::AsyncWrite;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamError, StreamResult};

use crate::limits::{PROGRAM_OUTPUT_BYTES_MAX, PROGRAM_OUTPUT_PIECE_BYTES};

/// When the shell takes the output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Collection {
    /// A program that writes too much gets an error.
    AtEnd,
    /// A program that writes faster waits.
    Meanwhile,
}

/// Clones share their content.
#[derive(Clone)]
pub(crate) struct Capture {
    collection: Collection,
    shared: Arc<Mutex<Shared>>,
}

#[derive(Default)]
struct Shared {
    content: Vec<u8>,
    /// Those who wait for content or for room.
    waiting: Vec<Waker>,
}

impl Capture {
    pub(crate) fn new(collection: Collection) -> Capture {
        Capture {
            collection,
            shared: Arc::default(),
        }
    }

    pub(crate) fn take(&self) -> Vec<u8> {
        let mut shared = self.shared.lock();
        shared.wake();
        std::mem::take(&mut shared.content)
    }

    /// Is ready when there are at least so many bytes.
    pub(crate) fn poll_content(&self, cx: &mut Context<'_>, bytes: usize) -> Poll<()> {
        self.poll_until(cx, |length| length >= bytes)
    }

    fn poll_room(&self, cx: &mut Context<'_>) -> Poll<()> {
        let waits = self.collection == Collection::Meanwhile;
        self.poll_until(cx, |length| !waits || length < PROGRAM_OUTPUT_PIECE_BYTES)
    }

    fn poll_until(&self, cx: &mut Context<'_>, holds: impl Fn(usize) -> bool) -> Poll<()> {
        let mut shared = self.shared.lock();
        if holds(shared.content.len()) {
            return Poll::Ready(());
        }
        if !shared.waiting.iter().any(|it| it.will_wake(cx.waker())) {
            shared.waiting.push(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Returns `None` if the program can write no more.
    fn room(&self) -> Option<usize> {
        let length = self.shared.lock().content.len();
        match self.collection {
            Collection::AtEnd => PROGRAM_OUTPUT_BYTES_MAX
                .checked_sub(length)
                .filter(|it| *it > 0),
            Collection::Meanwhile => Some(PROGRAM_OUTPUT_PIECE_BYTES.saturating_sub(length)),
        }
    }

    /// Several instances can have been granted the same room, so only the larger limit applies here.
    fn append(&self, bytes: &[u8]) -> Option<()> {
        let mut shared = self.shared.lock();
        (shared.content.len() + bytes.len() <= PROGRAM_OUTPUT_BYTES_MAX).then(|| {
            shared.content.extend(bytes);
            shared.wake();
        })
    }
}

impl Shared {
    fn wake(&mut self) {
        self.waiting.drain(..).for_each(Waker::wake);
    }
}

impl IsTerminal for Capture {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Capture {
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

impl AsyncWrite for Capture {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        std::task::ready!(self.poll_room(cx));
        let count = self.room().map(|room| bytes.len().min(room.max(1)));
        let written = count.filter(|count| self.append(&bytes[..*count]).is_some());
        Poll::Ready(written.ok_or(io::ErrorKind::BrokenPipe.into()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Capture {
    async fn ready(&mut self) {
        std::future::poll_fn(|cx| self.poll_room(cx)).await;
    }
}

#[wasmtime_wasi::async_trait]
impl OutputStream for Capture {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.append(&bytes).ok_or(StreamError::Closed)
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        self.room().ok_or(StreamError::Closed)
    }
}
