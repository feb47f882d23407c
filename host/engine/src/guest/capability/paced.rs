//! The transport of a TLS or HTTP client, which lets other work run now and then.
//!
//! These clients read until they have data for their caller. A server that sends only session tickets,
//! interim responses or unknown frames could otherwise keep a thread forever.
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::limits::PACED_TURN_BYTES;

pub struct Paced<T> {
    transport: T,
    turn_bytes: usize,
    has_paused: bool,
    /// The bytes that were read since the owner last set this to 0.
    pub(super) read_bytes: usize,
}

impl<T> Paced<T> {
    pub(super) fn new(transport: T) -> Paced<T> {
        Paced {
            transport,
            turn_bytes: 0,
            has_paused: false,
            read_bytes: 0,
        }
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Paced<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.turn_bytes >= PACED_TURN_BYTES {
            // tokio-rustls hides the first pause from its caller if it already has some data.
            if self.has_paused {
                self.turn_bytes = 0;
            }
            self.has_paused = !self.has_paused;

            cx.waker().wake_by_ref();
            return Poll::Pending;
        }

        let room = buffer.remaining();
        ready!(Pin::new(&mut self.transport).poll_read(cx, buffer))?;

        self.turn_bytes += room - buffer.remaining();
        self.read_bytes += room - buffer.remaining();
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Paced<T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.transport).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.transport).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.transport.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.transport).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.transport).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::io::AsyncReadExt;

    use super::*;

    #[test]
    fn a_transport_that_always_has_data_still_yields() {
        let data = vec![0; 16 * PACED_TURN_BYTES];
        let mut paced = Paced::new(data.as_slice());
        assert!(paced.read_to_end(&mut Vec::new()).now_or_never().is_none());
    }

    #[test]
    fn a_reader_that_ignores_one_pause_gets_another() {
        let mut paced = Paced::new(tokio::io::repeat(0));
        let mut buffer = vec![0; PACED_TURN_BYTES];

        let are_ready = [(); 4].map(|()| paced.read(&mut buffer).now_or_never().is_some());
        assert_eq!(are_ready, [true, false, false, true]);
    }
}
