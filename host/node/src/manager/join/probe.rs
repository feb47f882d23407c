//! Checks that a joining node and the managers reach each other, before the cluster records the node.
//!
//! The request to join proves only one direction, to one manager. NAT and firewalls often block the other one.
//! So the node asks each manager that works to send small UDP packets to the address that it will advertise, and
//! waits for them on its socket. The manager also sends some to the address from which the request comes. If only
//! those arrive, the error can name the right address.
//!
//! A probe is a [`JoinRequest`] without a signing request.
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use minicloud_node_transport::frame;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::net::UdpSocket;
use tokio::time::{Instant, timeout, timeout_at};

use super::{Answer, JoinError, JoinRequest, Joining, connect, no_answer};
use crate::limits::{JOIN_PROBE_ROUNDS, JOIN_PROBE_WAIT, JOIN_TIMEOUT};

/// A manager sends each packet so often, because the network may lose some.
const COPIES: usize = 3;
/// A node discards such a short packet if it comes late.
const PACKET_BYTES: usize = 10;

/// The answer to a probe.
#[derive(Serialize, Deserialize)]
pub(super) struct Probed {
    /// The address from which the request has come.
    pub seen: IpAddr,
    /// The address on which the manager listens.
    pub listen: IpAddr,
    /// The managers that vote and answer the leader, with their hostnames.
    pub managers: Vec<(String, SocketAddr)>,
}

/// The address to which a packet was sent.
#[derive(Clone, Copy)]
enum Target {
    Advertised,
    Seen,
}

struct Prober<'a> {
    joining: &'a Joining,
    socket: UdpSocket,
    nonce: u64,
}

/// Fails if a manager and this node cannot reach each other. `joining.listen` has the port that the node will
/// advertise, and `socket` is the one on which it will listen. Other nodes must not be able to guess `nonce`.
pub(crate) async fn check_reachable(
    joining: &Joining,
    socket: &std::net::UdpSocket,
    nonce: u64,
) -> anyhow::Result<()> {
    let Some(&contact) = joining.managers.first() else {
        return Ok(());
    };
    socket.set_nonblocking(true)?;
    let mut prober = Prober {
        joining,
        socket: UdpSocket::from_std(socket.try_clone()?)?,
        nonce,
    };

    for (hostname, address) in prober.check(contact).await? {
        if address == contact {
            continue;
        }
        let Err(error) = prober.check(address).await else {
            continue;
        };

        // That manager may have failed a moment ago.
        let managers = prober.check(contact).await?;
        if managers.iter().any(|(_, other)| *other == address) {
            return Err(match error {
                JoinError::Unreachable(reason) => anyhow::anyhow!(
                    "this node cannot reach the manager {hostname} at the address that it advertises: {reason}; if that is a private address, stop that manager and run 'minicloud start --advertise-addr ADDR' there"
                ),
                error => error.into(),
            });
        }
    }
    Ok(())
}

impl Prober<'_> {
    /// Checks both directions to one manager. Returns the managers that it names.
    async fn check(&mut self, manager: SocketAddr) -> Result<Vec<(String, SocketAddr)>, JoinError> {
        // The packets of the previous manager must not count.
        self.nonce = self.nonce.wrapping_add(1);

        let (mut round, mut is_reached_where_seen) = (0, false);
        loop {
            let Some(probed) = self.ask(manager).await? else {
                return Ok(Vec::new());
            };

            let deadline = Instant::now() + JOIN_PROBE_WAIT;
            let mut buffer = [0; PACKET_BYTES];
            while let Ok(Ok(_)) = timeout_at(deadline, self.socket.recv_from(&mut buffer)).await {
                if buffer == packet(self.nonce, Target::Advertised) {
                    return Ok(probed.managers);
                }
                is_reached_where_seen |= buffer == packet(self.nonce, Target::Seen);
            }

            round += 1;
            if round == JOIN_PROBE_ROUNDS {
                let ip = self.joining.advertise.unwrap_or(probed.seen);
                let address = SocketAddr::new(ip, self.joining.listen.port());
                let advice = if is_reached_where_seen {
                    format!(
                        "it reaches it at {0}, so use --advertise-addr {0}",
                        probed.seen
                    )
                } else {
                    advise(address, &probed)
                };
                return Err(JoinError::Refused(format!(
                    "the manager at {manager} cannot reach this node at {address}; {advice}"
                )));
            }
        }
    }

    /// Returns `None` if the manager does not know probes.
    async fn ask(&self, manager: SocketAddr) -> Result<Option<Probed>, JoinError> {
        let request = JoinRequest {
            probe: Some(self.nonce),
            ..JoinRequest::new(self.joining, Vec::new())
        };
        let asking = async {
            let connection = connect(manager, self.joining).await?;
            let mut stream = connection.open().await?;
            let answer: io::Result<Answer<Probed>> = async {
                frame::write(&mut stream, &request).await?;
                stream.shutdown().await?;
                frame::expect(&mut stream).await
            }
            .await;
            answer.ok().transpose().map_err(JoinError::from)
        };

        let reason = match timeout(JOIN_TIMEOUT, asking).await {
            Ok(Err(JoinError::Unreachable(reason))) => format!("{manager}: {reason}"),
            Ok(answer) => return answer,
            Err(_) => no_answer(manager),
        };
        Err(JoinError::Unreachable(reason))
    }
}

/// What to do if no packet has arrived.
fn advise(address: SocketAddr, probed: &Probed) -> String {
    let (port, seen) = (address.port(), probed.seen);
    if source(probed.listen, address).is_none() {
        let family = if address.is_ipv4() { "IPv6" } else { "IPv4" };
        format!("that manager has only {family}, so use --advertise-addr with an {family} address")
    } else if seen == address.ip() {
        format!("let UDP port {port} in, in the firewalls of this machine and of its provider")
    } else {
        format!(
            "it sees this machine as {seen}, so let UDP port {port} through the firewalls and any NAT, and choose the address with --advertise-addr"
        )
    }
}

/// The side of the manager, which listens on `listen`. Errors show as packets that do not arrive.
pub(super) async fn send_packets(listen: IpAddr, seen: IpAddr, request: &JoinRequest, nonce: u64) {
    let advertised = request.advertise.unwrap_or(seen);
    for (ip, target) in [(advertised, Target::Advertised), (seen, Target::Seen)] {
        let address = SocketAddr::new(ip, request.port);
        let Some(source) = source(listen, address) else {
            continue;
        };
        let Ok(socket) = UdpSocket::bind((source, 0)).await else {
            continue;
        };
        for _ in 0..COPIES {
            let _ = socket.send_to(&packet(nonce, target), address).await;
        }
    }
}

/// The address from which a node that listens on `listen` sends to `target`, if it can. `[::]` includes IPv4.
fn source(listen: IpAddr, target: SocketAddr) -> Option<IpAddr> {
    if listen.is_ipv4() == target.is_ipv4() {
        return Some(listen);
    }
    (listen == Ipv6Addr::UNSPECIFIED).then_some(Ipv4Addr::UNSPECIFIED.into())
}

fn packet(nonce: u64, target: Target) -> [u8; PACKET_BYTES] {
    let mut packet = [0; PACKET_BYTES];
    packet[1] = target as u8;
    packet[2..].copy_from_slice(&nonce.to_le_bytes());
    packet
}
