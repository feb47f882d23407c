//! A stream between two ends: two pipes and two addresses.
//!
//! Each end counts as a connection of its task until both of its halves are dropped. A connection
//! to a backend counts as load of the backend until either end is gone.
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use minicloud_heap::Account;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;

use crate::error::NetError;
use crate::limits;
use crate::monitor::Exchanges;
use crate::open_count::OpenCount;
use crate::pipe::{Pipe, PipeReader, PipeWriter, pipe};
use crate::route_links::RouteLinks;
use crate::task::{Attachment, ConnectionTable};

/// One end of a stream. Dropping it closes both directions: the other end reads what was written,
/// then the end of the stream.
#[derive(Debug)]
pub struct Connection {
    pub reader: PipeReader,
    pub writer: PipeWriter,
    pub local: SocketAddr,
    /// For an accepted connection, the real address of the peer, even if it is outside the cluster.
    /// For an outgoing connection, the address that it was made to.
    pub remote: SocketAddr,
}

impl Connection {
    /// Creates a stream and returns its two ends: the one at `first`, then the one at `second`.
    pub fn pair(first: SocketAddr, second: SocketAddr) -> (Connection, Connection) {
        Connection::pair_with_capacity(first, second, limits::PIPE_BYTES_DEFAULT)
    }

    /// Like [`Self::pair`], with `capacity_bytes` as the limit of unread bytes in each direction.
    pub fn pair_with_capacity(
        first: SocketAddr,
        second: SocketAddr,
        capacity_bytes: usize,
    ) -> (Connection, Connection) {
        let (first_writer, second_reader) = pipe(capacity_bytes);
        let (second_writer, first_reader) = pipe(capacity_bytes);
        let mut near = Connection {
            reader: first_reader,
            writer: first_writer,
            local: first,
            remote: second,
        };
        let mut far = Connection {
            reader: second_reader,
            writer: second_writer,
            local: second,
            remote: first,
        };

        let shared = Arc::new(Shared::default());
        near.set_end(&shared);
        far.set_end(&shared);
        (near, far)
    }

    /// Splits the connection into two halves that can be dropped independently.
    pub fn into_split(self) -> (PipeReader, PipeWriter) {
        (self.reader, self.writer)
    }

    /// Aborts the connection: reads and writes of the other end fail with [`NetError::Reset`].
    pub fn reset(mut self) {
        self.writer.reset();
    }

    /// Adds this end to the connections of a task, until it is dropped or the task is detached.
    pub(crate) fn attach(&mut self, registry: &Arc<ConnectionTable>) -> Result<(), NetError> {
        let attachment = registry.attach(self.reader.pipe(), self.writer.pipe())?;
        let attached = self.end().attachment.set(attachment);
        debug_assert!(attached.is_ok(), "an end belongs to one task only");
        Ok(())
    }

    /// Marks the peer as a server outside the cluster. Its data counts against `account` from now on,
    /// because it can arrive long before the task finishes its call to connect.
    pub(crate) fn set_outside(&mut self, account: &Account, user: watch::Receiver<()>) {
        self.end().outside.get_or_init(|| user);
        self.reader
            .pipe()
            .reader_account
            .get_or_init(|| account.clone());
    }

    /// Measures the requests at this end, which must be attached.
    pub(crate) fn measure(&mut self, exchanges: Box<Exchanges>) {
        if let Some(attachment) = self.end().attachment.get() {
            attachment.exchanges.get_or_init(|| exchanges);
        }
    }

    /// Keeps the task of this end awake while it is open. The end must be attached.
    pub(crate) fn keep_awake(&mut self, hold: crate::Hold) {
        if let Some(attachment) = self.end().attachment.get() {
            attachment.hold.get_or_init(|| hold);
        }
    }

    /// Counts this end among `links` until it is dropped.
    pub(crate) fn count_among(&mut self, links: &RouteLinks) {
        self.end().route_link.get_or_init(|| links.add());
    }

    /// Counts bytes that did not go through the pipe.
    pub(crate) fn count_received(&mut self, bytes: usize) {
        self.end().count_received(bytes);
    }

    /// Records bytes that went through the pipe before this end was attached to its task.
    pub(crate) fn record_sent(&mut self, bytes: &[u8]) {
        self.end().record_sent(bytes);
    }

    /// Counts bytes that did not go through the pipe.
    pub(crate) fn count_sent(&mut self, bytes: usize) {
        self.end().count_sent(bytes);
    }

    /// Stores `count`, so that the connection counts as load of its backend until either end is
    /// gone.
    pub(crate) fn hold(&mut self, count: OpenCount) {
        self.end().shared.hold(count);
    }

    /// Makes the connection count as load until both ends are gone.
    pub(crate) fn outlive_other_end(&mut self) {
        self.end().shared.0.lock().outlives_one_end = true;
    }

    /// Keeps this end open until the result and both halves are dropped. Dropping only the reader
    /// then acts like `shutdown(SHUT_RD)`: writes of the other end succeed and are discarded.
    pub(crate) fn keep_open(&mut self) -> Arc<End> {
        let end = self.end();
        end.incoming.get_or_init(|| self.reader.pipe().clone());
        end
    }

    /// Returns the state of this end. It is created here if the connection was assembled from
    /// separate pipes.
    fn end(&mut self) -> Arc<End> {
        if let Some(end) = self.reader.end() {
            return end.clone();
        }
        self.set_end(&Arc::new(Shared::default()))
    }

    fn set_end(&mut self, shared: &Arc<Shared>) -> Arc<End> {
        let end = Arc::new(End {
            shared: shared.clone(),
            attachment: OnceLock::new(),
            incoming: OnceLock::new(),
            outside: OnceLock::new(),
            route_link: OnceLock::new(),
        });
        self.reader.set_end(end.clone());
        self.writer.set_end(end.clone());
        end
    }
}

/// The state of one end, which its reader and its writer share.
#[derive(Debug)]
pub(crate) struct End {
    shared: Arc<Shared>,
    attachment: OnceLock<Attachment>,
    /// The incoming pipe, if it closes with this end and not with its reader.
    incoming: OnceLock<Arc<Pipe>>,
    /// Set if the peer is outside the cluster. The gateway notices when this is dropped.
    outside: OnceLock<watch::Receiver<()>>,
    /// Set if a node sends the requests of HTTP routes from this end.
    route_link: OnceLock<watch::Receiver<()>>,
}

impl End {
    pub(crate) fn outlives_reader(&self) -> bool {
        self.incoming.get().is_some()
    }

    /// Counts the bytes, and measures the requests in them.
    pub(crate) fn record_received(&self, bytes: &[u8]) {
        self.count_received(bytes.len());
        if let Some(exchanges) = self.exchanges().filter(|_| !bytes.is_empty()) {
            exchanges.received(bytes);
        }
    }

    /// The same for the other direction.
    pub(crate) fn record_sent(&self, bytes: &[u8]) {
        self.count_sent(bytes.len());
        if let Some(exchanges) = self.exchanges().filter(|_| !bytes.is_empty()) {
            exchanges.sent(bytes);
        }
    }

    fn exchanges(&self) -> Option<&Exchanges> {
        Some(self.attachment.get()?.exchanges.get()?)
    }

    pub(crate) fn count_received(&self, bytes: usize) {
        if let Some(attachment) = self.attachment.get() {
            attachment.count_received(bytes);
            if self.outside.get().is_some() {
                attachment.egress_traffic().count_received(bytes);
            }
        }
    }

    pub(crate) fn count_sent(&self, bytes: usize) {
        if let Some(attachment) = self.attachment.get() {
            attachment.count_sent(bytes);
            if self.outside.get().is_some() {
                attachment.egress_traffic().count_sent(bytes);
            }
        }
    }
}

impl Drop for End {
    fn drop(&mut self) {
        if let Some(incoming) = self.incoming.get() {
            incoming.end_reading();
        }
        self.shared.close();
    }
}

/// The state that both ends share.
#[derive(Debug, Default)]
struct Shared(Mutex<SharedState>);

#[derive(Debug, Default)]
struct SharedState {
    /// Whether one of the ends is gone.
    closed: bool,
    outlives_one_end: bool,
    count: Option<OpenCount>,
}

impl Shared {
    fn hold(&self, count: OpenCount) {
        let mut state = self.0.lock();
        if !state.closed {
            state.count = Some(count);
        }
    }

    fn close(&self) {
        let mut state = self.0.lock();
        if state.outlives_one_end {
            return;
        }

        state.closed = true;
        let count = state.count.take();
        drop(state);
        drop(count);
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        AsyncRead::poll_read(Pin::new(&mut self.get_mut().reader), cx, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        AsyncWrite::poll_write(Pin::new(&mut self.get_mut().writer), cx, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        AsyncWrite::poll_write_vectored(Pin::new(&mut self.get_mut().writer), cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.writer.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        AsyncWrite::poll_flush(Pin::new(&mut self.get_mut().writer), cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        AsyncWrite::poll_shutdown(Pin::new(&mut self.get_mut().writer), cx)
    }
}
