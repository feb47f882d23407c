//! Binds the sockets of published ports: one for a single address, two for every address.
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Protocol, SockAddr, Socket, Type};
use tokio::net::{TcpListener, UdpSocket};

use super::udp_socket::ClientSocket;
use crate::limits::{INGRESS_BACKLOG, INGRESS_UDP_QUEUE_BYTES};

/// Listens for TCP connections to `address`. If it is unspecified, this means every IPv4 and IPv6
/// address.
pub(super) fn tcp(address: SocketAddr) -> io::Result<Vec<TcpListener>> {
    each_family(address, |address| {
        let socket = socket(address, Type::STREAM, Protocol::TCP)?;
        // Connections of a port that was just closed may still be in TIME_WAIT.
        socket.set_reuse_address(true)?;
        socket.bind(&SockAddr::from(address))?;
        socket.listen(i32::try_from(INGRESS_BACKLOG).unwrap_or(i32::MAX))?;
        TcpListener::from_std(socket.into())
    })
}

/// Receives UDP datagrams for `address`. If it is unspecified, this means every IPv4 and IPv6
/// address.
pub(super) fn udp(address: SocketAddr) -> io::Result<Vec<ClientSocket>> {
    each_family(address, |address| {
        let socket = socket(address, Type::DGRAM, Protocol::UDP)?;
        // The system may choose a smaller size. Then more datagrams are lost under load.
        let _ = socket.set_recv_buffer_size(INGRESS_UDP_QUEUE_BYTES);
        socket.bind(&SockAddr::from(address))?;
        ClientSocket::new(UdpSocket::from_std(socket.into())?)
    })
}

fn socket(address: SocketAddr, kind: Type, protocol: Protocol) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, Some(protocol))?;
    socket.set_nonblocking(true)?;
    if address.is_ipv6() {
        // IPv4 has its own socket, so that its clients have IPv4 addresses.
        socket.set_only_v6(true)?;
    }
    Ok(socket)
}

fn each_family<T>(
    address: SocketAddr,
    bind: impl Fn(SocketAddr) -> io::Result<T>,
) -> io::Result<Vec<T>> {
    if !address.ip().is_unspecified() {
        return Ok(vec![bind(address)?]);
    }

    let both: [IpAddr; 2] = [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    let mut bound = Vec::with_capacity(both.len());
    for ip in both {
        match bind(SocketAddr::new(ip, address.port())) {
            Ok(socket) => bound.push(socket),
            Err(error) if ip.is_ipv6() && is_ipv6_unavailable(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(bound)
}

fn is_ipv6_unavailable(error: &io::Error) -> bool {
    use rustix::io::Errno;
    let Some(code) = error.raw_os_error() else {
        return false;
    };
    [
        Errno::AFNOSUPPORT,
        Errno::ADDRNOTAVAIL,
        Errno::PROTONOSUPPORT,
    ]
    .iter()
    .any(|unavailable| unavailable.raw_os_error() == code)
}

/// Explains an error in one line, with what the user can do.
pub(super) fn explain(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrInUse => {
            "another program listens there; stop it, or publish another port".to_owned()
        }
        io::ErrorKind::AddrNotAvailable => "this node does not have that address".to_owned(),
        io::ErrorKind::PermissionDenied => {
            "this user may not listen on ports below 1024; publish a higher port".to_owned()
        }
        _ => error.to_string(),
    }
}
