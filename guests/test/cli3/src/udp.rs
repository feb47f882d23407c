//! The UDP commands: an echo server, a server that reports the sender, and a client.

use crate::run::{Outcome, lookup};
use crate::tcp::{at, text};
use guest_common::log;
use wasip3::sockets::types::{ErrorCode, IpAddress, IpAddressFamily, UdpSocket};

/// Sends each datagram back.
pub async fn server(port: u16) -> Outcome {
    let socket = UdpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(at((0, 0, 0, 0), port))?;
    log::line(format_args!(
        "udp on {}",
        socket.get_local_address().map(text)?
    ));

    loop {
        let (data, peer) = socket.receive().await?;
        log::line(format_args!("udp {} bytes from {}", data.len(), text(peer)));
        socket.send(data, Some(peer)).await?;
    }
}

/// Replies to each datagram with the address of its sender and its content.
pub async fn who(port: u16) -> Outcome {
    let socket = UdpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(at((0, 0, 0, 0), port))?;

    loop {
        let (data, peer) = socket.receive().await?;
        let mut answer = format!("{} said ", text(peer)).into_bytes();
        answer.extend(data);
        // The reply can be too large for a datagram. The server continues in that case.
        let _ = socket.send(answer, Some(peer)).await;
    }
}

pub async fn client(host: &str, port: u16) -> Outcome {
    let address = lookup(host)
        .await?
        .into_iter()
        .find_map(|address| match address {
            IpAddress::Ipv4(address) => Some(address),
            IpAddress::Ipv6(_) => None,
        });

    let socket = UdpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(at((0, 0, 0, 0), 0))?;
    let server = at(address.ok_or("no address")?, port);

    socket.send(b"ping".to_vec(), Some(server)).await?;
    let (data, peer) = socket.receive().await?;
    log::line(format_args!(
        "udp {:?} from {}",
        String::from_utf8_lossy(&data),
        text(peer)
    ));
    Ok(())
}

/// Sends a datagram to a closed port.
pub async fn closed() -> Outcome {
    let socket = UdpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(at((0, 0, 0, 0), 7000))?;
    socket.connect(at((127, 0, 0, 1), 9))?;
    log::line(format_args!("from {}", text(socket.get_local_address()?)));

    socket.send(b"ping".to_vec(), None).await?;
    match socket.receive().await {
        Err(ErrorCode::ConnectionRefused) => log::line("refused"),
        other => log::line(format_args!("{other:?}")),
    }
    Ok(())
}
