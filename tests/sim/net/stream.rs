//! Streams of the simulated network. Bytes arrive later and in order, unless the link breaks.
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::{Buf, Bytes};
use minicloud_node_transport::{ByteStream, LinkError};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use super::{Direction, Net};

/// A unit of transfer in one direction of a stream.
enum Piece {
    Data(Bytes),
    End,
    Reset,
}

/// One end of a stream.
pub(super) struct SimStream {
    /// `None` after this end has finished or reset the stream.
    out: Option<mpsc::UnboundedSender<Piece>>,
    input: mpsc::UnboundedReceiver<Piece>,
    /// Received bytes that have not been read yet.
    unread: Bytes,
    /// Whether nothing more can be received, because the other end has finished the stream or this
    /// end has reset it.
    ended: bool,
}

impl SimStream {
    pub(super) fn pair(
        net: &Net,
        direction: Direction,
        broken: &watch::Sender<Option<LinkError>>,
    ) -> (SimStream, SimStream) {
        let (near_out, far_input) = pipe(net, direction, broken);
        let (far_out, near_input) = pipe(net, direction.reversed(), broken);
        let end = |out, input| SimStream {
            out: Some(out),
            input,
            unread: Bytes::new(),
            ended: false,
        };
        (end(near_out, near_input), end(far_out, far_input))
    }

    fn send(&self, piece: Piece) -> io::Result<()> {
        let gone = || io::Error::new(io::ErrorKind::NotConnected, "the link is gone");
        self.out
            .as_ref()
            .ok_or_else(gone)?
            .send(piece)
            .map_err(|_| gone())
    }
}

/// One direction of a stream. Pieces arrive later and in order. They wait while the direction is
/// blocked.
fn pipe(
    net: &Net,
    direction: Direction,
    broken: &watch::Sender<Option<LinkError>>,
) -> (mpsc::UnboundedSender<Piece>, mpsc::UnboundedReceiver<Piece>) {
    let (input, mut pieces) = mpsc::unbounded_channel::<Piece>();
    let (deliver, output) = mpsc::unbounded_channel();
    let (net, mut broken) = (net.clone(), broken.subscribe());

    tokio::spawn(async move {
        let carry = async {
            let mut arrival = Instant::now();
            while let Some(piece) = pieces.recv().await {
                // A piece never arrives before the previous one.
                arrival = arrival.max(Instant::now() + net.delay());
                if let Piece::Data(bytes) = &piece {
                    arrival += net.transfer_time(bytes.len());
                }
                sleep_until(arrival).await;
                net.wait_until_open(direction).await?;
                let is_last = matches!(piece, Piece::End | Piece::Reset);
                if deliver.send(piece).is_err() || is_last {
                    break;
                }
            }
            Ok::<(), ()>(())
        };

        let is_broken = tokio::select! {
            biased;
            _ = broken.wait_for(Option::is_some) => true,
            carried = carry => carried.is_err(),
        };
        if is_broken {
            let _ = deliver.send(Piece::Reset);
        }
    });
    (input, output)
}

impl ByteStream for SimStream {
    fn reset(&mut self) {
        let _ = self.send(Piece::Reset);
        self.out = None;
        self.ended = true;
    }
}

impl Drop for SimStream {
    fn drop(&mut self) {
        let _ = self.send(Piece::Reset);
    }
}

impl AsyncRead for SimStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let reset = || io::Error::new(io::ErrorKind::ConnectionReset, "the stream was reset");
        while self.unread.is_empty() && !self.ended {
            match std::task::ready!(self.input.poll_recv(cx)) {
                Some(Piece::Data(bytes)) => self.unread = bytes,
                Some(Piece::End) => self.ended = true,
                Some(Piece::Reset) | None => return Poll::Ready(Err(reset())),
            }
        }

        let count = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread[..count]);
        self.unread.advance(count);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for SimStream {
    fn poll_write(
        self: Pin<&mut Self>,
        _cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Poll::Ready(
            self.send(Piece::Data(Bytes::copy_from_slice(bytes)))
                .map(|()| bytes.len()),
        )
    }

    fn poll_flush(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let _ = self.send(Piece::End);
        self.out = None;
        Poll::Ready(Ok(()))
    }
}
