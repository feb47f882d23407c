//! Finds out whether the network to another node carries the packets of QUIC.
//!
//! QUIC needs packets of 1200 bytes, and forbids fragments (RFC 9000, section 14). With a smaller path
//! MTU, a handshake gets no answer, and an open connection stalls while its small packets keep it
//! alive. Often no error reaches the sender. A probe therefore sends two kinds of packets that a
//! QUIC endpoint answers without a connection:
//!
//! - A small one for an unknown connection. The answer is a stateless reset (section 10.3).
//! - A large one with an unknown version. The answer is a version negotiation (section 6).
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use quinn::{ConnectionId, ConnectionIdGenerator};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::time::{Instant, timeout, timeout_at};

use crate::limits::{
    PATH_PROBE_INTERVAL, PATH_PROBE_ROUNDS, PATH_PROBE_SILENT_ROUNDS, PORT_PROBE_TIMEOUT,
};

const LARGE_BYTES: usize = 1_200;
const SMALL_BYTES: usize = 64;
const CONNECTION_ID_BYTES: usize = 8;
/// The first bit of a packet, which distinguishes the two answers.
const LONG_HEADER: u8 = 0x80;

/// What a probe has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Path {
    /// Too few answers arrived for a conclusion.
    Unknown,
    /// Large packets reach the peer. They may still be lost in the other direction.
    Open,
    /// This machine knows that the path has this MTU, which is too small.
    Narrow(u32),
    /// Only small packets reach the peer.
    LosesLargePackets,
}

impl Path {
    /// Probes the path from the address `local` of this machine to a node.
    pub(super) async fn probe(local: IpAddr, remote: SocketAddr) -> Path {
        probe(local, remote).await.unwrap_or(Path::Unknown)
    }

    pub(super) fn is_too_small(self) -> bool {
        matches!(self, Path::Narrow(_) | Path::LosesLargePackets)
    }

    /// Returns the message for a path on which connections fail.
    pub(super) fn explain(self, remote: SocketAddr) -> Option<String> {
        let cause = match self {
            Path::Unknown => return None,
            Path::Open => format!(
                "{remote} answers small packets but completes no handshake, so either machine is overloaded, or the MTU of the path back is too small"
            ),
            Path::Narrow(mtu) => format!("the path to {remote} has an MTU of only {mtu} bytes"),
            Path::LosesLargePackets => {
                format!("only small packets reach {remote}, so the MTU of the path is too small")
            }
        };
        let or_wait = match self {
            Path::Open => "try again later, or ",
            _ => "",
        };
        Some(format!(
            "{cause}; {or_wait}raise the MTU of each interface and tunnel between the nodes to 1280 or more, for example with 'ip link set dev eth0 mtu 1280'"
        ))
    }
}

/// Checks whether the packets of QUIC reach a node from the address `local`. The error says how to fix it.
pub async fn check_path(local: IpAddr, remote: SocketAddr) -> Result<(), String> {
    match Path::probe(local, remote).await {
        Path::Open => Ok(()),
        path => Err(path.explain(remote).unwrap_or_else(|| {
            format!(
                "{remote} answers no UDP packets; start its node, or open UDP port {} in the firewalls",
                remote.port()
            )
        })),
    }
}

/// Reports whether `remote` answers a packet with the ICMP message "port unreachable".
pub(super) async fn is_closed(local: IpAddr, remote: SocketAddr) -> bool {
    let probe = async {
        let socket = UdpSocket::bind(source(local, remote)).await?;
        socket.connect(remote).await?;
        // A node discards such a short packet.
        socket.send(&[0]).await?;
        socket.ready(Interest::ERROR).await?;
        socket.take_error()?.map_or(Ok(()), Err)
    };

    let probed = timeout(PORT_PROBE_TIMEOUT, probe).await;
    matches!(probed, Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused)
}

/// Random ids for connections. Unlike with the default of quinn, an endpoint answers every unknown id
/// with a stateless reset: those of probes, and those of its previous process.
pub(super) struct RandomIds;

impl ConnectionIdGenerator for RandomIds {
    fn generate_cid(&mut self) -> ConnectionId {
        ConnectionId::new(&rand::random::<[u8; CONNECTION_ID_BYTES]>())
    }

    fn cid_len(&self) -> usize {
        CONNECTION_ID_BYTES
    }

    fn cid_lifetime(&self) -> Option<Duration> {
        None
    }
}

/// Returns the address for a socket that sends from `local` to `remote`.
pub(super) fn source(local: IpAddr, remote: SocketAddr) -> SocketAddr {
    let ip = match (local, remote) {
        (IpAddr::V6(_), SocketAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
        (IpAddr::V4(_), SocketAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        _ => local,
    };
    SocketAddr::new(ip, 0)
}

async fn probe(local: IpAddr, remote: SocketAddr) -> io::Result<Path> {
    let socket = UdpSocket::bind(source(local, remote)).await?;
    socket.connect(remote).await?;
    forbid_fragments(&socket, remote)?;

    let mut small = [0; SMALL_BYTES];
    small[0] = 0x40;
    // Versions of the form 0x?a?a?a?a are reserved for this purpose.
    let mut large = [0; LARGE_BYTES];
    large[..5].copy_from_slice(&[0xc0, 0x1a, 0x1a, 0x1a, 0x1a]);

    let mut small_answers = 0;
    for round in 0..PATH_PROBE_ROUNDS {
        if let Some(mtu) = too_small_mtu(&socket, remote) {
            return Ok(Path::Narrow(mtu));
        }
        if small_answers == 0 && round >= PATH_PROBE_SILENT_ROUNDS {
            break;
        }

        // An error can be the report of a router about an earlier packet. The next round sees its MTU.
        let _ = socket.send(&large).await;
        let _ = socket.send(&small).await;

        let end = Instant::now() + PATH_PROBE_INTERVAL;
        let mut answer = [0; SMALL_BYTES];
        while let Ok(received) = timeout_at(end, socket.recv(&mut answer)).await {
            match received {
                Ok(_) if answer[0] & LONG_HEADER != 0 => return Ok(Path::Open),
                Ok(_) => small_answers += 1,
                Err(_) => break,
            }
        }
    }

    // A network that loses packets of any size would not deliver this many.
    Ok(if small_answers > PATH_PROBE_ROUNDS / 2 {
        Path::LosesLargePackets
    } else {
        Path::Unknown
    })
}

#[cfg(target_os = "linux")]
fn forbid_fragments(socket: &UdpSocket, remote: SocketAddr) -> io::Result<()> {
    use rustix::net::sockopt::{
        Ipv4PathMtuDiscovery, Ipv6PathMtuDiscovery, set_ip_mtu_discover, set_ipv6_mtu_discover,
    };
    match remote {
        SocketAddr::V4(_) => set_ip_mtu_discover(socket, Ipv4PathMtuDiscovery::PROBE)?,
        SocketAddr::V6(_) => set_ipv6_mtu_discover(socket, Ipv6PathMtuDiscovery::PROBE)?,
    }
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn forbid_fragments(_: &UdpSocket, _: SocketAddr) -> io::Result<()> {
    Ok(())
}

/// Returns the MTU that the kernel knows for the path, if it is too small. IPv6 guarantees enough.
#[cfg(target_os = "linux")]
fn too_small_mtu(socket: &UdpSocket, remote: SocketAddr) -> Option<u32> {
    const IP_AND_UDP_HEADER_BYTES: usize = 28;
    let mtu = rustix::net::sockopt::ip_mtu(socket).ok()?;
    (remote.is_ipv4() && (mtu as usize) < LARGE_BYTES + IP_AND_UDP_HEADER_BYTES).then_some(mtu)
}

#[cfg(not(target_os = "linux"))]
fn too_small_mtu(_: &UdpSocket, _: SocketAddr) -> Option<u32> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_is_closed_only_when_its_socket_is_gone() {
        // No other test uses this address, so none takes the free port.
        let socket = UdpSocket::bind("127.12.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        assert!(!is_closed(address.ip(), address).await);

        drop(socket);
        assert!(is_closed(address.ip(), address).await);
    }
}
