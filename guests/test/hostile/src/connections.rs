//! Attacks with many connections whose data nobody reads.

use crate::memory::address;
use crate::run::Outcome;
use guest_common::log;
use std::mem::forget;
use wasip3::sockets::types::{IpAddressFamily, TcpSocket};
use wasip3::{spawn_local, wit_stream};

const PORT: u16 = 9000;
/// The size of each write. It is small, so that thousands of them fit into the memory of the component.
const PIECE_BYTES: usize = 4 << 10;

/// Accepts connections, and never reads or closes them.
pub async fn sink() -> Outcome {
    let socket = TcpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(address((0, 0, 0, 0), PORT))?;
    let mut accepted = socket.listen()?;
    log::line("done: listening");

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
