//! What the command line asks the operating system about addresses. Tests replace all of it.
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};

use anyhow::Context;
use minicloud_node_base::addresses::InterfaceAddress;

/// The interfaces and the resolver of a machine.
pub(crate) struct Machine {
    list: fn() -> io::Result<Vec<InterfaceAddress>>,
    can_bind: fn(IpAddr) -> bool,
    /// Resolves `HOST:PORT`.
    pub(super) resolve: fn(&str) -> io::Result<Vec<SocketAddr>>,
}

impl Machine {
    pub(crate) const REAL: Machine = Machine {
        list: InterfaceAddress::list,
        can_bind: |ip| UdpSocket::bind((ip, 0)).is_ok(),
        resolve: |host| Ok(host.to_socket_addrs()?.collect()),
    };

    pub(super) fn addresses(&self) -> anyhow::Result<Vec<InterfaceAddress>> {
        (self.list)().context("cannot list the addresses of this machine")
    }

    pub(super) fn addresses_text(&self) -> anyhow::Result<String> {
        let addresses = self.addresses()?;
        let texts: Vec<String> = addresses.iter().map(|own| own.ip().to_string()).collect();
        Ok(texts.join(", "))
    }

    /// Whether this machine can listen on the address. On Linux, this includes all of 127.0.0.0/8.
    pub(super) fn has(&self, ip: IpAddr) -> anyhow::Result<bool> {
        Ok(self.addresses()?.iter().any(|own| own.ip() == ip) || (self.can_bind)(ip))
    }
}

#[cfg(test)]
pub(super) mod fake {
    use super::*;

    pub(crate) const OFFLINE: Machine = machine(|| interfaces(&[]));
    pub(crate) const DUAL_STACK: Machine =
        machine(|| interfaces(&[("eth0", "fd00::1/64"), ("eth0", "10.0.0.1/24")]));
    pub(crate) const TWO_NETWORKS: Machine =
        machine(|| interfaces(&[("eth0", "10.0.0.1/24"), ("eth1", "10.1.0.1/24")]));

    /// It has a temporary address too, and has given itself an IPv4 address for lack of DHCP.
    pub(crate) const IPV6_ONLY: Machine = machine(|| {
        let mut addresses = interfaces(&[
            ("eth0", "fd00::abcd/64"),
            ("eth0", "169.254.3.4/16"),
            ("eth0", "fd00::1/64"),
        ])?;
        addresses[0].is_short_lived = true;
        Ok(addresses)
    });

    const fn machine(list: fn() -> io::Result<Vec<InterfaceAddress>>) -> Machine {
        Machine {
            list,
            can_bind: |ip| ip.is_loopback(),
            resolve,
        }
    }

    fn interfaces(list: &[(&str, &str)]) -> io::Result<Vec<InterfaceAddress>> {
        let loopback = [("lo", "127.0.0.1/8"), ("lo", "::1/128")];
        let mut addresses = Vec::new();
        for (name, network) in list.iter().chain(&loopback) {
            let network = network.parse().map_err(io::Error::other)?;
            addresses.push(InterfaceAddress::new(name, network));
        }
        Ok(addresses)
    }

    /// Knows only the host `manager`.
    fn resolve(host: &str) -> io::Result<Vec<SocketAddr>> {
        let port = host
            .strip_prefix("manager:")
            .ok_or(io::ErrorKind::NotFound)?;
        let read = |ip| format!("{ip}:{port}").parse().map_err(io::Error::other);
        ["[fd00::7]", "10.0.0.7"].into_iter().map(read).collect()
    }
}
