//! The TCP socket of a guest. It implements the socket states of WASI on top of [`TaskNet`], for
//! both versions of wasi:sockets. `engine` adapts it to the resources of WASI.
//!
//! The streams do not use TCP, so [`TcpOptions`] are only stored and have no effect.
use std::future::Future;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;

use crate::connection::{Connection, End};
use crate::error::NetError;
use crate::family::{Family, is_unicast, may_be_remote};
use crate::limits;
use crate::listener::Listener;
use crate::pipe::{PipeReader, PipeWriter};
use crate::ports::Reservation;
use crate::task_net::TaskNet;

/// Options of a TCP socket. Accepted sockets inherit them. Every number must be greater than 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TcpOptions {
    pub keep_alive: bool,
    pub keep_alive_idle_ns: u64,
    pub keep_alive_interval_ns: u64,
    pub keep_alive_count: u32,
    pub hop_limit: u8,
    pub receive_buffer_bytes: u64,
    pub send_buffer_bytes: u64,
}

impl Default for TcpOptions {
    fn default() -> Self {
        TcpOptions {
            keep_alive: false,
            keep_alive_idle_ns: 7_200_000_000_000,
            keep_alive_interval_ns: 75_000_000_000,
            keep_alive_count: 9,
            hop_limit: 64,
            receive_buffer_bytes: limits::PIPE_BYTES_DEFAULT as u64,
            send_buffer_bytes: limits::PIPE_BYTES_DEFAULT as u64,
        }
    }
}

impl TcpOptions {
    fn is_valid(&self) -> bool {
        self.keep_alive_idle_ns > 0
            && self.keep_alive_interval_ns > 0
            && self.keep_alive_count > 0
            && self.hop_limit > 0
            && self.receive_buffer_bytes > 0
            && self.send_buffer_bytes > 0
    }
}

/// A TCP socket of a guest.
#[derive(Debug)]
pub struct TcpSocket {
    net: TaskNet,
    family: Family,
    /// Shared with the results of [`Self::clone_listening`].
    options: Arc<Mutex<TcpOptions>>,
    backlog: usize,
    state: State,
}

enum State {
    Unbound,
    Bound(Reservation),
    Listening(Arc<Listener>),
    Connecting {
        future: Connecting,
        bound: Option<Reservation>,
    },
    Connected(Connected),
    Closed(NetError),
}

type Connecting = Pin<Box<dyn Future<Output = Result<Connection, NetError>> + Send>>;

struct Connected {
    reader: Option<PipeReader>,
    writer: Option<PipeWriter>,
    local: SocketAddr,
    remote: SocketAddr,
    /// Keeps the source port of this connection reserved.
    _bound: Option<Reservation>,
    /// Keeps the connection open after both halves are dropped.
    _end: Arc<End>,
}

impl Connected {
    fn new(mut connection: Connection, bound: Option<Reservation>) -> Self {
        let end = connection.keep_open();
        let Connection {
            reader,
            writer,
            local,
            remote,
        } = connection;
        Connected {
            reader: Some(reader),
            writer: Some(writer),
            local,
            remote,
            _bound: bound,
            _end: end,
        }
    }
}

impl std::fmt::Debug for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            State::Unbound => f.write_str("unbound"),
            State::Bound(reservation) => write!(f, "bound to {}", reservation.address()),
            State::Listening(listener) => write!(f, "listening at {}", listener.local_address()),
            State::Connecting { .. } => f.write_str("connecting"),
            State::Connected(connected) => write!(
                f,
                "connected from {} to {}",
                connected.local, connected.remote
            ),
            State::Closed(error) => write!(f, "closed: {error}"),
        }
    }
}

impl TcpSocket {
    pub fn new(net: TaskNet, family: Family) -> Self {
        TcpSocket {
            net,
            family,
            options: Arc::default(),
            backlog: limits::BACKLOG_DEFAULT,
            state: State::Unbound,
        }
    }

    /// Binds the socket to an address of the task. Port 0 chooses a free port.
    pub fn bind(&mut self, address: SocketAddr) -> Result<(), NetError> {
        if !matches!(self.state, State::Unbound) {
            return Err(NetError::InvalidState);
        }
        if !self.family.accepts(address.ip()) || !is_unicast(address.ip()) {
            return Err(NetError::InvalidArgument);
        }

        self.state = State::Bound(self.net.reserve(address)?);
        Ok(())
    }

    /// Starts to connect. [`Self::poll_connect`] continues the attempt and returns its result.
    pub fn start_connect(&mut self, remote: SocketAddr) -> Result<(), NetError> {
        if !matches!(self.state, State::Unbound | State::Bound(_)) {
            return Err(NetError::InvalidState);
        }
        if !self.family.accepts(remote.ip()) || !is_unicast(remote.ip()) || !may_be_remote(remote) {
            return Err(NetError::InvalidArgument);
        }

        let bound = match std::mem::replace(&mut self.state, State::Unbound) {
            State::Bound(reservation) => Some(reservation),
            _ => None,
        };
        let local = bound.as_ref().map(Reservation::address);
        let future = Box::pin(self.net.connect(local, remote));
        self.state = State::Connecting { future, bound };
        Ok(())
    }

    /// Ready once the attempt that [`Self::start_connect`] started has ended. If it failed, the
    /// socket is closed and cannot be used again.
    pub fn poll_connect(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), NetError>> {
        let (result, bound) = match &mut self.state {
            State::Connecting { future, bound } => (ready!(future.as_mut().poll(cx)), bound.take()),
            State::Connected(_) => return Poll::Ready(Ok(())),
            State::Closed(error) => return Poll::Ready(Err(*error)),
            State::Unbound | State::Bound(_) | State::Listening(_) => {
                return Poll::Ready(Err(NetError::InvalidState));
            }
        };

        match result {
            Ok(connection) => {
                self.state = State::Connected(Connected::new(connection, bound));
                Poll::Ready(Ok(()))
            }
            Err(error) => {
                self.state = State::Closed(error);
                Poll::Ready(Err(error))
            }
        }
    }

    /// Listens at the bound address. An unbound socket listens at all addresses, on a free port.
    /// The returned listener stays open if the socket is dropped.
    pub fn listen(&mut self) -> Result<Arc<Listener>, NetError> {
        let reservation = match std::mem::replace(&mut self.state, State::Unbound) {
            State::Bound(reservation) => reservation,
            State::Unbound => self
                .net
                .reserve(SocketAddr::new(self.family.unspecified(), 0))?,
            other => {
                self.state = other;
                return Err(NetError::InvalidState);
            }
        };

        let listener = Arc::new(self.net.listen_on(reservation, self.backlog)?);
        self.state = State::Listening(listener.clone());
        Ok(listener)
    }

    /// Returns a second handle of a listening socket. Both share the listener and the options.
    pub fn clone_listening(&self) -> Result<TcpSocket, NetError> {
        let State::Listening(listener) = &self.state else {
            return Err(NetError::InvalidState);
        };
        Ok(TcpSocket {
            net: self.net.clone(),
            family: self.family,
            options: self.options.clone(),
            backlog: self.backlog,
            state: State::Listening(listener.clone()),
        })
    }

    /// Accepts the next connection. The new socket has the same options as this one.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<Result<TcpSocket, NetError>> {
        let State::Listening(listener) = &self.state else {
            return Poll::Ready(Err(NetError::InvalidState));
        };
        let connection = ready!(listener.poll_accept(cx))?;
        Poll::Ready(Ok(self.accepted(connection)))
    }

    /// Like [`Self::poll_accept`], but returns `None` instead of waiting.
    pub fn try_accept(&self) -> Result<Option<TcpSocket>, NetError> {
        let State::Listening(listener) = &self.state else {
            return Err(NetError::InvalidState);
        };
        let connection = listener.try_accept()?;
        Ok(connection.map(|connection| self.accepted(connection)))
    }

    fn accepted(&self, connection: Connection) -> TcpSocket {
        TcpSocket {
            net: self.net.clone(),
            family: self.family,
            options: Arc::new(Mutex::new(self.options())),
            backlog: limits::BACKLOG_DEFAULT,
            state: State::Connected(Connected::new(connection, None)),
        }
    }

    /// Takes both halves of a connected socket. Each half can be taken only once.
    pub fn take_streams(&mut self) -> Result<(PipeReader, PipeWriter), NetError> {
        let connected = self.connected_mut()?;
        if connected.reader.is_none() || connected.writer.is_none() {
            return Err(NetError::InvalidState);
        }
        Ok((self.take_reader()?, self.take_writer()?))
    }

    /// Takes the receiving half of a connected socket. It can be taken only once.
    pub fn take_reader(&mut self) -> Result<PipeReader, NetError> {
        self.connected_mut()?
            .reader
            .take()
            .ok_or(NetError::InvalidState)
    }

    /// Takes the sending half of a connected socket. It can be taken only once.
    pub fn take_writer(&mut self) -> Result<PipeWriter, NetError> {
        self.connected_mut()?
            .writer
            .take()
            .ok_or(NetError::InvalidState)
    }

    fn connected_mut(&mut self) -> Result<&mut Connected, NetError> {
        match &mut self.state {
            State::Connected(connected) => Ok(connected),
            State::Closed(error) => Err(*error),
            _ => Err(NetError::InvalidState),
        }
    }

    pub fn local_address(&self) -> Result<SocketAddr, NetError> {
        match &self.state {
            State::Bound(reservation)
            | State::Connecting {
                bound: Some(reservation),
                ..
            } => Ok(reservation.address()),
            State::Listening(listener) => Ok(listener.local_address()),
            State::Connected(connected) => Ok(self.family.convert(connected.local)),
            State::Closed(error) => Err(*error),
            State::Unbound | State::Connecting { .. } => Err(NetError::InvalidState),
        }
    }

    pub fn remote_address(&self) -> Result<SocketAddr, NetError> {
        match &self.state {
            State::Connected(connected) => Ok(self.family.convert(connected.remote)),
            State::Closed(error) => Err(*error),
            _ => Err(NetError::InvalidState),
        }
    }

    pub fn net(&self) -> &TaskNet {
        &self.net
    }

    pub fn family(&self) -> Family {
        self.family
    }

    pub fn is_bound(&self) -> bool {
        !matches!(self.state, State::Unbound)
    }

    pub fn is_connecting(&self) -> bool {
        matches!(self.state, State::Connecting { .. })
    }

    pub fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    pub fn options(&self) -> TcpOptions {
        *self.options.lock()
    }

    /// Replaces the options. Fails with [`NetError::InvalidArgument`] if a value is 0.
    pub fn set_options(&mut self, options: TcpOptions) -> Result<(), NetError> {
        if !options.is_valid() {
            return Err(NetError::InvalidArgument);
        }
        *self.options.lock() = options;
        Ok(())
    }

    /// Sets how many connections can wait to be accepted. Values above [`limits::BACKLOG_MAX`] are
    /// reduced to it. Fails with [`NetError::InvalidArgument`] if the value is 0.
    pub fn set_backlog(&mut self, backlog: u64) -> Result<(), NetError> {
        if backlog == 0 {
            return Err(NetError::InvalidArgument);
        }

        let clamped = usize::try_from(backlog)
            .unwrap_or(usize::MAX)
            .min(limits::BACKLOG_MAX);
        match &self.state {
            State::Unbound | State::Bound(_) => {}
            State::Listening(listener) => listener.set_backlog(clamped),
            State::Closed(error) => return Err(*error),
            State::Connecting { .. } | State::Connected(_) => return Err(NetError::InvalidState),
        }
        self.backlog = clamped;
        Ok(())
    }
}
