//! The stream to a task, below HTTP.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use minicloud_net::Connection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::https::fairness::fair_read::poll_read_fairly;

/// Writes never fail. A task can answer an upload with 413 and close, and hyper would drop that unread
/// response after a failed write. The next read reports how the connection has ended.
pub(super) struct TaskStream(pub Connection);

impl AsyncRead for TaskStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        poll_read_fairly(&mut self.0, cx, buffer)
    }
}

impl AsyncWrite for TaskStream {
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
        let written = Pin::new(&mut self.0).poll_write_vectored(cx, slices);
        written.map(|result| result.or_else(|_| Ok(slices.iter().map(|slice| slice.len()).sum())))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// A pipe holds no data back.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
