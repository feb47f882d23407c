//! The TCP commands: an echo server and its clients.

use crate::run::{Outcome, lookup, show};
use futures::future::{join, try_join_all};
use guest_common::log;
use wasip3::sockets::types::{
    ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, TcpSocket,
};
use wasip3::wit_bindgen::{StreamReader, StreamResult};
use wasip3::{spawn_local, wit_stream};

const READ_BYTES: usize = 64 * 1024;

/// Serves any number of clients at the same time. It never returns without an error.
pub async fn echo_server(port: u16) -> Outcome {
    let socket = TcpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(at((0, 0, 0, 0), port))?;
    let mut connections = socket.listen()?;
    log::line(format_args!(
        "listening on {}",
        socket.get_local_address().map(text)?
    ));

    while let Some(connection) = connections.next().await {
        spawn_local(async move {
            match echo(connection).await {
                Ok(bytes) => log::line(format_args!("echoed {bytes} bytes")),
                Err(code) => log::line(format_args!("connection broke: {code:?}")),
            }
        });
    }

    Err("the listener has ended".into())
}

async fn echo(connection: TcpSocket) -> Result<usize, ErrorCode> {
    log::line(format_args!(
        "accepted {}",
        connection.get_remote_address().map(text)?
    ));

    let (mut reader, received) = connection.receive();
    let (mut writer, outgoing) = wit_stream::new();
    let sent = connection.send(outgoing);

    let mut total = 0;
    let mut buffer = Vec::with_capacity(READ_BYTES);

    loop {
        let (result, chunk) = reader.read(buffer).await;
        total += chunk.len();
        buffer = writer.write_all(chunk).await;
        if !buffer.is_empty() || result == StreamResult::Dropped {
            break;
        }
    }

    drop(writer);
    sent.await?;
    received.await?;
    Ok(total)
}

/// Writes to a peer that has closed its receiving half.
pub async fn half_closed() -> Outcome {
    let listener = TcpSocket::create(IpAddressFamily::Ipv4)?;
    listener.bind(at((127, 0, 0, 1), 7000))?;
    let mut connections = listener.listen()?;
    let client = connect("127.0.0.1", 7000).await?;
    let accepted = connections.next().await.ok_or("no connection")?;
    drop(accepted.receive());

    let (mut writer, outgoing) = wit_stream::new();
    let sent = client.send(outgoing);
    writer.write_all(vec![0; 1 << 20]).await;
    drop(writer);
    sent.await?;
    log::line("written");
    Ok(())
}

/// Enables keep-alive on a socket that already listens, and prints what a connection inherits.
pub async fn keep_alive() -> Outcome {
    let listener = TcpSocket::create(IpAddressFamily::Ipv4)?;
    listener.bind(at((127, 0, 0, 1), 7000))?;
    let mut connections = listener.listen()?;
    listener.set_keep_alive_enabled(true)?;

    let _client = connect("127.0.0.1", 7000).await?;
    let accepted = connections.next().await.ok_or("no connection")?;
    listener.set_keep_alive_enabled(false)?;
    log::line(accepted.get_keep_alive_enabled()?);
    Ok(())
}

/// Runs `count` clients at the same time. Each sends `bytes` bytes and checks that the same bytes
/// come back.
///
/// A client closes its direction while data is still coming back.
pub async fn echo_clients(host: &str, port: u16, bytes: usize, count: usize) -> Outcome {
    try_join_all((0..count).map(|_| echo_client(host, port, bytes))).await?;
    log::line(format_args!("echo ok {bytes}"));
    Ok(())
}

async fn echo_client(host: &str, port: u16, bytes: usize) -> Outcome {
    let socket = connect(host, port).await?;
    let (reader, received) = socket.receive();
    let (mut writer, outgoing) = wit_stream::new();
    let sent = socket.send(outgoing);

    let data = move |from: usize, to: usize| (from..to).map(|at| (at % 251) as u8);
    let write = async move {
        for from in (0..bytes).step_by(READ_BYTES) {
            let chunk = data(from, bytes.min(from + READ_BYTES)).collect();
            if !writer.write_all(chunk).await.is_empty() {
                break;
            }
        }
        drop(writer);
        sent.await
    };

    let (sent, checked) = join(write, check(reader)).await;
    sent?;
    received.await?;
    if checked? == bytes {
        Ok(())
    } else {
        Err("not all bytes came back".into())
    }
}

/// Reads and counts the echoed bytes, and checks their values.
async fn check(mut reader: StreamReader<u8>) -> Result<usize, &'static str> {
    let mut total = 0;
    loop {
        let (result, chunk) = reader.read(Vec::with_capacity(READ_BYTES)).await;

        for (byte, position) in chunk.iter().zip(total..) {
            if *byte != (position % 251) as u8 {
                return Err("the echoed bytes differ");
            }
        }

        total += chunk.len();
        if result == StreamResult::Dropped {
            return Ok(total);
        }
    }
}

/// Prints the result of a connection attempt.
pub async fn try_connect(host: &str, port: u16) -> Outcome {
    match connect(host, port).await {
        Ok(socket) => {
            let remote = socket.get_remote_address().map(text)?;
            log::line(format_args!("connected to {remote}"));
        }
        Err(error) => log::line(format_args!("connect: {error}")),
    }
    Ok(())
}

async fn connect(host: &str, port: u16) -> Result<TcpSocket, Box<dyn std::error::Error>> {
    let addresses = lookup(host).await?;
    let address = addresses.into_iter().find_map(|address| match address {
        IpAddress::Ipv4(address) => Some(address),
        IpAddress::Ipv6(_) => None,
    });

    let socket = TcpSocket::create(IpAddressFamily::Ipv4)?;
    let outcome = socket.connect(at(address.ok_or("no address")?, port)).await;
    outcome.map_err(|code| match code {
        ErrorCode::ConnectionRefused => "refused".to_owned(),
        ErrorCode::ConnectionReset => "reset".to_owned(),
        ErrorCode::RemoteUnreachable => "unreachable".to_owned(),
        ErrorCode::Timeout => "timed out".to_owned(),
        ErrorCode::AccessDenied => "denied".to_owned(),
        code => format!("{code:?}"),
    })?;
    Ok(socket)
}

pub fn at(address: (u8, u8, u8, u8), port: u16) -> IpSocketAddress {
    IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address })
}

pub fn text(address: IpSocketAddress) -> String {
    match address {
        IpSocketAddress::Ipv4(address) => format!(
            "{}:{}",
            show(IpAddress::Ipv4(address.address)),
            address.port
        ),
        IpSocketAddress::Ipv6(address) => format!(
            "[{}]:{}",
            show(IpAddress::Ipv6(address.address)),
            address.port
        ),
    }
}
