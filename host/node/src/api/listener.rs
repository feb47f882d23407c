//! Accepts the connections of the API. It limits how many are open at the same time, and closes a
//! connection whose client sends nothing.
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::serve::Listener;
use minicloud_node_transport::accept::accept;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Sleep, sleep};

use crate::limits::{API_CONNECTIONS_MAX, API_FIRST_BYTE_TIMEOUT};

pub(super) struct ApiListener {
    listener: UnixListener,
    /// One permit for each connection that may be open.
    permits: Arc<Semaphore>,
}

impl ApiListener {
    pub(super) fn new(listener: UnixListener) -> ApiListener {
        ApiListener {
            listener,
            permits: Arc::new(Semaphore::new(API_CONNECTIONS_MAX)),
        }
    }
}

impl Listener for ApiListener {
    type Io = ApiConnection<UnixStream>;
    type Addr = ();

    async fn accept(&mut self) -> (ApiConnection<UnixStream>, ()) {
        let permit = self.permits.clone().acquire_owned().await;
        let permit = permit.expect("the semaphore is never closed");
        let (stream, _) = accept("to the API", || self.listener.accept()).await;
        (ApiConnection::new(stream, permit), ())
    }

    fn local_addr(&self) -> io::Result<()> {
        Ok(())
    }
}

/// An accepted connection. Reading fails if the client sends nothing for [`API_FIRST_BYTE_TIMEOUT`]
/// after it has connected.
pub(super) struct ApiConnection<S> {
    stream: S,
    /// Runs until the first byte arrives.
    first_byte_timer: Option<Pin<Box<Sleep>>>,
    _permit: OwnedSemaphorePermit,
}

impl<S> ApiConnection<S> {
    fn new(stream: S, permit: OwnedSemaphorePermit) -> ApiConnection<S> {
        ApiConnection {
            stream,
            first_byte_timer: Some(Box::pin(sleep(API_FIRST_BYTE_TIMEOUT))),
            _permit: permit,
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for ApiConnection<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.stream).poll_read(cx, buffer);
        if read.is_ready() {
            self.first_byte_timer = None;
        }

        if let Some(timer) = &mut self.first_byte_timer
            && timer.as_mut().poll(cx).is_ready()
        {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for ApiConnection<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_client_that_never_sent_anything_times_out() {
        let permits = Arc::new(Semaphore::new(2));
        let permit = || permits.clone().try_acquire_owned().unwrap();

        let (server, _silent_client) = tokio::io::duplex(64);
        let mut connection = ApiConnection::new(server, permit());
        let error = connection.read_u8().await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);

        let (server, mut client) = tokio::io::duplex(64);
        let mut connection = ApiConnection::new(server, permit());
        client.write_all(b"a").await.unwrap();
        assert_eq!(connection.read_u8().await.unwrap(), b'a');

        let next_byte = tokio::spawn(async move { connection.read_u8().await });
        sleep(API_FIRST_BYTE_TIMEOUT * 3).await;
        client.write_all(b"b").await.unwrap();
        assert_eq!(next_byte.await.unwrap().unwrap(), b'b');
    }
}
