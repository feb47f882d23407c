//! One TCP connection of a task to a server outside the cluster.
use std::io;
use std::net::SocketAddr;

use minicloud_net::limits::PIPE_BYTES_MAX;
use minicloud_net::{Connection, EgressPermit};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpSocket;
use tokio::time::timeout;
use tracing::{Instrument, debug};

use super::relay::relay;
use super::socket_budget::Slot;
use crate::limits::{CLIENT_KEEP_ALIVE, EGRESS_BUFFER_BYTES_MIN, EGRESS_CONNECT_TIMEOUT};

/// Returns when the connection is open. Its data is then copied in the background.
pub(super) async fn connect(
    permit: EgressPermit,
    connection: Connection,
    slot: Slot,
) -> io::Result<()> {
    let socket = socket(permit.remote(), connection.writer.capacity_bytes())?;
    let stream = timeout(EGRESS_CONNECT_TIMEOUT, socket.connect(permit.remote())).await??;
    debug!("connected");

    let relaying = async move {
        relay(stream, connection, permit.ended()).await;
        drop(slot);
        debug!("the connection has ended");
    };
    tokio::spawn(relaying.in_current_span());
    Ok(())
}

fn socket(remote: SocketAddr, capacity_bytes: usize) -> io::Result<TcpSocket> {
    let socket = match remote {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    socket.set_nodelay(true)?;

    let options = SockRef::from(&socket);
    let keep_alive = TcpKeepalive::new()
        .with_time(CLIENT_KEEP_ALIVE)
        .with_interval(CLIENT_KEEP_ALIVE);
    options.set_tcp_keepalive(&keep_alive)?;

    // The kernel grows its buffers to megabytes. Only the first connections of a task may have those.
    if capacity_bytes < PIPE_BYTES_MAX {
        let bytes = capacity_bytes.max(EGRESS_BUFFER_BYTES_MIN);
        options.set_send_buffer_size(bytes)?;
        options.set_recv_buffer_size(bytes)?;
    }
    Ok(socket)
}
