//! The link of a user over TLS and TCP. Only the client opens streams.
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use h2::client::SendRequest;
use h2::{Ping, PingPong};
use hyper::{Request, Response};
use minicloud_core::state::Role;
use minicloud_node_base::client_limit::ClientLimit;
use socket2::{Domain, Socket, Type};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, mpsc};
use tokio::time::{sleep, timeout};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::h2_stream::{self, Receive};
use super::{ALPN_USER, Unverified, UserService};
use crate::accept;
use crate::identity::role_name;
use crate::limits::{
    HANDSHAKES_MAX, HELLO_TIMEOUT, USER_STREAMS_MAX, USER_WINDOW_BYTES, WORKER_IDLE,
    WORKER_KEEP_ALIVE,
};
use crate::{BoxStream, Certified, CloseCode, Link, LinkError, Transport};

const BACKLOG: i32 = 128;

struct TcpLink {
    remote: SocketAddr,
    side: Side,
    closed: CancellationToken,
}

enum Side {
    Client(SendRequest<Bytes>),
    Server(Mutex<mpsc::Receiver<BoxStream>>),
}

/// Binds the port. An unspecified IPv6 address includes IPv4.
pub fn bind_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    if address.is_ipv6() {
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;

    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

/// Passes the connections of users to the service. It never returns.
pub async fn serve_tcp(
    listener: TcpListener,
    transport: Arc<dyn Transport>,
    service: Arc<dyn UserService>,
) {
    let handshakes = ClientLimit::new(HANDSHAKES_MAX);
    loop {
        let (stream, remote) = accept::accept("of a user", || listener.accept()).await;
        let (Some(permit), Some(tls)) = (handshakes.admit(remote.ip()), transport.server_tls())
        else {
            continue;
        };

        let service = service.clone();
        tokio::spawn(async move {
            let accepted = tokio::select! {
                accepted = timeout(HELLO_TIMEOUT, accept(stream, remote, tls.into())) => accepted,
                () = permit.revoked() => return,
            };
            drop(permit);
            match accepted {
                Ok(Ok((link, client))) => service.serve(Arc::new(link), client).await,
                Ok(Err(error)) => debug!(%remote, %error, "the handshake of a user has failed"),
                Err(_) => {}
            }
        });
    }
}

async fn accept(
    stream: TcpStream,
    remote: SocketAddr,
    tls: TlsAcceptor,
) -> io::Result<(TcpLink, Unverified)> {
    stream.set_nodelay(true)?;
    let stream = tls.accept(stream).await?;
    let (_, session) = stream.get_ref();
    if session.alpn_protocol() != Some(ALPN_USER) {
        return Err(io::Error::other("it uses another protocol"));
    }
    let client = Unverified(session.peer_certificates().and_then(<[_]>::first).cloned());

    let mut connection = h2::server::Builder::new()
        .max_concurrent_streams(USER_STREAMS_MAX)
        .initial_window_size(USER_WINDOW_BYTES / 2)
        .initial_connection_window_size(USER_WINDOW_BYTES)
        .handshake(stream)
        .await
        .map_err(io::Error::other)?;

    let (streams, accepted) = mpsc::channel(USER_STREAMS_MAX as usize);
    let pings = connection.ping_pong();
    let closed = drive(pings, async move {
        while let Some(Ok((request, mut respond))) = connection.accept().await {
            if let Ok(send) = respond.send_response(Response::new(()), false) {
                let receive = Receive::Open(request.into_body());
                streams.try_send(h2_stream::boxed(send, receive)).ok();
            }
        }
    });

    let link = TcpLink {
        remote: SocketAddr::new(remote.ip().to_canonical(), remote.port()),
        side: Side::Server(Mutex::new(accepted)),
        closed,
    };
    Ok((link, client))
}

pub(super) async fn connect(
    remote: SocketAddr,
    tls: rustls::ClientConfig,
) -> io::Result<Arc<dyn Link>> {
    let stream = TcpStream::connect(remote).await?;
    stream.set_nodelay(true)?;
    let name = role_name(Role::Manager).try_into();
    let tls = TlsConnector::from(Arc::new(tls));
    let stream = tls.connect(name.map_err(io::Error::other)?, stream).await?;

    // A stream that nobody reads must not stall the others.
    let (sender, mut connection) = h2::client::Builder::new()
        .initial_window_size(USER_WINDOW_BYTES)
        .initial_connection_window_size(USER_WINDOW_BYTES * USER_STREAMS_MAX)
        .handshake(stream)
        .await
        .map_err(io::Error::other)?;

    let pings = connection.ping_pong();
    Ok(Arc::new(TcpLink {
        remote,
        side: Side::Client(sender),
        closed: drive(pings, async move { drop(connection.await) }),
    }))
}

/// Runs a connection until it ends, the peer stops answering, or the returned token is cancelled.
fn drive(
    pings: Option<PingPong>,
    connection: impl Future<Output = ()> + Send + 'static,
) -> CancellationToken {
    let silence = async move {
        let mut pings = pings.expect("nothing else takes the pings of the connection");
        loop {
            sleep(WORKER_KEEP_ALIVE).await;
            let pong = timeout(WORKER_IDLE, pings.ping(Ping::opaque())).await;
            if !matches!(pong, Ok(Ok(_))) {
                return;
            }
        }
    };

    let closed = CancellationToken::new();
    let own = closed.clone();
    tokio::spawn(async move {
        tokio::select! {
            () = connection => {}
            () = silence => {}
            () = own.cancelled() => {}
        }
        own.cancel();
    });
    closed
}

fn lost(error: impl ToString) -> LinkError {
    LinkError::Lost(error.to_string())
}

#[async_trait]
impl Link for TcpLink {
    fn certified(&self) -> Option<Certified> {
        None
    }

    fn remote_address(&self) -> SocketAddr {
        self.remote
    }

    async fn open(&self) -> Result<BoxStream, LinkError> {
        let Side::Client(sender) = &self.side else {
            return Err(lost("a manager opens no streams to users"));
        };

        let request = Request::post("https://minicloud/").body(()).map_err(lost)?;
        let mut sender = sender.clone().ready().await.map_err(lost)?;
        let (response, send) = sender.send_request(request, false).map_err(lost)?;
        Ok(h2_stream::boxed(send, Receive::Awaited(response)))
    }

    async fn accept(&self) -> Result<BoxStream, LinkError> {
        let stream = match &self.side {
            Side::Server(streams) => streams.lock().await.recv().await,
            Side::Client(_) => None,
        };
        stream.ok_or_else(|| lost("it was closed"))
    }

    fn send_datagram(&self, _: Bytes) {}

    fn datagram_bytes_max(&self) -> Option<usize> {
        None
    }

    async fn receive_datagram(&self) -> Result<Bytes, LinkError> {
        Err(lost("TCP carries no datagrams"))
    }

    fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }

    fn close(&self, _: CloseCode, _: &str) {
        self.closed.cancel();
    }
}

impl Drop for TcpLink {
    fn drop(&mut self) {
        self.closed.cancel();
    }
}
