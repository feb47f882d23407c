//! A DNS server on each node, which resolves the names of services for programs on the same
//! machine.
//!
//! It answers for `<service>.<network>.minicloud` and `tasks.<service>.<network>.minicloud`. The
//! answers come from the routing table and have a time to live of zero. All other names are
//! refused: this server is not a resolver for the rest of the internet.
mod zone;

use std::io;
use std::net::SocketAddr;

use minicloud_net::Switch;
use minicloud_node_base::client_limit::{ClientLimit, Permit};
use minicloud_node_transport::accept::accept;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug, debug_span, info};

use crate::limits::{
    ACCEPT_RETRY_DELAY, DNS_PACKET_BYTES_MAX, DNS_TCP_CONNECTIONS_MAX, DNS_TCP_TIMEOUT,
};
use zone::{Protocol, Zone};

/// A server with bound sockets. Start it with [`Dns::run`].
pub struct Dns {
    tcp: TcpListener,
    udp: UdpSocket,
    address: SocketAddr,
    zone: Zone,
}

impl Dns {
    /// Binds `address` for UDP and TCP. If the port is 0, the system chooses one, and both use it.
    pub async fn bind(address: SocketAddr, switch: Switch) -> io::Result<Dns> {
        let tcp = TcpListener::bind(address).await?;
        let address = tcp.local_addr()?;
        let udp = UdpSocket::bind(address).await?;

        info!(%address, "answering DNS");
        Ok(Dns {
            tcp,
            udp,
            address,
            zone: Zone::new(switch),
        })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub async fn run(self, shutdown: CancellationToken) {
        tokio::select! {
            () = self.serve_udp() => {}
            () = self.serve_tcp(&shutdown) => {}
            () = shutdown.cancelled() => {}
        }
    }

    async fn serve_udp(&self) {
        let mut buffer = [0; DNS_PACKET_BYTES_MAX as usize];
        loop {
            let Ok((length, client)) = self.udp.recv_from(&mut buffer).await else {
                sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            };

            if let Some(answer) = self.zone.answer(&buffer[..length], Protocol::Udp)
                && let Err(error) = self.udp.send_to(&answer, client).await
            {
                debug!(%error, %client, "cannot send a DNS answer");
            }
        }
    }

    async fn serve_tcp(&self, shutdown: &CancellationToken) {
        let connections = ClientLimit::new(DNS_TCP_CONNECTIONS_MAX);
        loop {
            let (stream, client) = accept("for DNS", || self.tcp.accept()).await;

            if let Some(permit) = connections.admit(client.ip()) {
                let serving = serve_connection(stream, permit, self.zone.clone());
                let serving = serving.instrument(debug_span!("dns", %client));
                tokio::spawn(shutdown.clone().run_until_cancelled_owned(serving));
            }
            // A connection that was replaced must close before the next one opens.
            tokio::task::yield_now().await;
        }
    }
}

async fn serve_connection(mut stream: TcpStream, permit: Permit, zone: Zone) {
    let serving = async {
        while let Ok(served) = timeout(DNS_TCP_TIMEOUT, serve_request(&mut stream, &zone)).await {
            if let Err(error) = served {
                debug!(%error, "the connection has ended");
                break;
            }
        }
    };
    tokio::select! {
        () = serving => {}
        () = permit.revoked() => {}
    }
}

/// Over TCP, each message starts with its length. See RFC 1035, section 4.2.2.
async fn serve_request(stream: &mut TcpStream, zone: &Zone) -> io::Result<()> {
    let length = stream.read_u16().await?;
    if length > DNS_PACKET_BYTES_MAX {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut request = vec![0; length.into()];
    stream.read_exact(&mut request).await?;

    let answer = zone.answer(&request, Protocol::Tcp);
    let answer = answer.ok_or(io::ErrorKind::InvalidData)?;
    let length = u16::try_from(answer.len()).map_err(io::Error::other)?;
    let message = [&length.to_be_bytes()[..], &answer].concat();
    stream.write_all(&message).await
}

#[cfg(test)]
mod tests;
