//! The commands that use `wasi:sockets`. The standard library would hide the error codes.

use crate::data::{Outcome, describe, pattern};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use wasip2::io::poll::Pollable;
use wasip2::io::streams::{InputStream, OutputStream, StreamError};
use wasip2::sockets::instance_network::instance_network;
use wasip2::sockets::ip_name_lookup::resolve_addresses;
use wasip2::sockets::network::{
    ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress,
};
use wasip2::sockets::tcp::{ShutdownType, TcpSocket};
use wasip2::sockets::tcp_create_socket::create_tcp_socket;
use wasip2::sockets::udp::OutgoingDatagram;
use wasip2::sockets::udp_create_socket::create_udp_socket;

const READ_BYTES: u64 = 64 << 10;

pub fn tcp(host: &str, port: u16, bytes: usize) -> Outcome {
    let (socket, input, output) = connect(host, port)?;
    write(&output, &pattern(bytes))?;
    socket.shutdown(ShutdownType::Send).map_err(code)?;
    Ok(describe(&read_to_end(&input)?))
}

pub fn udp(verb: &str, host: &str, port: u16) -> Outcome {
    let (family, remote) = address(resolve(host)?, port);
    let any = match family {
        IpAddressFamily::Ipv4 => Ipv4Addr::UNSPECIFIED.into(),
        IpAddressFamily::Ipv6 => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = create_udp_socket(family).map_err(code)?;
    socket
        .start_bind(&instance_network(), address(any, 0).1)
        .map_err(code)?;
    wait(socket.subscribe(), || socket.finish_bind())?;

    let (incoming, outgoing) = socket
        .stream((verb == "udp").then_some(remote))
        .map_err(code)?;
    let datagram = OutgoingDatagram {
        data: pattern(4),
        remote_address: Some(remote),
    };
    outgoing.check_send().map_err(code)?;
    outgoing.send(&[datagram]).map_err(code)?;

    let answer = wait(incoming.subscribe(), || {
        incoming.receive(1)?.pop().ok_or(ErrorCode::WouldBlock)
    })?;
    Ok(describe(&answer.data))
}

pub fn connect(host: &str, port: u16) -> Outcome<(TcpSocket, InputStream, OutputStream)> {
    let (family, remote) = address(resolve(host)?, port);
    let socket = create_tcp_socket(family).map_err(code)?;
    socket
        .start_connect(&instance_network(), remote)
        .map_err(code)?;

    let (input, output) = wait(socket.subscribe(), || socket.finish_connect())?;
    Ok((socket, input, output))
}

/// Does not flush, as most programs do not on a socket.
pub fn write(output: &OutputStream, mut data: &[u8]) -> Outcome<()> {
    while !data.is_empty() {
        output.subscribe().block();
        let room = output.check_write().map_err(|_| "write failed")?;
        let (chunk, rest) = data.split_at(data.len().min(room as usize));
        output.write(chunk).map_err(|_| "write failed")?;
        data = rest;
    }
    Ok(())
}

pub fn read_to_end(input: &InputStream) -> Outcome<Vec<u8>> {
    let mut data = Vec::new();
    loop {
        match input.blocking_read(READ_BYTES) {
            Ok(chunk) => data.extend(chunk),
            Err(StreamError::Closed) => return Ok(data),
            Err(StreamError::LastOperationFailed(error)) => {
                return Err(format!("read failed: {}", error.to_debug_string()));
            }
        }
    }
}

fn resolve(host: &str) -> Outcome<IpAddr> {
    if let Ok(ip) = host.parse() {
        return Ok(ip);
    }

    let addresses = resolve_addresses(&instance_network(), host).map_err(code)?;
    match wait(addresses.subscribe(), || addresses.resolve_next_address())? {
        Some(IpAddress::Ipv4(ip)) => Ok(<[u8; 4]>::from(ip).into()),
        Some(IpAddress::Ipv6(ip)) => Ok(<[u16; 8]>::from(ip).into()),
        None => Err("no address".to_owned()),
    }
}

fn address(ip: IpAddr, port: u16) -> (IpAddressFamily, IpSocketAddress) {
    match ip {
        IpAddr::V4(ip) => {
            let address = Ipv4SocketAddress {
                port,
                address: ip.octets().into(),
            };
            (IpAddressFamily::Ipv4, IpSocketAddress::Ipv4(address))
        }
        IpAddr::V6(ip) => {
            let address = Ipv6SocketAddress {
                port,
                address: ip.segments().into(),
                flow_info: 0,
                scope_id: 0,
            };
            (IpAddressFamily::Ipv6, IpSocketAddress::Ipv6(address))
        }
    }
}

fn wait<T>(ready: Pollable, attempt: impl Fn() -> Result<T, ErrorCode>) -> Outcome<T> {
    loop {
        match attempt() {
            Err(ErrorCode::WouldBlock) => ready.block(),
            result => return result.map_err(code),
        }
    }
}

/// Writes `access-denied` as `AccessDenied`, like all other error codes.
fn code(error: ErrorCode) -> String {
    let words = error.name().split('-');
    words
        .map(|word| word[..1].to_ascii_uppercase() + &word[1..])
        .collect()
}
