//! Attacks that make the host keep data, while the memory of the component stays small.

use crate::files::{open_for_reading_and_writing, write_block};
use crate::run::Outcome;
use std::mem::forget;
use wasip3::http::types::Fields;
use wasip3::sockets::types::{IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, UdpSocket};

/// Creates many large sets of HTTP headers.
pub fn fields(count: u32) -> Outcome {
    let headers = Fields::from_list(&[("x-large".to_owned(), vec![b'x'; 120_000])])?;
    for _ in 0..count {
        let copy = Fields::new();
        copy.set("x-large", &headers.get("x-large"))?;
        forget(copy);
    }
    Ok(format!("created {count} sets of headers"))
}

/// Sends datagrams to many of its own sockets, and never reads them.
pub async fn datagrams(sockets: u32, each: u32) -> Outcome {
    let sender = UdpSocket::create(IpAddressFamily::Ipv4)?;
    for _ in 0..sockets {
        let socket = UdpSocket::create(IpAddressFamily::Ipv4)?;
        socket.bind(address((127, 0, 0, 1), 0))?;

        let target = socket.get_local_address()?;
        for _ in 0..each {
            sender.send(vec![0; 65_000], Some(target)).await?;
        }
        forget(socket);
    }
    Ok(format!("filled {sockets} sockets"))
}

/// Reads one byte from each of many streams of a file. The host reads ahead.
pub async fn read_ahead(count: u32) -> Outcome {
    let file = open_for_reading_and_writing("file").await?;
    write_block(&file, 0).await?;

    for _ in 0..count {
        let (mut stream, outcome) = file.read_via_stream(0);
        stream.next().await;
        forget((stream, outcome));
    }
    Ok(format!("read from {count} streams"))
}

pub fn address(address: (u8, u8, u8, u8), port: u16) -> IpSocketAddress {
    IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address })
}
