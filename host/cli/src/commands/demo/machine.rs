//! Checks that this machine can run the demo, and chooses the addresses of the nodes.
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};

use anyhow::{Context, bail, ensure};

use super::{HASHER_PORT, PAGE_PORT, RNG_PORT};
use crate::flags::address::NODE_PORT;

/// Memory for one node in bytes, with a reserve.
const NODE_MEMORY_BYTES: u64 = 128 << 20;
/// Ports to try for the traffic between nodes.
const NODE_PORTS: std::ops::Range<u16> = NODE_PORT..NODE_PORT + 200;
/// Difference between the published ports of two nodes, if all nodes share one address.
const OFFSET_STEP: u16 = 10;

/// The address of a node, and the offset of its published ports.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    pub listen: SocketAddr,
    pub port_offset: u16,
}

impl Place {
    pub(super) fn published(&self, port: u16) -> SocketAddr {
        SocketAddr::new(self.listen.ip(), port + self.port_offset)
    }
}

/// Chooses an address for each node: 127.0.0.1, 127.0.0.2 and so on. If the system does not have
/// all of them, the nodes share one address and have different ports.
pub(super) fn places(nodes: u8) -> anyhow::Result<Vec<Place>> {
    let loopback = |number: u8| IpAddr::from(Ipv4Addr::new(127, 0, 0, number));
    let has_all = (1..=nodes).all(|number| UdpSocket::bind((loopback(number), 0)).is_ok());

    let mut places = Vec::new();
    let mut taken = Vec::new();
    for number in 1..=nodes {
        let (ip, port_offset) = if has_all {
            (loopback(number), 0)
        } else {
            (loopback(1), OFFSET_STEP * u16::from(number - 1))
        };
        let listen = free_node_address(ip, &taken)?;
        taken.push(listen);
        places.push(Place {
            listen,
            port_offset,
        });
    }
    Ok(places)
}

fn free_node_address(ip: IpAddr, taken: &[SocketAddr]) -> anyhow::Result<SocketAddr> {
    NODE_PORTS
        .map(|port| SocketAddr::new(ip, port))
        .find(|address| !taken.contains(address) && UdpSocket::bind(address).is_ok())
        .with_context(|| {
            format!(
                "no free UDP port on {ip} between {} and {}",
                NODE_PORTS.start, NODE_PORTS.end
            )
        })
}

/// Fails if a port is in use, or if there is not enough memory.
pub(super) fn check(places: &[Place]) -> anyhow::Result<()> {
    for place in places {
        for port in [PAGE_PORT, RNG_PORT, HASHER_PORT] {
            let address = place.published(port);
            if let Err(error) = TcpListener::bind(address) {
                bail!(
                    "the demo needs port {address}, which is not available ({error}); stop the program that uses it, and try again"
                );
            }
        }
    }

    let needed = NODE_MEMORY_BYTES * places.len() as u64;
    if let Some(available) = minicloud_engine::available_memory_bytes() {
        ensure!(
            available >= needed,
            "the demo needs {} MiB of memory, but only {} MiB are available; stop other programs, or start fewer nodes with --nodes",
            needed >> 20,
            available >> 20
        );
    }
    Ok(())
}
