//! Accepts TCP connections, and reads and writes them. `None` means that the connection has ended.

use wasip3::sockets::types::{IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, TcpSocket};
use wasip3::wit_bindgen::{StreamReader, StreamResult, StreamWriter};
use wasip3::{spawn_local, wit_stream};

const READ_BYTES: usize = 64 * 1024;

pub struct Connection {
    reader: StreamReader<u8>,
    writer: StreamWriter<u8>,
    unread: Vec<u8>,
}

pub async fn listen<F: Future + 'static>(port: u16, serve: fn(Connection) -> F) {
    let address = (0, 0, 0, 0);
    let address = IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address });
    let listener = TcpSocket::create(IpAddressFamily::Ipv4).expect("the task may have a socket");
    listener.bind(address).expect("the port is free");
    let mut sockets = listener.listen().expect("the socket is bound");

    while let Some(socket) = sockets.next().await {
        spawn_local(async move {
            let (reader, _received) = socket.receive();
            let (writer, outgoing) = wit_stream::new();
            let sent = socket.send(outgoing);

            let unread = Vec::new();
            serve(Connection {
                reader,
                writer,
                unread,
            })
            .await;
            let _ = sent.await;
        });
    }
}

impl Connection {
    pub async fn read(&mut self, bytes: usize) -> Option<Vec<u8>> {
        while self.unread.len() < bytes {
            self.fill().await?;
        }
        Some(self.unread.drain(..bytes).collect())
    }

    /// Reads a number in network byte order.
    pub async fn read_number(&mut self, bytes: usize) -> Option<usize> {
        let digits = self.read(bytes).await?.into_iter();
        Some(digits.fold(0, |number, digit| number << 8 | usize::from(digit)))
    }

    /// Reads up to and including `end`.
    pub async fn read_until(&mut self, end: &[u8]) -> Option<Vec<u8>> {
        loop {
            if let Some(start) = self.unread.windows(end.len()).position(|part| part == end) {
                return self.read(start + end.len()).await;
            }
            self.fill().await?;
        }
    }

    pub async fn write(&mut self, bytes: impl Into<Vec<u8>>) -> Option<()> {
        let unsent = self.writer.write_all(bytes.into()).await;
        unsent.is_empty().then_some(())
    }

    async fn fill(&mut self) -> Option<()> {
        let (result, chunk) = self.reader.read(Vec::with_capacity(READ_BYTES)).await;
        self.unread.extend(&chunk);
        (!chunk.is_empty() || result != StreamResult::Dropped).then_some(())
    }
}
