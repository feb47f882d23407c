//! The stream of a client, below TLS and HTTP.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::https::activity::{Activity, InUse};
use crate::https::fairness::fair_read::poll_read_fairly;
use crate::limits::HTTPS_CLOSE_TIMEOUT;

const DISCARD_CHUNK_BYTES: usize = 4 << 10;
/// Enough for a usual ClientHello, so that looking at it costs no further read.
const PEEK_BYTES: usize = 2 << 10;

pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for T {}

pub(crate) struct Transport {
    stream: Box<dyn Stream>,
    /// The next read returns these bytes first.
    peeked: Vec<u8>,
    activity: Activity,
    /// The last bytes of a response can wait here long after its body has ended.
    blocked_write: Option<InUse>,
    /// Only exists after the sending direction has ended.
    closing: Option<Pin<Box<Sleep>>>,
}

impl Transport {
    /// `peeked` was already read from the stream.
    pub(crate) fn new(stream: Box<dyn Stream>, peeked: Vec<u8>, activity: Activity) -> Transport {
        Transport {
            stream,
            peeked,
            activity,
            blocked_write: None,
            closing: None,
        }
    }

    /// Returns the first bytes of the client without consuming them, or `None` if the client has left.
    pub(crate) async fn peek<const N: usize>(&mut self) -> Option<&[u8; N]> {
        while self.peeked.len() < N {
            self.peeked.reserve(PEEK_BYTES);
            if self.stream.read_buf(&mut self.peeked).await.ok()? == 0 {
                return None;
            }
        }
        self.peeked.first_chunk()
    }
}

impl AsyncRead for Transport {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.peeked.is_empty() {
            return poll_read_fairly(&mut *self.stream, cx, buffer);
        }

        let (head, rest) = self
            .peeked
            .split_at(self.peeked.len().min(buffer.remaining()));
        buffer.put_slice(head);
        self.peeked = rest.to_vec();
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Transport {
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
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, slices);
        self.blocked_write = written.is_pending().then(|| self.activity.in_use());
        written
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    /// Discards what the client still sends. Closing the socket at once would reset the connection, and
    /// the client could lose the last response (RFC 9112, section 9.6).
    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.closing.is_none() {
            ready!(Pin::new(&mut this.stream).poll_shutdown(cx))?;
        }

        let timer = this
            .closing
            .get_or_insert_with(|| Box::pin(sleep(HTTPS_CLOSE_TIMEOUT)));
        let mut chunk = [0; DISCARD_CHUNK_BYTES];
        while timer.poll_unpin(cx).is_pending() {
            let mut buffer = ReadBuf::new(&mut chunk);
            let read = ready!(poll_read_fairly(&mut *this.stream, cx, &mut buffer));
            if read.is_err() || buffer.filled().is_empty() {
                break;
            }
        }
        Poll::Ready(Ok(()))
    }
}
