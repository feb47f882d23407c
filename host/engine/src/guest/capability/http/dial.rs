//! The connection of one request, which carries the first bytes of the request when it is opened.
//!
//! If the client waits for the connection before it sends the request, the request arrives one
//! round trip later. Here the connection is opened only when the request is flushed, and the bytes
//! written until then are sent with it.
//!
//! This is only for idempotent requests (RFC 9110, section 9.2.2). If a backend does not answer,
//! the request is sent to another one, although the first may have read it.
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker, ready};

use bytes::{Bytes, BytesMut};
use minicloud_net::limits::FIRST_BYTES_MAX;
use minicloud_net::{Connection, NetError};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Opens a connection that carries the given first bytes.
type Open = Box<dyn FnOnce(Bytes) -> Opening + Send>;
type Opening = Pin<Box<dyn Future<Output = Result<Connection, NetError>> + Send>>;

/// The reason why a connection could not be opened. hyper itself reports only that it failed.
pub(super) type Failure = Arc<OnceLock<NetError>>;

/// A connection that is opened at the first flush, or earlier if more than `FIRST_BYTES_MAX` bytes
/// are written.
pub(super) struct Dial {
    state: State,
    failure: Failure,
}

enum State {
    /// Nothing has been flushed yet.
    Buffering {
        first_bytes: BytesMut,
        /// `None` only during the change to `Opening`.
        open: Option<Open>,
        /// The reader, which is woken when the connection is opened.
        reader: Option<Waker>,
    },
    Opening(Opening),
    Open(Connection),
    Failed(NetError),
}

impl Dial {
    /// Wraps a connection that is open already.
    pub(super) fn opened(connection: Connection) -> Dial {
        Dial {
            state: State::Open(connection),
            failure: Failure::default(),
        }
    }

    /// Calls `open` with the first bytes when the connection is opened.
    pub(super) fn with_first_bytes<F>(open: impl FnOnce(Bytes) -> F + Send + 'static) -> Dial
    where
        F: Future<Output = Result<Connection, NetError>> + Send + 'static,
    {
        let open: Open = Box::new(|first_bytes| Box::pin(open(first_bytes)));
        Dial {
            state: State::Buffering {
                first_bytes: BytesMut::new(),
                open: Some(open),
                reader: None,
            },
            failure: Failure::default(),
        }
    }

    /// Returns a handle that holds the error if the connection cannot be opened.
    pub(super) fn failure(&self) -> Failure {
        self.failure.clone()
    }

    /// Reports whether the connection is still closed and nothing has been written.
    fn is_unused(&self) -> bool {
        matches!(&self.state, State::Buffering { first_bytes, .. } if first_bytes.is_empty())
    }

    /// Opens the connection if necessary, and returns it when it is open.
    fn poll_open(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<&mut Connection>> {
        if let State::Buffering {
            first_bytes,
            open,
            reader,
        } = &mut self.state
        {
            let first_bytes = first_bytes.split().freeze();
            let open = open
                .take()
                .expect("it is taken only once, when this state ends");
            if let Some(reader) = reader.take() {
                reader.wake();
            }
            self.state = State::Opening(open(first_bytes));
        }

        if let State::Opening(opening) = &mut self.state {
            self.state = match ready!(opening.as_mut().poll(cx)) {
                Ok(connection) => State::Open(connection),
                Err(error) => {
                    self.failure.get_or_init(|| error);
                    State::Failed(error)
                }
            };
        }

        Poll::Ready(match &mut self.state {
            State::Open(connection) => Ok(connection),
            State::Failed(error) => Err((*error).into()),
            State::Buffering { .. } | State::Opening(_) => unreachable!("both states ended above"),
        })
    }
}

impl AsyncRead for Dial {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let dial = self.get_mut();
        if let State::Buffering { reader, .. } = &mut dial.state {
            // There is no response before the request is sent.
            *reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let connection = ready!(dial.poll_open(cx))?;
        AsyncRead::poll_read(Pin::new(connection), cx, buffer)
    }
}

impl AsyncWrite for Dial {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let dial = self.get_mut();
        if let State::Buffering { first_bytes, .. } = &mut dial.state {
            let count = bytes.len().min(FIRST_BYTES_MAX - first_bytes.len());
            if count > 0 || bytes.is_empty() {
                first_bytes.extend_from_slice(&bytes[..count]);
                return Poll::Ready(Ok(count));
            }
        }
        let connection = ready!(dial.poll_open(cx))?;
        AsyncWrite::poll_write(Pin::new(connection), cx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let dial = self.get_mut();
        if dial.is_unused() {
            return Poll::Ready(Ok(()));
        }
        let connection = ready!(dial.poll_open(cx))?;
        AsyncWrite::poll_flush(Pin::new(connection), cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let dial = self.get_mut();
        if dial.is_unused() {
            return Poll::Ready(Ok(()));
        }
        let connection = ready!(dial.poll_open(cx))?;
        AsyncWrite::poll_shutdown(Pin::new(connection), cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{Ipv4Addr, SocketAddr};
    use std::sync::Mutex;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    /// The first bytes and the server's end of each opened connection.
    type Opened = Arc<Mutex<Vec<(Bytes, Connection)>>>;

    fn dial(result: Result<(), NetError>) -> (Dial, Opened) {
        let opened = Opened::default();
        let list = opened.clone();
        let dial = Dial::with_first_bytes(move |first_bytes| async move {
            result?;
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 80));
            let (client, server) = Connection::pair(address, address);
            list.lock().unwrap().push((first_bytes, server));
            Ok(client)
        });
        (dial, opened)
    }

    #[tokio::test]
    async fn the_first_flush_opens_the_connection_with_the_bytes_written_so_far() {
        let (mut dial, opened) = dial(Ok(()));
        dial.flush().await.unwrap();
        dial.write_all(b"GET / ").await.unwrap();
        dial.write_all(b"HTTP/1.1").await.unwrap();
        assert!(
            opened.lock().unwrap().is_empty(),
            "the connection was opened before the flush"
        );

        dial.flush().await.unwrap();
        let (first_bytes, mut server) = opened.lock().unwrap().pop().unwrap();
        assert_eq!(first_bytes, "GET / HTTP/1.1");

        dial.write_all(b"more").await.unwrap();
        let mut more = [0; 4];
        server.read_exact(&mut more).await.unwrap();
        assert_eq!(&more, b"more");

        server.write_all(b"ok").await.unwrap();
        let mut answer = [0; 2];
        dial.read_exact(&mut answer).await.unwrap();
        assert_eq!(&answer, b"ok");
    }

    #[tokio::test]
    async fn bytes_beyond_the_limit_follow_on_the_open_connection() {
        let (mut dial, opened) = dial(Ok(()));
        let sent: Vec<u8> = (0..3 * FIRST_BYTES_MAX).map(|at| at as u8).collect();
        dial.write_all(&sent).await.unwrap();
        dial.shutdown().await.unwrap();

        let (first_bytes, mut server) = opened.lock().unwrap().pop().unwrap();
        assert_eq!(first_bytes.len(), FIRST_BYTES_MAX);
        let mut received = first_bytes.to_vec();
        server.read_to_end(&mut received).await.unwrap();
        assert!(received == sent);
    }

    #[tokio::test]
    async fn a_read_before_the_first_write_gets_the_response() {
        let (dial, opened) = dial(Ok(()));
        let (mut reader, mut writer) = tokio::io::split(dial);
        let reading = tokio::spawn(async move {
            let mut answer = [0; 2];
            reader.read_exact(&mut answer).await.map(|_| answer)
        });
        tokio::task::yield_now().await;

        writer.write_all(b"x").await.unwrap();
        writer.flush().await.unwrap();
        let (_, mut server) = opened.lock().unwrap().pop().unwrap();
        server.write_all(b"ok").await.unwrap();
        assert_eq!(&reading.await.unwrap().unwrap(), b"ok");
    }

    #[tokio::test]
    async fn the_reason_of_a_failed_connection_is_available() {
        let (mut dial, _) = dial(Err(NetError::Refused));
        let failure = dial.failure();
        dial.write_all(b"x").await.unwrap();
        assert_eq!(
            dial.flush().await.unwrap_err().kind(),
            io::ErrorKind::ConnectionRefused
        );
        assert_eq!(failure.get(), Some(&NetError::Refused));
        assert!(dial.write_all(b"y").await.is_err());
    }
}
