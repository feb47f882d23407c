//! Reads from a stream without keeping the thread.
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};
use tokio::task::coop::poll_proceed;

/// Lets other work run now and then. A task that keeps its pipe full could otherwise keep the thread.
pub(crate) fn poll_read_fairly(
    stream: &mut (impl AsyncRead + Unpin + ?Sized),
    cx: &mut Context<'_>,
    buffer: &mut ReadBuf<'_>,
) -> Poll<io::Result<()>> {
    let turn = ready!(poll_proceed(cx));
    let read = ready!(Pin::new(stream).poll_read(cx, buffer));
    turn.made_progress();
    Poll::Ready(read)
}
