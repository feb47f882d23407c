//! What a connection of an HTTP task is doing: receiving the head of a request, handling a request, or
//! waiting for the next one.
//!
//! hyper has one timeout for the wait and the head together, which must be long for connections that
//! are kept alive. [`Watched`] adds a short one that starts with the first byte of a head.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use minicloud_net::{Accepted, TaskNet};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep_until};

use super::closing::Closing;
use super::lag::Lag;
use crate::limits::{HTTP_HEAD_BYTES_UNDER_PRESSURE, HTTP_HEAD_TIMEOUT, HTTP_LAG_MAX};

/// The activity of one connection. Clones share it.
#[derive(Clone)]
pub struct Activity(Arc<Mutex<State>>);

struct State {
    /// The number of [`InUse`] values.
    in_use: usize,
    upload: Lag,
    download: Lag,
    wait: Wait,
    /// The number of bytes that have arrived since the last request.
    head_bytes: usize,
    /// Whether the guest has not read the last body to its end.
    has_unread_body: bool,
}

/// What a connection waits for, and since when. If a task has too many connections, it closes them in
/// this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    RestOfHead(Instant),
    /// The client sends a body or reads a response too slowly.
    Transfer(Instant),
    FirstRequest(Instant),
    NextRequest(Instant),
}

/// Marks a connection as in use until it is dropped. The bodies of a request and of its response each
/// hold one, because either can outlast the other.
pub struct InUse(Activity);

/// A connection that records its activity. A read fails if the head of a request takes too long, or if
/// it is large while the task is short of memory.
pub struct Watched {
    net: TaskNet,
    connection: Accepted,
    activity: Activity,
    /// Only exists while a head is incomplete, so most requests need no timer.
    timer: Option<Pin<Box<Sleep>>>,
    closing: Option<Closing>,
}

impl Activity {
    pub fn new() -> Activity {
        Activity(Arc::new(Mutex::new(State {
            in_use: 0,
            upload: Lag::default(),
            download: Lag::default(),
            wait: Wait::FirstRequest(Instant::now()),
            head_bytes: 0,
            has_unread_body: false,
        })))
    }

    pub fn watch(&self, connection: Accepted, net: TaskNet) -> Watched {
        Watched {
            net,
            connection,
            activity: self.clone(),
            timer: None,
            closing: None,
        }
    }

    pub fn in_use(&self) -> InUse {
        self.0.lock().in_use += 1;
        InUse(self.clone())
    }

    /// Returns `None` while the connection handles a request, unless its client is too slow.
    pub fn wait(&self) -> Option<Wait> {
        let state = self.0.lock();
        let download = state.download.while_waiting();
        if state.in_use == 0 && download.is_none() {
            return Some(state.wait);
        }

        let lag = state.upload.while_waiting().max(download);
        let excess = lag?.checked_sub(HTTP_LAG_MAX)?;
        Some(Wait::Transfer(Instant::now() - excess))
    }

    fn received(&self, bytes: usize) {
        let mut state = self.0.lock();
        if state.in_use > 0 {
            state.upload.transferred(bytes);
            return;
        }

        if !matches!(state.wait, Wait::RestOfHead(_)) {
            state.wait = Wait::RestOfHead(Instant::now());
            state.head_bytes = 0;
            state.upload = Lag::default();
        }
        state.head_bytes += bytes;
    }

    fn has_large_incomplete_head(&self) -> bool {
        let state = self.0.lock();
        let is_incomplete = state.in_use == 0 && matches!(state.wait, Wait::RestOfHead(_));
        is_incomplete && state.head_bytes >= HTTP_HEAD_BYTES_UNDER_PRESSURE
    }
}

impl Wait {
    pub fn since(self) -> Instant {
        match self {
            Wait::RestOfHead(since)
            | Wait::Transfer(since)
            | Wait::FirstRequest(since)
            | Wait::NextRequest(since) => since,
        }
    }
}

impl InUse {
    pub fn begin_body(&self) {
        let InUse(Activity(state)) = self;
        state.lock().has_unread_body = true;
    }

    pub fn end_body(&self) {
        let InUse(Activity(state)) = self;
        state.lock().has_unread_body = false;
    }

    /// Records that the guest waits for more of the request's body.
    pub fn start_waiting_for_body(&self) {
        let InUse(Activity(state)) = self;
        state.lock().upload.start_waiting();
    }

    pub fn stop_waiting_for_body(&self) {
        let InUse(Activity(state)) = self;
        state.lock().upload.stop_waiting();
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        let InUse(Activity(state)) = self;
        let mut state = state.lock();
        state.in_use -= 1;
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

        let download = &mut self.activity.0.lock().download;
        match written {
            Poll::Pending => download.start_waiting(),
            Poll::Ready(Ok(bytes)) => {
                download.stop_waiting();
                download.transferred(bytes);
            }
            Poll::Ready(Err(_)) => {}
        }
        written
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.connection).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.closing.is_none() {
            ready!(Pin::new(&mut this.connection).poll_shutdown(cx))?;
        }
        if !this.connection.has_socket() {
            return Poll::Ready(Ok(()));
        }

        let closing = this.closing.get_or_insert_default();
        if this.activity.0.lock().has_unread_body {
            closing.expect_more_data();
        }
        closing.poll(cx, &mut this.connection).map(Ok)
    }
}
