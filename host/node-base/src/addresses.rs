//! Where a node listens, and where others reach it.
mod interfaces;

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};

pub use interfaces::InterfaceAddress;

/// The addresses of a node. They are stored in the data directory, so that a later start needs no
/// flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses {
    /// The UDP address on which the node listens for other nodes. Port 0 means any free port.
    pub listen: SocketAddr,
    /// The address at which other nodes reach this node.
    pub advertise: SocketAddr,
    /// The address on which the node listens for published ports. The unspecified address means all
    /// addresses.
    pub ingress: IpAddr,
    #[serde(default)]
    pub dns: DnsListen,
    /// A number that is added to published ports, so that several nodes can share one address.
    #[serde(default)]
    pub port_offset: u16,
}

/// Whether and where the node answers DNS queries from programs on its machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DnsListen {
    #[default]
    Off,
    /// The user gave this address. If it is not available, the node does not start.
    At(SocketAddr),
    /// The default address. If it is not available, the node starts without DNS and reports this.
    IfFree(SocketAddr),
}

/// Where the node serves `/metrics`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MetricsListen {
    /// [`MetricsListen::PORT`] on a loopback address.
    #[default]
    Loopback,
    At(SocketAddr),
    Off,
}

impl Addresses {
    /// Returns the addresses with `new` in each place that has `old`. The ports stay.
    pub fn replace_ip(mut self, old: IpAddr, new: IpAddr) -> Addresses {
        let dns = match &mut self.dns {
            DnsListen::At(address) | DnsListen::IfFree(address) => Some(address),
            DnsListen::Off => None,
        };
        for address in [&mut self.listen, &mut self.advertise]
            .into_iter()
            .chain(dns)
        {
            if address.ip() == old {
                address.set_ip(new);
            }
        }
        if self.ingress == old {
            self.ingress = new;
        }
        self
    }

    /// Returns the IP addresses that a machine can lose.
    pub fn changeable_ips(&self) -> BTreeSet<IpAddr> {
        [self.listen.ip(), self.advertise.ip(), self.ingress]
            .into_iter()
            .chain(self.dns.address().map(|address| address.ip()))
            .filter(|ip| !ip.is_loopback() && !ip.is_unspecified())
            .collect()
    }

    /// Replaces `0.0.0.0` with `[::]`, which includes IPv4, if the node advertises an IPv6 address.
    /// Versions up to 0.3 stored the first one.
    pub fn listening_in_advertised_family(mut self) -> Addresses {
        if self.advertise.is_ipv6() && self.listen.ip().is_unspecified() {
            self.listen.set_ip(Ipv6Addr::UNSPECIFIED.into());
        }
        self
    }
}

impl DnsListen {
    pub fn address(self) -> Option<SocketAddr> {
        match self {
            DnsListen::At(address) | DnsListen::IfFree(address) => Some(address),
            DnsListen::Off => None,
        }
    }
}

impl MetricsListen {
    /// Docker has its metrics there too.
    pub const PORT: u16 = 9323;

    /// Several nodes on one machine listen on different loopback addresses, or have different offsets.
    pub fn address(self, addresses: &Addresses) -> Option<SocketAddr> {
        let ip = Some(addresses.listen.ip()).filter(IpAddr::is_loopback);
        let port = MetricsListen::PORT.saturating_add(addresses.port_offset);
        match self {
            MetricsListen::Loopback => Some(SocketAddr::new(
                ip.unwrap_or(Ipv4Addr::LOCALHOST.into()),
                port,
            )),
            MetricsListen::At(address) => Some(address),
            MetricsListen::Off => None,
        }
    }

    pub fn is_default(&self) -> bool {
        *self == MetricsListen::default()
    }
}
