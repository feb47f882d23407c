//! The peer of a connected UDP socket: the address that the socket has towards it, and its refusals.
//!
//! A datagram to a closed port is refused. As on Linux, only a socket that is connected to this port
//! notices: its next call to send or receive fails.
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use bytes::Bytes;
use minicloud_core::id::NodeId;

use super::{Receiver, UdpSocketHandle};
use crate::switch::Switch;
use crate::uplink::{DatagramHeader, Passage};

impl UdpSocketHandle {
    /// Connects or disconnects the socket. A refusal of the previous peer is forgotten.
    pub(crate) fn set_peer(&self, peer: Option<SocketAddr>) {
        let receiver = &self.receiver;
        *receiver.peer.lock() = peer.map(|peer| receiver.family.convert(peer));
        receiver.queue.take_refusal();
    }

    pub(crate) fn has_refusal(&self) -> bool {
        self.receiver.queue.has_refusal()
    }

    /// The address from which the socket sends to `peer`. It is never unspecified.
    pub(crate) fn local_address_towards(&self, peer: SocketAddr) -> SocketAddr {
        let bound = self.local_address();
        if !bound.ip().is_unspecified() {
            return bound;
        }

        let ip = self.own_ip_towards(peer.ip().to_canonical());
        self.receiver
            .family
            .convert(SocketAddr::new(ip, bound.port()))
    }

    fn own_ip_towards(&self, peer: IpAddr) -> IpAddr {
        let task = self.reservation.task();
        let addresses = &task.addresses;
        let route = match peer {
            IpAddr::V4(ip) if ip.is_loopback() => return Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(ip) if ip.is_loopback() => return peer,
            IpAddr::V4(ip) => self.switch.route(&self.switch.routes(), addresses, ip),
            IpAddr::V6(_) => None,
        };

        let own = route.and_then(|route| addresses.get(&route.network()).copied());
        own.unwrap_or_else(|| task.address_towards_outside()).into()
    }
}

impl Receiver {
    /// Reports that the port of `peer` is closed, if the socket is connected to it.
    pub(crate) fn refuse(&self, peer: SocketAddr) {
        let connected = *self.peer.lock();
        if connected == Some(self.reported_address(peer)) {
            self.queue.refuse();
        }
    }

    /// Whether to queue the datagrams of `source`. Other senders must not fill the queue of a
    /// connected socket.
    pub(super) fn admits(&self, source: SocketAddr) -> bool {
        let connected = *self.peer.lock();
        connected.is_none_or(|peer| peer == self.reported_address(source))
    }

    /// The address under which the guest sees a sender.
    pub(super) fn reported_address(&self, source: SocketAddr) -> SocketAddr {
        let virtual_address = self.sticky.lock().by_backend.get(&source).copied();
        self.family.convert(virtual_address.unwrap_or(source))
    }
}

impl Switch {
    /// Answers a datagram that a task of `node` sent to a closed port.
    pub(super) fn send_refusal(&self, node: NodeId, refused: DatagramHeader) {
        let header = DatagramHeader {
            source: refused.destination,
            destination: refused.source,
            passage: Passage::Refusal,
            ..refused
        };
        self.send_datagram(node, header, Bytes::new());
    }

    /// Passes a refusal to its socket. A refusal is never answered, even if the socket is gone.
    pub(super) fn deliver_refusal(&self, header: DatagramHeader) {
        if let IpAddr::V4(ip) = header.destination.ip()
            && let Some(id) = self.local_task_at(header.network, ip)
            && let Some(task) = self.local_task(id)
            && let Some(receiver) = task.ports.receiver(header.destination)
        {
            receiver.refuse(header.source);
        }
    }
}
