//! Which addresses count as one client, wherever clients share a limit.
use std::net::{IpAddr, Ipv6Addr};

/// With IPv6, one machine can use all addresses of a /64 network, so they count as one client.
pub fn client_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}
