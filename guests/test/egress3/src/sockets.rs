//! The commands that use `wasi:sockets`.

use crate::data::{Outcome, code, describe, pattern};
use std::net::IpAddr;
use wasip3::sockets::ip_name_lookup::resolve_addresses;
use wasip3::sockets::types::{
    IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress, TcpSocket,
    UdpSocket,
};
use wasip3::wit_stream;

pub async fn tcp(host: &str, port: u16, bytes: usize) -> Outcome {
    let socket = connect(host, port).await?;
    let (reader, received) = socket.receive();
    let (mut writer, outgoing) = wit_stream::new();
    let _sent = socket.send(outgoing);

    writer.write_all(pattern(bytes)).await;
    drop(writer);

    let data = reader.collect().await;
    received
        .await
        .map_err(|error| format!("read failed: {error}"))?;
    Ok(describe(&data))
}

pub async fn udp(verb: &str, host: &str, port: u16) -> Outcome {
    let (family, remote) = address(resolve(host).await?, port);
    let socket = UdpSocket::create(family).map_err(code)?;
    if verb == "udp" {
        socket.connect(remote).map_err(code)?;
    }

    socket.send(pattern(4), Some(remote)).await.map_err(code)?;
    let (data, _) = socket.receive().await.map_err(code)?;
    Ok(describe(&data))
}

pub async fn hold(host: &str, port: u16) -> Outcome {
    let mut count = 0;
    loop {
        match connect(host, port).await {
            Ok(socket) => std::mem::forget(socket),
            Err(error) => return Ok(format!("{count} connections, then {error}")),
        }
        count += 1;
    }
}

pub async fn connect(host: &str, port: u16) -> Outcome<TcpSocket> {
    let (family, remote) = address(resolve(host).await?, port);
    let socket = TcpSocket::create(family).map_err(code)?;
    socket.connect(remote).await.map_err(code)?;
    Ok(socket)
}

async fn resolve(host: &str) -> Outcome<IpAddr> {
    if let Ok(ip) = host.parse() {
        return Ok(ip);
    }

    let addresses = resolve_addresses(host.to_owned()).await.map_err(code)?;
    match *addresses.first().ok_or("no address")? {
        IpAddress::Ipv4(ip) => Ok(<[u8; 4]>::from(ip).into()),
        IpAddress::Ipv6(ip) => Ok(<[u16; 8]>::from(ip).into()),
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
