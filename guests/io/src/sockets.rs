//! TCP connections, listeners and names. `pipes` reads and writes.
use std::cell::Cell;
use std::net::{IpAddr, SocketAddr};

use futures::{FutureExt, TryFutureExt};
use wasip3::sockets::ip_name_lookup::{self, resolve_addresses};
use wasip3::sockets::types::{
    ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress,
    TcpSocket,
};
use wasip3::wit_stream;

use crate::operations::{Outcome, Output};
use crate::pipes::{self, Pipe};

pub fn local_address(handle: u32) -> Option<SocketAddr> {
    let address = pipes::get(handle).socket.as_ref()?.get_local_address();
    address.ok().map(converted)
}

pub fn remote_address(handle: u32) -> Option<SocketAddr> {
    let address = pipes::get(handle).socket.as_ref()?.get_remote_address();
    address.ok().map(converted)
}

pub async fn look_up(name: String) -> Outcome {
    let addresses = resolve_addresses(name).await.map_err(|code| match code {
        ip_name_lookup::ErrorCode::TemporaryResolverFailure => "EAI_AGAIN",
        _ => "ENOTFOUND",
    })?;
    let texts = addresses.into_iter().map(|address| match address {
        IpAddress::Ipv4(parts) => IpAddr::from(<[u8; 4]>::from(parts)).to_string(),
        IpAddress::Ipv6(parts) => IpAddr::from(<[u16; 8]>::from(parts)).to_string(),
    });
    Ok(Output::Texts(texts.collect()))
}

pub async fn connect(ip: String, port: u16) -> Outcome {
    let (socket, address) = create(&ip, port)?;
    socket.connect(address).await.map_err(name_of)?;
    Ok(Output::Handle(connection(socket)))
}

pub fn listen(ip: &str, port: u16) -> Result<u32, String> {
    let (socket, address) = create(ip, port)?;
    socket.bind(address).map_err(name_of)?;
    Ok(pipes::insert(Pipe {
        clients: Cell::new(Some(socket.listen().map_err(name_of)?)),
        socket: Some(socket),
        ..Pipe::default()
    }))
}

pub async fn accept(handle: u32) -> Outcome {
    let listener = pipes::get(handle);
    let mut clients = listener.clients.take().ok_or("EBADF")?;
    let socket = clients.next().await.ok_or("EINVAL")?;
    listener.clients.set(Some(clients));
    Ok(Output::Handle(connection(socket)))
}

fn connection(socket: TcpSocket) -> u32 {
    let (writer, outgoing) = wit_stream::new();
    let (sent, (reader, received)) = (socket.send(outgoing), socket.receive());
    let [sent, received] =
        [sent, received].map(|it| it.into_future().map_err(name_of).boxed_local());

    pipes::insert(Pipe {
        reader: Cell::new(Some((reader, received))),
        writer: Cell::new(Some((writer, sent))),
        socket: Some(socket),
        ..Pipe::default()
    })
}

fn create(ip: &str, port: u16) -> Result<(TcpSocket, IpSocketAddress), String> {
    let (family, address) = match ip.parse().map_err(|_| "EINVAL")? {
        IpAddr::V4(ip) => {
            let address = ip.octets().into();
            (
                IpAddressFamily::Ipv4,
                IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address }),
            )
        }
        IpAddr::V6(ip) => {
            let address = Ipv6SocketAddress {
                port,
                flow_info: 0,
                address: ip.segments().into(),
                scope_id: 0,
            };
            (IpAddressFamily::Ipv6, IpSocketAddress::Ipv6(address))
        }
    };
    Ok((TcpSocket::create(family).map_err(name_of)?, address))
}

fn converted(address: IpSocketAddress) -> SocketAddr {
    match address {
        IpSocketAddress::Ipv4(it) => SocketAddr::from((<[u8; 4]>::from(it.address), it.port)),
        IpSocketAddress::Ipv6(it) => SocketAddr::from((<[u16; 8]>::from(it.address), it.port)),
    }
}

fn name_of(code: ErrorCode) -> String {
    String::from(match code {
        ErrorCode::AccessDenied => "EACCES",
        ErrorCode::NotSupported => "EAFNOSUPPORT",
        ErrorCode::InvalidArgument | ErrorCode::InvalidState => "EINVAL",
        ErrorCode::OutOfMemory => "ENOBUFS",
        ErrorCode::Timeout => "ETIMEDOUT",
        ErrorCode::AddressNotBindable => "EADDRNOTAVAIL",
        ErrorCode::AddressInUse => "EADDRINUSE",
        ErrorCode::RemoteUnreachable => "EHOSTUNREACH",
        ErrorCode::ConnectionRefused => "ECONNREFUSED",
        ErrorCode::ConnectionBroken => "EPIPE",
        ErrorCode::ConnectionReset => "ECONNRESET",
        ErrorCode::ConnectionAborted => "ECONNABORTED",
        ErrorCode::DatagramTooLarge | ErrorCode::Other(_) => "EIO",
    })
}
