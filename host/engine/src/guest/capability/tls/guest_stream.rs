//! A TLS connection of `wasi:tls`, as wasmtime uses it.
//!
//! wasmtime expects written data to leave without a flush, as on a socket. For WASI 0.2, it also reads and
//! writes in Tokio tasks of its own, so the memory is counted here.
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use minicloud_heap::Reservation;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::task::AbortOnDropHandle;
use wasmtime_wasi_tls::TlsTransport;

use super::{TlsClient, TlsStream};
use crate::limits::{TLS_OVERHEAD_BYTES_MAX, TLS_STREAM_BUFFERS_BYTES};

type Stream = TlsStream<Box<dyn TlsTransport>>;

pub(super) struct GuestStream {
    stream: Arc<Mutex<Stream>>,
    client: Arc<TlsClient>,
    /// Sends the rest of a write for which the transport had no room.
    flushing: Option<AbortOnDropHandle<Option<io::Result<()>>>>,
    _buffers: Reservation,
}

impl GuestStream {
    pub(super) fn new(stream: Stream, client: Arc<TlsClient>) -> GuestStream {
        let mut buffers = client.net.buffers().reservation();
        buffers.grow_to(TLS_STREAM_BUFFERS_BYTES);
        GuestStream {
            stream: Arc::new(Mutex::new(stream)),
            client,
            flushing: None,
            _buffers: buffers,
        }
    }

    fn with_stream<T>(&self, call: impl FnOnce(Pin<&mut Stream>) -> T) -> T {
        self.client
            .net
            .buffers()
            .charge(|| call(Pin::new(&mut self.stream.lock())))
    }

    /// The transport has only one waker for writes, so every write waits for this first.
    fn poll_flushed(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(flushing) = &mut self.flushing else {
            return Poll::Ready(Ok(()));
        };

        let flushed = ready!(Pin::new(flushing).poll(cx));
        self.flushing = None;
        Poll::Ready(flushed?.unwrap_or(Err(io::ErrorKind::ConnectionAborted.into())))
    }
}

impl wasmtime_wasi_tls::TlsStream for GuestStream {}

impl AsyncRead for GuestStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.with_stream(|mut stream| {
            if stream.get_ref().0.read_bytes > TLS_OVERHEAD_BYTES_MAX {
                return Poll::Ready(Err(io::Error::other(
                    "the server sends only control messages",
                )));
            }

            ready!(stream.as_mut().poll_read(cx, buffer))?;
            Stream::get_mut(&mut stream).0.read_bytes = 0;
            Poll::Ready(Ok(()))
        })
    }
}

impl AsyncWrite for GuestStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_flushed(cx))?;
        let written = ready!(self.with_stream(|stream| stream.poll_write(cx, bytes)))?;

        if self.with_stream(|stream| stream.get_ref().1.wants_write()) {
            let stream = self.stream.clone();
            let flush = poll_fn(move |cx| Pin::new(&mut *stream.lock()).poll_flush(cx));
            self.flushing = Some(AbortOnDropHandle::new(self.client.spawner.spawn(flush)));
        }
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_flushed(cx))?;
        self.with_stream(|stream| stream.poll_flush(cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_flushed(cx))?;
        self.with_stream(|stream| stream.poll_shutdown(cx))
    }
}
