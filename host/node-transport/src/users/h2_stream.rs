//! A stream of HTTP/2 as a [`ByteStream`]. HTTP/2 only multiplexes here, as QUIC does over UDP.
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h2::client::ResponseFuture;
use h2::{Reason, RecvStream, SendStream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::{BoxStream, ByteStream};

pub(super) enum Receive {
    /// The client writes before the server has answered, which saves a round trip.
    Awaited(ResponseFuture),
    Open(RecvStream),
}

struct H2Stream {
    send: SendStream<Bytes>,
    receive: Receive,
    unread: Bytes,
    finished: bool,
}

pub(super) fn boxed(send: SendStream<Bytes>, receive: Receive) -> BoxStream {
    Box::new(H2Stream {
        send,
        receive,
        unread: Bytes::new(),
        finished: false,
    })
}

impl H2Stream {
    /// Returns `None` at the end.
    fn poll_data(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<Bytes>, h2::Error>> {
        let body = loop {
            match &mut self.receive {
                Receive::Open(body) => break body,
                Receive::Awaited(response) => {
                    self.receive = Receive::Open(ready!(Pin::new(response).poll(cx))?.into_body());
                }
            }
        };

        Poll::Ready(match ready!(body.poll_data(cx)) {
            Some(Ok(data)) => {
                let released = body.flow_control().release_capacity(data.len());
                released.map(|()| Some(data))
            }
            Some(Err(error)) if error.is_reset() && error.reason() == Some(Reason::NO_ERROR) => {
                Ok(None)
            }
            Some(Err(error)) => Err(error),
            None => Ok(None),
        })
    }
}

impl ByteStream for H2Stream {
    fn reset(&mut self) {
        self.send.send_reset(Reason::CANCEL);
        self.finished = true;
    }
}

impl AsyncRead for H2Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while self.unread.is_empty() {
            match ready!(self.poll_data(cx)).map_err(io::Error::other)? {
                Some(data) => self.unread = data,
                None => return Poll::Ready(Ok(())),
            }
        }

        let length = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread.split_to(length));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for H2Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.send.reserve_capacity(bytes.len());
        while self.send.capacity() == 0 && !bytes.is_empty() {
            let granted = ready!(self.send.poll_capacity(cx));
            let granted = granted.ok_or(io::ErrorKind::BrokenPipe)?;
            granted.map_err(io::Error::other)?;
        }

        let length = bytes.len().min(self.send.capacity());
        let data = Bytes::copy_from_slice(&bytes[..length]);
        self.send.send_data(data, false).map_err(io::Error::other)?;
        Poll::Ready(Ok(length))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::replace(&mut self.finished, true) {
            return Poll::Ready(Ok(()));
        }
        let ended = self.send.send_data(Bytes::new(), true);
        Poll::Ready(ended.map_err(io::Error::other))
    }
}
