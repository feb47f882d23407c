//! Attacks with many connections, or with much traffic.

use crate::memory::address;
use crate::run::Outcome;
use guest_common::log;
use std::mem::forget;
use wasip3::sockets::ip_name_lookup::resolve_addresses;
use wasip3::sockets::types::{ErrorCode, IpAddress, IpAddressFamily, TcpSocket, UdpSocket};
use wasip3::wit_bindgen::StreamReader;
use wasip3::{spawn_local, wit_stream};

const PORT: u16 = 9000;
/// The size of each write. It is small, so that thousands of them fit into the memory of the component.
const PIECE_BYTES: usize = 4 << 10;

/// Accepts connections, and never reads or closes them.
pub async fn sink() -> Outcome {
    let (_socket, mut accepted) = listen()?;
    while let Some(connection) = accepted.next().await {
        forget(connection);
    }
    Ok("stopped listening".to_owned())
}

/// Opens connections to a sink, and writes to each as much as the host accepts.
pub async fn flood(host: &str, count: u32) -> Outcome {
    for _ in 0..count {
        let socket = guest_common::tcp::connect(host, PORT).await?;
        let (mut writer, data) = wit_stream::new();
        forget(socket.send(data));
        forget(socket);

        spawn_local(
            async move { while writer.write_all(vec![0; PIECE_BYTES]).await.is_empty() {} },
        );
    }
    Ok(format!("flooded {count} connections"))
}

/// Accepts connections, and discards their data.
pub async fn drain() -> Outcome {
    let (_socket, mut accepted) = listen()?;
    while let Some(connection) = accepted.next().await {
        spawn_local(async move {
            let (mut data, _ended) = connection.receive();
            let mut buffer = Vec::with_capacity(64 << 10);
            loop {
                (_, buffer) = data.read(buffer).await;
                if buffer.is_empty() {
                    break;
                }
                buffer.clear();
            }
        });
    }
    Ok("stopped listening".to_owned())
}

/// Writes pieces of this size to one connection, as fast as possible.
pub async fn pour(host: &str, bytes: usize) -> Outcome {
    let socket = guest_common::tcp::connect(host, PORT).await?;
    let (mut writer, data) = wit_stream::new();
    let _sent = socket.send(data);

    log::line("done: started");
    while writer.write_all(vec![0; bytes]).await.is_empty() {}
    Err("the connection has ended".into())
}

/// Opens and closes connections as fast as possible.
pub async fn reconnect(host: &str) -> Outcome {
    log::line("done: started");
    loop {
        guest_common::tcp::connect(host, PORT).await?;
    }
}

/// Sends datagrams of this size as fast as possible.
pub async fn spray(host: &str, bytes: usize) -> Outcome {
    let Some(IpAddress::Ipv4(ip)) = resolve_addresses(host.to_owned()).await?.pop() else {
        return Err("the host has no address".into());
    };
    let socket = UdpSocket::create(IpAddressFamily::Ipv4)?;

    log::line("done: started");
    loop {
        socket.send(vec![0; bytes], Some(address(ip, PORT))).await?;
    }
}

/// Returns a listening socket and its connections.
fn listen() -> Result<(TcpSocket, StreamReader<TcpSocket>), ErrorCode> {
    let socket = TcpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(address((0, 0, 0, 0), PORT))?;
    let accepted = socket.listen()?;

    log::line("done: listening");
    Ok((socket, accepted))
}
