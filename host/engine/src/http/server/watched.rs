//! The connection under hyper. It records its activity, and fails if its client is too slow or gone.
//!
//! The timeout of an idle connection is long. [`Watched`] adds a short one that starts with the first byte
//! of a head.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use minicloud_net::{Accepted, TaskNet};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep_until};

use super::activity::{Activity, Wait};
use super::closing::Closing;
use super::half_close::HalfClose;
use crate::limits::HTTP_HEAD_TIMEOUT;

/// A connection that records its activity. A read fails if the head of a request takes too long, or if
/// it is large while the task is short of memory.
pub(super) struct Watched {
    net: TaskNet,
    connection: Accepted,
    activity: Activity,
    /// Only exists while a head is incomplete, so most requests need no timer.
    timer: Option<Pin<Box<Sleep>>>,
    half_close: HalfClose,
    /// Only exists after hyper has sent everything.
    closing: Option<Closing>,
}

impl Watched {
    pub(super) fn new(connection: Accepted, activity: Activity, net: TaskNet) -> Watched {
        Watched {
            net,
            connection,
            activity,
            timer: None,
            half_close: HalfClose::default(),
            closing: None,
        }
    }
}

impl Drop for Watched {
    /// After a normal close, the client would take a part of the response for all of it.
    fn drop(&mut self) {
        if self.closing.is_none() && self.activity.is_close_delimited() {
            self.connection.reset();
        }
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
        if let Some(skipped) = self.half_close.before_write(slices) {
            return Poll::Ready(Ok(skipped));
        }

        let written = Pin::new(&mut self.connection).poll_write_vectored(cx, slices)?;
        self.activity.sent(written);
        written.map(Ok)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// hyper calls this whenever it is polled and has written everything. The connection itself holds no
    /// data back.
    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if let Some(stage) = this.activity.response()
            && let Poll::Ready(error) = this.half_close.poll_gone(cx, &mut this.connection, stage)
        {
            return Poll::Ready(Err(error));
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.closing.is_none() {
            ready!(Pin::new(&mut this.connection).poll_shutdown(cx))?;
        }

        let closing = this.closing.get_or_insert_default();
        if !this.connection.has_socket() {
            return Poll::Ready(Ok(()));
        }

        if this.activity.has_unread_body() {
            closing.expect_more_data();
        }
        closing.poll(cx, &mut this.connection).map(Ok)
    }
}
