//! What a connection of an HTTP task is doing: receiving the head of a request, handling a request, or
//! waiting for the next one.
//!
//! hyper has one timeout for the wait and the head together, which must be long for connections that
//! are kept alive. [`Watched`] adds a short one that starts with the first byte of a head.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use http_body::{Body, Frame, SizeHint};
use minicloud_net::{Connection, TaskNet};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep_until};

use crate::limits::{HTTP_HEAD_BYTES_UNDER_PRESSURE, HTTP_HEAD_TIMEOUT};

/// The activity of one connection. Clones share it.
#[derive(Clone)]
pub struct Activity(Arc<Mutex<State>>);

struct State {
    /// The number of [`Busy`] values.
    busy: usize,
    /// Whether a response waits until the client reads it.
    is_writing: bool,
    wait: Wait,
    /// The number of bytes that have arrived since the last request.
    head_bytes: usize,
}

/// What a connection waits for, and since when. If a task has too many connections, it closes them in
/// this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    RestOfHead(Instant),
    FirstRequest(Instant),
    NextRequest(Instant),
}

/// Marks a connection as busy until it is dropped. The bodies of a request and of its response each
/// hold one, because either can outlast the other.
pub struct Busy(Activity);

/// A connection that records its activity. A read fails if the head of a request takes too long, or if
/// it is large while the task is short of memory.
pub struct Watched {
    net: TaskNet,
    connection: Connection,
    activity: Activity,
    /// Only exists while a head is incomplete, so most requests need no timer.
    timer: Option<Pin<Box<Sleep>>>,
}

impl Activity {
    pub fn new() -> Activity {
        Activity(Arc::new(Mutex::new(State {
            busy: 0,
            is_writing: false,
            wait: Wait::FirstRequest(Instant::now()),
            head_bytes: 0,
        })))
    }

    pub fn watch(&self, connection: Connection, net: TaskNet) -> Watched {
        Watched {
            net,
            connection,
            activity: self.clone(),
            timer: None,
        }
    }

    pub fn busy(&self) -> Busy {
        self.0.lock().busy += 1;
        Busy(self.clone())
    }

    /// Returns `None` while the connection handles a request.
    pub fn wait(&self) -> Option<Wait> {
        let state = self.0.lock();
        (state.busy == 0 && !state.is_writing).then_some(state.wait)
    }

    fn received(&self, bytes: usize) {
        let mut state = self.0.lock();
        if state.busy > 0 {
            return;
        }

        if !matches!(state.wait, Wait::RestOfHead(_)) {
            state.wait = Wait::RestOfHead(Instant::now());
            state.head_bytes = 0;
        }
        state.head_bytes += bytes;
    }

    fn has_large_incomplete_head(&self) -> bool {
        let state = self.0.lock();
        let is_incomplete = state.busy == 0 && matches!(state.wait, Wait::RestOfHead(_));
        is_incomplete && state.head_bytes >= HTTP_HEAD_BYTES_UNDER_PRESSURE
    }
}

impl Wait {
    pub fn since(self) -> Instant {
        let (Wait::RestOfHead(since) | Wait::FirstRequest(since) | Wait::NextRequest(since)) = self;
        since
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        let Busy(Activity(state)) = self;
        let mut state = state.lock();
        state.busy -= 1;
        state.wait = Wait::NextRequest(Instant::now());
    }
}

impl AsyncRead for Watched {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.activity.has_large_incomplete_head() && self.net.is_under_pressure() {
            return Poll::Ready(Err(io::ErrorKind::OutOfMemory.into()));
        }

        let filled_before = buffer.filled().len();
        if let Poll::Ready(read) = Pin::new(&mut self.connection).poll_read(cx, buffer) {
            self.activity
                .received(buffer.filled().len() - filled_before);
            self.timer = None;
            return Poll::Ready(read);
        }

        let Some(Wait::RestOfHead(since)) = self.activity.wait() else {
            return Poll::Pending;
        };
        let new_timer = || Box::pin(sleep_until(since + HTTP_HEAD_TIMEOUT));
        ready!(self.timer.get_or_insert_with(new_timer).as_mut().poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncWrite for Watched {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.connection).poll_write_vectored(cx, slices);
        self.activity.0.lock().is_writing = written.is_pending();
        written
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.connection).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.connection).poll_shutdown(cx)
    }
}

/// A body that keeps its connection busy.
pub struct BusyBody<B> {
    body: B,
    _busy: Busy,
}

impl Busy {
    pub fn until_end_of<B>(self, body: B) -> BusyBody<B> {
        BusyBody { body, _busy: self }
    }
}

impl<B: Body + Unpin> Body for BusyBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
