//! Versions up to 0.3 did not store the addresses that the machine had.
use std::net::IpAddr;

use crate::addresses::follow::{UNKNOWN_INTERFACE, find, is_public};
use crate::addresses::{Addresses, InterfaceAddress};

/// Returns what the node has presumably seen.
pub(crate) fn presumably_seen(
    addresses: Addresses,
    now: &[InterfaceAddress],
) -> Vec<InterfaceAddress> {
    let is_behind_nat = |ip: IpAddr| {
        let has_public_address = now.iter().any(|own| is_public(own.ip()));
        ip != addresses.listen.ip() && is_public(ip) && !has_public_address
    };
    // A separate address for published ports is often a floating one, which comes and goes.
    let may_float = |ip: IpAddr| {
        ip == addresses.ingress && ip != addresses.listen.ip() && ip != addresses.advertise.ip()
    };

    let mut seen = Vec::new();
    for ip in addresses.changeable_ips() {
        match find(now, ip) {
            Some(own) => seen.push(own.clone()),
            None if is_behind_nat(ip) || may_float(ip) => {}
            None => seen.push(InterfaceAddress::new(UNKNOWN_INTERFACE, ip.into())),
        }
    }
    seen
}
