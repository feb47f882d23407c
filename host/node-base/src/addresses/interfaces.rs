//! Lists the addresses of this machine. The command line chooses among them when it creates a node,
//! and `follow` when one of them disappears.
use std::io;
use std::net::{IpAddr, Ipv6Addr};

use if_addrs::IfAddr;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

/// Linux lists the IPv6 addresses here, with their flags.
const IPV6_TABLE: &str = "/proc/net/if_inet6";
/// `IFA_F_TEMPORARY`, `IFA_F_DADFAILED` and `IFA_F_DEPRECATED` of `linux/if_addr.h`.
const SHORT_LIVED_FLAGS: u32 = 0x01 | 0x08 | 0x20;

/// An address of a network interface.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InterfaceAddress {
    pub interface: String,
    /// The address, with the length of the prefix of its subnet.
    pub network: IpNet,
    /// Whether the address ends soon, like the temporary IPv6 addresses of RFC 8981.
    #[serde(skip)]
    pub is_short_lived: bool,
}

impl InterfaceAddress {
    pub fn new(interface: &str, network: IpNet) -> InterfaceAddress {
        InterfaceAddress {
            interface: interface.to_owned(),
            network,
            is_short_lived: false,
        }
    }

    /// Returns the addresses of all interfaces of this machine, except link-local IPv6 addresses.
    pub fn list() -> io::Result<Vec<InterfaceAddress>> {
        let interfaces = if_addrs::get_if_addrs()?;
        // Without the file, no address counts as short-lived.
        let short_lived = short_lived(&std::fs::read_to_string(IPV6_TABLE).unwrap_or_default());

        let mut addresses = Vec::new();
        for interface in interfaces {
            let prefix = match &interface.addr {
                IfAddr::V4(address) => address.prefixlen,
                IfAddr::V6(address) => address.prefixlen,
            };
            let ip = interface.ip();
            addresses.push(InterfaceAddress {
                network: IpNet::new(ip, prefix).map_err(io::Error::other)?,
                interface: interface.name,
                is_short_lived: short_lived.contains(&ip),
            });
        }
        Ok(addresses)
    }

    pub fn ip(&self) -> IpAddr {
        self.network.addr()
    }

    /// Whether other machines can rely on this address. A machine gives itself a link-local address
    /// while it waits for DHCP.
    pub fn suits_a_node(&self) -> bool {
        let is_link_local = match self.ip() {
            IpAddr::V4(ip) => ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_unicast_link_local(),
        };
        !self.ip().is_loopback() && !is_link_local && !self.is_short_lived
    }
}

/// Reads [`IPV6_TABLE`]. Its columns are the address, the interface's index, the length of the
/// prefix, the scope and the flags, all hexadecimal.
fn short_lived(table: &str) -> Vec<IpAddr> {
    let read = |line: &str| {
        let mut columns = line.split_whitespace();
        let bits = u128::from_str_radix(columns.next()?, 16).ok()?;
        let flags = u32::from_str_radix(columns.nth(3)?, 16).ok()?;
        (flags & SHORT_LIVED_FLAGS != 0).then_some(IpAddr::V6(Ipv6Addr::from_bits(bits)))
    };
    table.lines().filter_map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn temporary_and_deprecated_addresses_are_short_lived() {
        let table = "\
fd000000000000000000000000000001 02 40 00 80     eth0
fd000000000000000000000000000002 02 40 00 01     eth0
fd000000000000000000000000000003 02 40 00 a0     eth0
garbage
";
        let expected: [IpAddr; 2] = ["fd00::2", "fd00::3"].map(|ip| ip.parse().unwrap());
        assert_eq!(short_lived(table), expected);
    }
}
