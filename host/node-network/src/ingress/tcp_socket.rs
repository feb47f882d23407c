//! The socket of a client of a published TCP port, with its permit.
//!
//! The socket belongs to the runtime that has used it last: one of the engine if a task takes it, and that
//! of the node otherwise. So no other thread wakes when data arrives.
use std::io::{self, IoSlice, Read};
use std::mem::{replace, take};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::FutureExt;
use minicloud_net::ClientStream;
use minicloud_node_base::client_limit::Permit;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio::runtime::{self, Handle};
use tokio::time::{Sleep, sleep};

use crate::limits::{CLIENT_END_CHECK_INTERVAL, CLIENT_KEEP_ALIVE, CLIENT_SMALL_WRITE_BYTES};

pub(super) struct TcpSocket {
    state: State,
    permit: Permit,
    /// Whether the task has sent anything. Until then, the connection is among the first to be replaced.
    is_established: bool,
    /// Whether the socket has got a new runtime since the last read.
    has_moved: bool,
    /// A socket with unread data is always ready, so Tokio cannot wait for its end.
    end_check: Option<Pin<Box<Sleep>>>,
}

enum State {
    Unused(std::net::TcpStream),
    InUse(TcpStream, runtime::Id),
    Closed,
}

impl TcpSocket {
    /// `stream` must not block. Small writes are sent immediately. Keep-alive probes detect clients that
    /// have disappeared.
    pub(super) fn new(stream: std::net::TcpStream, permit: Permit) -> TcpSocket {
        let _ = stream.set_nodelay(true);
        let keep_alive = TcpKeepalive::new()
            .with_time(CLIENT_KEEP_ALIVE)
            .with_interval(CLIENT_KEEP_ALIVE);
        let _ = SockRef::from(&stream).set_tcp_keepalive(&keep_alive);

        TcpSocket {
            state: State::Unused(stream),
            permit,
            is_established: false,
            has_moved: false,
            end_check: None,
        }
    }

    fn stream(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        let current = Handle::current().id();
        if !matches!(self.state, State::InUse(_, runtime) if runtime == current) {
            self.move_to(current)?;
        }

        match &mut self.state {
            State::InUse(stream, _) => Ok(Pin::new(stream)),
            State::Unused(_) | State::Closed => Err(io::ErrorKind::ConnectionReset.into()),
        }
    }

    fn move_to(&mut self, current: runtime::Id) -> io::Result<()> {
        let stream = match replace(&mut self.state, State::Closed) {
            State::Unused(stream) => stream,
            State::InUse(stream, _) => stream.into_std()?,
            State::Closed => return Ok(()),
        };

        self.state = State::InUse(TcpStream::from_std(stream)?, current);
        self.has_moved = true;
        Ok(())
    }
}

/// Makes the socket send RST instead of FIN when it is closed.
pub(super) fn prepare_reset(socket: SockRef<'_>) {
    let _ = socket.set_linger(Some(Duration::ZERO));
}

/// Reads even if Tokio does not know yet that the socket is ready. This registers no waker.
fn read_directly(stream: &TcpStream, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
    match (&*SockRef::from(stream)).read(buffer.initialize_unfilled()) {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Poll::Pending,
        read => Poll::Ready(read.map(|bytes| buffer.advance(bytes))),
    }
}

fn is_read_closed(stream: &TcpStream) -> bool {
    let ready = stream.ready(Interest::READABLE).now_or_never();
    matches!(ready, Some(Ok(ready)) if ready.is_read_closed())
}

impl ClientStream for TcpSocket {
    fn reset(&mut self) {
        match replace(&mut self.state, State::Closed) {
            State::Unused(stream) => prepare_reset(SockRef::from(&stream)),
            State::InUse(stream, _) => prepare_reset(SockRef::from(&stream)),
            State::Closed => {}
        }
    }

    fn revoked(&self) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(self.permit.revoked())
    }

    fn is_revoked(&self) -> bool {
        self.permit.is_revoked()
    }

    fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            let stream = self.stream()?;
            let unread_bytes = ready!(stream.poll_peek(cx, &mut ReadBuf::new(&mut [0])))?;
            if unread_bytes == 0 || is_read_closed(&stream) {
                return Poll::Ready(Ok(()));
            }

            let new_timer = || Box::pin(sleep(CLIENT_END_CHECK_INTERVAL));
            ready!(self.end_check.get_or_insert_with(new_timer).poll_unpin(cx));
            self.end_check = None;
        }
    }
}

impl Drop for TcpSocket {
    fn drop(&mut self) {
        if self.permit.is_revoked() {
            ClientStream::reset(self);
        }
    }
}

impl AsyncRead for TcpSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = self.stream()?.poll_read(cx, buffer);

        // The new runtime notices waiting data only later. Until then, a server could close the connection
        // as idle.
        if take(&mut self.has_moved) && read.is_pending() {
            return read_directly(self.stream()?.get_mut(), buffer);
        }
        read
    }
}

impl AsyncWrite for TcpSocket {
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
        if !replace(&mut self.is_established, true) {
            self.permit.establish();
        }

        let bytes: usize = slices.iter().map(|slice| slice.len()).sum();
        if bytes > CLIENT_SMALL_WRITE_BYTES {
            return self.stream()?.poll_write_vectored(cx, slices);
        }

        let mut joined = [0; CLIENT_SMALL_WRITE_BYTES];
        let mut length = 0;
        for slice in slices {
            joined[length..][..slice.len()].copy_from_slice(slice);
            length += slice.len();
        }
        self.stream()?.poll_write(cx, &joined[..length])
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream()?.poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::{Ipv4Addr, TcpListener};

    use minicloud_node_base::client_limit::ClientLimit;
    use tokio::io::AsyncReadExt;

    use super::*;

    #[test]
    fn the_first_read_in_each_runtime_returns_the_data_that_waits() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let mut client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (stream, address) = listener.accept().unwrap();
        client.write_all(&[1, 2]).unwrap();
        assert_eq!(stream.peek(&mut [0; 2]).unwrap(), 2);

        stream.set_nonblocking(true).unwrap();
        let permit = ClientLimit::new(1).admit(address.ip()).unwrap();
        let mut socket = TcpSocket::new(stream, permit);

        let new_runtime = || runtime::Builder::new_current_thread().enable_io().build();
        let runtimes = [new_runtime().unwrap(), new_runtime().unwrap()];
        for (runtime, byte) in runtimes.iter().zip(1..) {
            let _entered = runtime.enter();
            assert_eq!(socket.read_u8().now_or_never().unwrap().unwrap(), byte);
        }
    }
}
