//! Small TCP and UDP servers that record which of their addresses were reached.
use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::runtime::Runtime;

use crate::support::namespace::Namespace;

/// Returns each datagram, and the data of a connection after its end. It also answers `GET`.
pub(super) const ECHO: u16 = 7;

#[derive(Clone, Default)]
pub(super) struct Echo {
    reached: Arc<Mutex<BTreeSet<String>>>,
}

impl Echo {
    pub(super) fn listen(&self, runtime: &Runtime, machine: &Namespace, ip: &str, port: u16) {
        let tcp = machine.enter(|| runtime.block_on(TcpListener::bind((ip, port))));
        let udp = machine.enter(|| runtime.block_on(UdpSocket::bind((ip, port))));
        runtime.spawn(self.clone().serve_tcp(tcp.unwrap(), ip.to_owned()));
        runtime.spawn(self.clone().serve_udp(udp.unwrap(), ip.to_owned()));
    }

    /// The addresses that got a connection or a datagram since the last call.
    pub(super) fn take_reached(&self) -> Vec<String> {
        Vec::from_iter(std::mem::take(&mut *self.reached.lock().unwrap()))
    }

    async fn serve_tcp(self, listener: TcpListener, ip: String) {
        while let Ok((stream, _)) = listener.accept().await {
            self.reached.lock().unwrap().insert(ip.clone());
            tokio::spawn(answer(stream));
        }
    }

    async fn serve_udp(self, socket: UdpSocket, ip: String) {
        let mut buffer = [0; 1500];
        while let Ok((bytes, peer)) = socket.recv_from(&mut buffer).await {
            self.reached.lock().unwrap().insert(ip.clone());
            let _ = socket.send_to(&buffer[..bytes], peer).await;
        }
    }
}

async fn answer(stream: TcpStream) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    if stream.fill_buf().await?.starts_with(b"GET ") {
        // Without a pooled connection, each request needs a look-up.
        let response = b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\nhello";
        return stream.write_all(response).await;
    }

    let mut data = Vec::new();
    stream.read_to_end(&mut data).await?;
    stream.write_all(&data).await
}
