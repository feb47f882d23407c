//! A listening socket. Connections wait in its backlog until they are accepted.
use std::collections::VecDeque;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::accepted::Accepted;
use crate::connection::Connection;
use crate::error::NetError;
use crate::limits;
use crate::monitor::Entrance;
use crate::offer::Offer;
use crate::ports::{Reservation, Server};
use crate::task::Task;
use crate::wakers::{WakerSet, wake_all};

/// Accepts connections at one bound address. Dropping it resets the connections that still wait,
/// and frees the port.
#[derive(Debug)]
pub struct Listener {
    backlog: Arc<Backlog>,
    reservation: Reservation,
}

/// A listener for a server of the host. It takes what its clients [`Offer`].
#[derive(Debug)]
pub struct ServerListener(Listener);

impl Listener {
    /// `changed` is notified when refused connections can try again.
    pub(crate) fn new(
        reservation: Reservation,
        backlog: usize,
        changed: Arc<Notify>,
    ) -> Result<Self, NetError> {
        let sleep = reservation.task().sleep.get();
        let parked = sleep.and_then(|sleep| sleep.parked_at(reservation.address()));
        let parked = parked.inspect(|parked| parked.waiting.lock().capacity = clamped(backlog));
        let backlog = parked.unwrap_or_else(|| Arc::new(Backlog::new(backlog, changed)));

        reservation.serve(Server::Listener(backlog.clone()))?;
        if let Some(sleep) = sleep {
            sleep.unpark(&backlog);
        }
        backlog.changed.notify_waiters();
        Ok(Listener {
            backlog,
            reservation,
        })
    }

    /// The bound address. Its port is never 0.
    pub fn local_address(&self) -> SocketAddr {
        self.reservation.address()
    }

    /// Ready once [`Self::poll_accept`] would return immediately.
    pub fn poll_acceptable(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut waiting = self.backlog.waiting.lock();
        if !waiting.connections.is_empty() || waiting.refusing {
            return Poll::Ready(());
        }

        let evicted = waiting.wakers.register(cx.waker());
        drop(waiting);
        wake_all(evicted.into_iter().collect());
        Poll::Pending
    }

    /// Returns the connection that has waited longest. When no connection is left, it fails with
    /// [`NetError::Aborted`] if the task is detached or [`Self::refuse`] was called.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<Result<Connection, NetError>> {
        loop {
            if let Some(result) = self.try_accept().transpose() {
                return Poll::Ready(result);
            }
            ready!(self.poll_acceptable(cx));
        }
    }

    /// Like [`Self::poll_accept`], but returns `None` instead of waiting.
    pub fn try_accept(&self) -> Result<Option<Connection>, NetError> {
        Ok(self.pop()?.map(Accepted::into_pipes))
    }

    pub fn for_server(self) -> ServerListener {
        self.backlog.waiting.lock().takes_offers = true;
        ServerListener(self)
    }

    fn pop(&self) -> Result<Option<Accepted>, NetError> {
        let mut waiting = self.backlog.waiting.lock();
        let was_full = waiting.connections.len() >= waiting.capacity;
        let connection = waiting.connections.pop_front();
        if connection.is_none() && waiting.refusing {
            return Err(NetError::Aborted);
        }
        drop(waiting);

        if was_full {
            self.backlog.changed.notify_waiters();
        }
        Ok(connection)
    }

    /// Waits for a connection.
    pub async fn accept(&self) -> Result<Connection, NetError> {
        poll_fn(|cx| self.poll_accept(cx)).await
    }

    /// Stops taking new connections: they go to another backend or are refused. Connections that
    /// already wait can still be accepted, so a server can stop without resetting any.
    pub fn refuse(&self) {
        self.backlog.refuse();
    }

    /// Changes how many connections can wait. Connections that already wait are kept.
    pub fn set_backlog(&self, backlog: usize) {
        self.backlog.waiting.lock().capacity = clamped(backlog);
    }
}

impl ServerListener {
    /// Like [`Listener::accept`].
    pub async fn accept(&self) -> Result<Accepted, NetError> {
        loop {
            if let Some(accepted) = self.try_accept()? {
                return Ok(accepted);
            }
            poll_fn(|cx| self.0.poll_acceptable(cx)).await;
        }
    }

    /// Like [`Listener::poll_acceptable`].
    pub fn poll_acceptable(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.0.poll_acceptable(cx)
    }

    /// Like [`Listener::try_accept`].
    pub fn try_accept(&self) -> Result<Option<Accepted>, NetError> {
        self.0.pop()
    }

    /// Closes the waiting sockets that the node has revoked. A server calls this regularly while it accepts
    /// no connections, or the sockets would exceed the limit of the published ports.
    pub fn close_revoked(&self) {
        let mut waiting = self.0.backlog.waiting.lock();
        let connections = std::mem::take(&mut waiting.connections);
        let (revoked, kept) = connections.into_iter().partition(Accepted::is_revoked);
        waiting.connections = kept;
        drop(waiting);

        if !revoked.is_empty() {
            self.0.backlog.changed.notify_waiters();
        }
    }

    /// Like [`Listener::refuse`].
    pub fn refuse(&self) {
        self.0.refuse();
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.backlog.close();
    }
}

/// The connections that wait to be accepted.
#[derive(Debug)]
pub(crate) struct Backlog {
    waiting: Mutex<Waiting>,
    changed: Arc<Notify>,
}

struct Waiting {
    connections: VecDeque<Accepted>,
    capacity: usize,
    refusing: bool,
    takes_offers: bool,
    wakers: WakerSet,
}

impl std::fmt::Debug for Waiting {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} of {} waiting", self.connections.len(), self.capacity)
    }
}

impl Backlog {
    fn new(capacity: usize, changed: Arc<Notify>) -> Self {
        let waiting = Waiting {
            connections: VecDeque::new(),
            capacity: clamped(capacity),
            refusing: false,
            takes_offers: false,
            wakers: WakerSet::default(),
        };
        Backlog {
            waiting: Mutex::new(waiting),
            changed,
        }
    }

    /// Returns an empty backlog for the next listener on the same port.
    pub(crate) fn successor(&self) -> Arc<Backlog> {
        let successor = Backlog::new(limits::BACKLOG_MAX, self.changed.clone());
        successor.waiting.lock().takes_offers = self.waiting.lock().takes_offers;
        Arc::new(successor)
    }

    /// Queues one end of a new connection. Fails with [`NetError::WouldBlock`] if the backlog is
    /// full. `task` owns the listener.
    pub(crate) fn push(
        &self,
        connection: Connection,
        offer: Option<&Offer>,
        task: &Task,
        entrance: Entrance,
    ) -> Result<(), NetError> {
        let mut waiting = self.waiting.lock();
        if waiting.refusing {
            return Err(NetError::Refused);
        }
        if waiting.connections.len() >= waiting.capacity {
            return Err(NetError::WouldBlock);
        }

        let offered = offer.filter(|_| waiting.takes_offers).and_then(Offer::take);
        let mut accepted = Accepted::new(connection, offered, task, entrance);
        if !waiting.takes_offers {
            task.registry
                .allowance
                .account
                .charge(|| accepted.measure_exchanges(task));
        }
        waiting.connections.push_back(accepted);

        let wakers = waiting.wakers.take();
        drop(waiting);
        wake_all(wakers);
        Ok(())
    }

    fn refuse(&self) {
        let mut waiting = self.waiting.lock();
        waiting.refusing = true;
        let wakers = waiting.wakers.take();
        drop(waiting);

        wake_all(wakers);
        self.changed.notify_waiters();
    }

    /// Refuses new connections and resets those that wait.
    pub(crate) fn close(&self) {
        self.refuse();
        let connections = std::mem::take(&mut self.waiting.lock().connections);
        for mut connection in connections {
            connection.reset();
        }
    }
}

fn clamped(backlog: usize) -> usize {
    backlog.clamp(1, limits::BACKLOG_MAX)
}
