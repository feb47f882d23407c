//! A UDP socket that sends answers from the address that the client sent to. This matters if a node
//! has several addresses.
//!
//! A socket that is bound to one address always does so. For a socket that is bound to every
//! address, the source address must be set for each datagram. `quinn-udp` implements this for each
//! operating system.
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;

use minicloud_net::UdpClient;
use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use tokio::io::Interest;
use tokio::net::UdpSocket;

/// The socket of a published UDP port.
pub(super) struct ClientSocket {
    socket: UdpSocket,
    /// Set if the socket is bound to every address.
    every_address: Option<UdpSocketState>,
}

/// The result of one receive: one datagram, or several of the same size from one client.
pub(super) struct Received {
    bytes: usize,
    stride: usize,
}

impl Received {
    pub(super) fn datagrams<'a>(
        &self,
        buffer: &'a [u8],
    ) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let bytes = &buffer[..self.bytes.min(buffer.len())];
        // An empty datagram is a datagram, but has no chunks.
        let empty = bytes.is_empty().then_some(bytes);
        empty.into_iter().chain(bytes.chunks(self.stride.max(1)))
    }
}

impl ClientSocket {
    pub(super) fn new(socket: UdpSocket) -> io::Result<ClientSocket> {
        let address = socket.local_addr()?;
        let mut every_address = None;
        if address.ip().is_unspecified() {
            every_address = Some(UdpSocketState::new((&socket).into())?);
            allow_fragments(&socket, address)?;
        }
        Ok(ClientSocket {
            socket,
            every_address,
        })
    }

    pub(super) fn local_address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Receives datagrams into the buffer. Cancel safe: datagrams that were not received stay with
    /// the operating system.
    pub(super) async fn receive(&self, buffer: &mut [u8]) -> io::Result<(UdpClient, Received)> {
        let Some(state) = &self.every_address else {
            let (bytes, address) = self.socket.recv_from(buffer).await?;
            let client = UdpClient {
                address,
                local_ip: None,
            };
            let received = Received {
                bytes,
                stride: bytes,
            };
            return Ok((client, received));
        };

        let mut meta = [RecvMeta::default()];
        let read = || {
            state.recv(
                (&self.socket).into(),
                &mut [IoSliceMut::new(buffer)],
                &mut meta,
            )
        };
        self.socket.async_io(Interest::READABLE, read).await?;

        let [meta] = meta;
        let client = UdpClient {
            address: meta.addr,
            local_ip: meta.dst_ip,
        };
        let received = Received {
            bytes: meta.len,
            stride: meta.stride,
        };
        Ok((client, received))
    }

    pub(super) async fn send(&self, client: UdpClient, payload: &[u8]) -> io::Result<()> {
        let Some(state) = &self.every_address else {
            return self.socket.send_to(payload, client.address).await.map(drop);
        };

        let transmit = Transmit {
            destination: client.address,
            ecn: None,
            contents: payload,
            segment_size: None,
            src_ip: client.local_ip,
        };
        let send = || state.try_send((&self.socket).into(), &transmit);
        self.socket.async_io(Interest::WRITABLE, send).await
    }
}

/// Allows the system to fragment large datagrams. `UdpSocketState` forbids it, because QUIC needs
/// that.
#[cfg(target_os = "linux")]
fn allow_fragments(socket: &UdpSocket, address: SocketAddr) -> io::Result<()> {
    use rustix::net::sockopt::{
        Ipv4PathMtuDiscovery, Ipv6PathMtuDiscovery, set_ip_mtu_discover, set_ipv6_mtu_discover,
    };
    match address {
        SocketAddr::V4(_) => set_ip_mtu_discover(socket, Ipv4PathMtuDiscovery::DONT)?,
        SocketAddr::V6(_) => set_ipv6_mtu_discover(socket, Ipv6PathMtuDiscovery::DONT)?,
    }
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn allow_fragments(_: &UdpSocket, _: SocketAddr) -> io::Result<()> {
    Ok(())
}
