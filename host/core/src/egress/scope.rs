//! Which addresses are public, according to the registries of special-purpose addresses (RFC 6890).
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The kind of an address. Its text completes the sentence "The address is …".
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub enum Scope {
    /// A globally routable unicast address, or one for documentation.
    #[strum(to_string = "public")]
    Public,
    #[strum(to_string = "a loopback address")]
    Loopback,
    #[strum(to_string = "link-local")]
    LinkLocal,
    #[strum(to_string = "private")]
    Private,
    #[strum(to_string = "reserved")]
    Reserved,
    /// An address that would be public, but belongs to a node. [`Scope::of`] does not know them.
    #[strum(to_string = "that of a node")]
    Node,
}

impl Scope {
    pub fn of(ip: IpAddr) -> Scope {
        match translated(ip) {
            IpAddr::V4(ip) => of_v4(ip),
            IpAddr::V6(ip) => of_v6(ip),
        }
    }
}

/// Returns the IPv4 address that an IPv6 address leads to, in the kernel or through NAT64 (RFC 6052).
/// Other addresses stay as they are.
pub fn translated(ip: IpAddr) -> IpAddr {
    match ip {
        IpAddr::V6(ip) if matches!(ip.segments(), [0x64, 0xff9b, 0, 0, 0, 0, _, _]) => {
            Ipv4Addr::from_bits(ip.to_bits() as u32).into()
        }
        ip => ip.to_canonical(),
    }
}

fn of_v4(ip: Ipv4Addr) -> Scope {
    match ip.octets() {
        [127, ..] => Scope::Loopback,
        [169, 254, ..] => Scope::LinkLocal,
        [10, ..] | [172, 16..=31, ..] | [192, 168, ..] | [100, 64..=127, ..] => Scope::Private,
        [0 | 224.., ..] | [192, 0, 0, _] | [192, 88, 99, _] | [198, 18 | 19, ..] => Scope::Reserved,
        // The metadata of a machine in Azure.
        [168, 63, 129, 16] => Scope::Reserved,
        _ => Scope::Public,
    }
}

fn of_v6(ip: Ipv6Addr) -> Scope {
    match ip.segments() {
        [0, 0, 0, 0, 0, 0, 0, 1] => Scope::Loopback,
        [0xfe80..=0xfebf, ..] => Scope::LinkLocal,
        [0xfc00..=0xfdff, ..] => Scope::Private,
        // These include Teredo and 6to4, which are tunnels to any IPv4 address.
        [0x2001, 0..=0x1ff, ..] | [0x2002, ..] => Scope::Reserved,
        [0x2000..=0x3fff, ..] => Scope::Public,
        _ => Scope::Reserved,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_public(text: &str) -> bool {
        Scope::of(text.parse().unwrap()) == Scope::Public
    }

    #[test]
    fn routable_addresses_and_those_for_documentation_are_public() {
        let addresses = "1.1.1.1 172.32.0.1 100.128.0.1 192.0.2.1 198.51.100.1 203.0.113.1 \
            2606:4700::1111 2001:db8::1 3fff::1 ::ffff:1.1.1.1 64:ff9b::1.1.1.1";
        for address in addresses.split(' ') {
            assert!(is_public(address), "{address}");
        }
    }

    #[test]
    fn other_addresses_are_not_public_in_any_form() {
        let addresses = "0.0.0.0 0.1.2.3 127.9.9.9 169.254.169.254 10.0.0.1 172.31.0.1 192.168.0.1 \
            100.100.100.200 192.0.0.192 198.19.0.1 168.63.129.16 224.0.0.1 255.255.255.255";
        for address in addresses.split(' ') {
            for prefix in ["", "::ffff:", "::", "::ffff:0:", "64:ff9b::", "64:ff9b:1::"] {
                assert!(
                    !is_public(&format!("{prefix}{address}")),
                    "{prefix}{address}"
                );
            }
        }

        for address in
            ":: ::1 fe80::1 fec0::1 fd00:ec2::254 ff02::1 2002:7f00:1:: 2001::1".split(' ')
        {
            assert!(!is_public(address), "{address}");
        }
    }
}
