//! A connection that a server of the host has accepted, with or without the socket of its client.
use std::any::Any;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use minicloud_core::spec::HttpVersion;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::connection::Connection;
use crate::monitor::{Entrance, Exchanges, Point, Side};
use crate::offer::{Offered, Socket};
use crate::task::Task;

/// Reads and writes the socket of the client if it has one, and its pipes otherwise.
pub struct Accepted {
    connection: Connection,
    socket: Option<Socket>,
    head: Option<Box<dyn Any + Send>>,
    routed: Option<HttpVersion>,
    entrance: Entrance,
}

impl Accepted {
    /// `task` owns the listener.
    pub(crate) fn new(
        connection: Connection,
        offered: Option<Offered>,
        task: &Task,
        entrance: Entrance,
    ) -> Accepted {
        let mut accepted = Accepted {
            connection,
            socket: None,
            head: None,
            routed: None,
            entrance,
        };

        match offered {
            Some(Offered::Socket(stream)) => {
                let detached = task.detached();
                accepted.socket = Some(Socket { stream, detached });
                accepted.connection.outlive_other_end();
            }
            Some(Offered::Head(head)) => accepted.head = Some(head),
            Some(Offered::Route(version)) => accepted.routed = Some(version),
            None => {}
        }
        accepted
    }

    /// Measures the requests of a connection that a guest serves itself.
    pub(crate) fn measure_exchanges(&mut self, task: &Task) {
        if let Some(flow) = task.service.and_then(|service| self.entrance.flow(service)) {
            let exchanges = Exchanges::new(&task.monitor, flow, self.point_at(task));
            self.connection.measure(exchanges);
        }
    }

    pub(crate) fn point_at(&self, task: &Task) -> Point {
        Point {
            side: match self.entrance {
                Entrance::Route => Side::TaskOfRoute,
                _ => Side::Task,
            },
            service: task.service,
            task: Some(task.id),
            client: Some(self.remote().ip().to_canonical()),
            is_outside: self.entrance == Entrance::PublishedPort,
            parent: None,
        }
    }

    pub(crate) fn entrance(&self) -> Entrance {
        self.entrance
    }

    /// Returns the value of [`crate::Offer::of_head`], if the connection came with one.
    pub fn take_head<T: Any>(&mut self) -> Option<Box<T>> {
        self.head.take()?.downcast().ok()
    }

    /// Ready when the client has closed its sending half. Fails if the client is known to be gone. This
    /// reads nothing.
    pub fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let Some(socket) = &mut self.socket {
            return socket.stream.poll_end(cx);
        }

        if self.connection.writer.poll_closed(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        self.connection.reader.poll_end(cx).map_err(io::Error::from)
    }

    /// The real address of the peer.
    pub fn remote(&self) -> SocketAddr {
        self.connection.remote
    }

    /// See [`crate::StreamHeader::routed`].
    pub fn routed(&self) -> Option<HttpVersion> {
        self.routed
    }

    pub fn has_socket(&self) -> bool {
        self.socket.is_some()
    }

    /// Returns a future that ends when the server must drop this connection.
    pub fn aborted(&self) -> impl Future<Output = ()> + Send + use<> {
        let socket = self.socket.as_ref();
        let reasons = socket.map(|socket| (socket.stream.revoked(), socket.detached.clone()));

        async move {
            // The pipes of a connection report this themselves, as an error.
            let Some((revoked, mut detached)) = reasons else {
                return std::future::pending().await;
            };
            tokio::select! {
                biased;
                () = revoked => {}
                _ = detached.wait_for(|detached| *detached) => {}
            }
        }
    }

    /// Whether the node needs the socket to be closed, or the sender of the head has left.
    pub(crate) fn is_revoked(&self) -> bool {
        match &self.socket {
            Some(socket) => socket.stream.is_revoked(),
            None => self.head.is_some() && self.connection.writer.room().is_err(),
        }
    }

    pub fn into_pipes(self) -> Connection {
        self.connection
    }

    /// Ends the connection so that the client gets an error.
    pub fn reset(&mut self) {
        if let Some(socket) = &mut self.socket {
            socket.stream.reset();
        }
        self.connection.writer.reset();
    }
}

impl AsyncRead for Accepted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(socket) = &mut self.socket else {
            return Pin::new(&mut self.connection).poll_read(cx, buffer);
        };

        let filled_before = buffer.filled().len();
        ready!(Pin::new(&mut socket.stream).poll_read(cx, buffer))?;
        self.connection
            .count_received(buffer.filled().len() - filled_before);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Accepted {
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
        let Some(socket) = &mut self.socket else {
            return Pin::new(&mut self.connection).poll_write_vectored(cx, slices);
        };

        let bytes = ready!(Pin::new(&mut socket.stream).poll_write_vectored(cx, slices))?;
        self.connection.count_sent(bytes);
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Neither a socket nor a pipe holds data back.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.socket {
            Some(socket) => Pin::new(&mut socket.stream).poll_shutdown(cx),
            None => Pin::new(&mut self.connection).poll_shutdown(cx),
        }
    }
}
