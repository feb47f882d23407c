//! Decides which address of the machine replaces one that has disappeared, after a new DHCP lease or
//! because the data directory has moved. `node::address_keeper` applies the decision.
//!
//! The node compares the addresses of its machine with those that it saw when it last looked:
//!
//! - An address of the node that the machine never had belongs to a router with NAT. It stays.
//! - An address that existed beside the lost one has another purpose, and never replaces it. A node
//!   on a VPN therefore does not move to the public interface while the VPN is down.
//! - Of the new addresses, the node takes one in the same subnet, or else one on the same interface.
//!   A starting node may be on another machine, so it also takes the only address on an interface
//!   that it has not seen before.
use std::net::IpAddr;

use minicloud_core::egress::Scope;

use super::{Addresses, InterfaceAddress};

/// The interface of an address that the node has lost without knowing its interface.
pub(crate) const UNKNOWN_INTERFACE: &str = "";

/// When a node looks at the addresses of its machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    Starting,
    Running,
}

/// The addresses that a node should use.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Followed {
    pub addresses: Addresses,
    /// The addresses of the node that the machine has lost without a replacement.
    pub lost: Vec<IpAddr>,
    /// What to compare the machine with next time. It includes the lost addresses.
    pub seen: Vec<InterfaceAddress>,
}

/// `seen` is from an earlier result, and `now` contains the addresses that the machine has.
pub(crate) fn follow(
    addresses: Addresses,
    seen: &[InterfaceAddress],
    now: &[InterfaceAddress],
    moment: Moment,
) -> Followed {
    let mut followed = Followed {
        addresses,
        lost: Vec::new(),
        seen: now.to_vec(),
    };

    for ip in addresses.changeable_ips() {
        let Some(old) = find(seen, ip).filter(|_| find(now, ip).is_none()) else {
            continue;
        };

        // An address of an unknown interface may belong to a router, unless the node listens on it.
        let was_own = old.interface != UNKNOWN_INTERFACE || ip == addresses.listen.ip();
        let candidates = candidates(old, seen, now);
        let replacement = nearby(old, &candidates).or_else(|| {
            (moment == Moment::Starting && was_own)
                .then(|| on_a_new_interface(old, seen, &candidates))
                .flatten()
        });

        match replacement {
            Some(new) => followed.addresses = followed.addresses.replace_ip(ip, new),
            None => {
                followed.lost.push(ip);
                followed.seen.push(old.clone());
            }
        }
    }
    followed
}

pub(crate) fn find(addresses: &[InterfaceAddress], ip: IpAddr) -> Option<&InterfaceAddress> {
    addresses.iter().find(|address| address.ip() == ip)
}

/// Returns the new addresses of the machine in the family of `old`.
fn candidates<'a>(
    old: &InterfaceAddress,
    seen: &[InterfaceAddress],
    now: &'a [InterfaceAddress],
) -> Vec<&'a InterfaceAddress> {
    now.iter()
        .filter(|new| new.suits_a_node() && new.ip().is_ipv4() == old.ip().is_ipv4())
        .filter(|new| find(seen, new.ip()).is_none())
        .collect()
}

fn nearby(old: &InterfaceAddress, candidates: &[&InterfaceAddress]) -> Option<IpAddr> {
    let differences = |new: &InterfaceAddress| {
        let is_in_another_subnet = !new.network.contains(&old.ip());
        (is_in_another_subnet, new.interface != old.interface)
    };
    let nearest = candidates.iter().min_by_key(|new| differences(new))?;
    (differences(nearest) != (true, true)).then(|| nearest.ip())
}

fn on_a_new_interface(
    old: &InterfaceAddress,
    seen: &[InterfaceAddress],
    candidates: &[&InterfaceAddress],
) -> Option<IpAddr> {
    let mut unseen = candidates
        .iter()
        .filter(|new| seen.iter().all(|known| known.interface != new.interface));
    let (Some(only), None) = (unseen.next(), unseen.next()) else {
        return None;
    };

    // A guess must not open private ports to the internet.
    (is_public(old.ip()) || !is_public(only.ip())).then(|| only.ip())
}

pub(crate) fn is_public(ip: IpAddr) -> bool {
    Scope::of(ip) == Scope::Public
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::Moment::{Running, Starting};
    use super::*;
    use crate::addresses::DnsListen;
    use crate::migrate::addresses::presumably_seen;

    /// Reads a list such as `eth0=10.0.0.1/24 eth1=fd00::1/64`.
    fn machine(text: &str) -> Vec<InterfaceAddress> {
        let read = |word: &str| {
            let (interface, network) = word.split_once('=').unwrap();
            InterfaceAddress::new(interface, network.parse().unwrap())
        };
        text.split_whitespace().map(read).collect()
    }

    fn node(listen: &str, advertise: &str) -> Addresses {
        let listen = listen.parse().unwrap();
        Addresses {
            listen: SocketAddr::new(listen, 2377),
            advertise: SocketAddr::new(advertise.parse().unwrap(), 7777),
            ingress: listen,
            dns: DnsListen::At(SocketAddr::new(listen, 53)),
            port_offset: 0,
        }
    }

    /// Returns where a node at 10.0.0.1 is afterwards.
    fn outcome(seen: &str, now: &str, moment: Moment) -> String {
        let old = node("0.0.0.0", "10.0.0.1");
        describe(&follow(old, &machine(seen), &machine(now), moment))
    }

    fn describe(followed: &Followed) -> String {
        if followed.lost.is_empty() {
            followed.addresses.advertise.ip().to_string()
        } else {
            "lost".to_owned()
        }
    }

    #[test]
    fn a_new_address_in_the_subnet_or_on_the_interface_replaces_the_old_one() {
        for (now, expected) in [
            ("eth0=10.0.0.9/24 eth0=10.0.0.1/24", "10.0.0.1"),
            ("eth0=10.0.0.9/24", "10.0.0.9"),
            ("eth0=10.5.0.9/24", "10.5.0.9"),
            ("eth0=10.5.0.9/24 wlan0=10.0.0.9/24", "10.0.0.9"),
            ("eth1=10.0.0.8/24 eth0=10.0.0.9/24", "10.0.0.9"),
            ("eth0=169.254.3.4/16 eth0=fd00::1/64 lo=127.0.0.1/8", "lost"),
            ("", "lost"),
        ] {
            for moment in [Starting, Running] {
                assert_eq!(outcome("eth0=10.0.0.1/24", now, moment), expected, "{now}");
            }
        }
    }

    #[test]
    fn an_address_or_interface_with_another_purpose_is_no_replacement() {
        let vpn = "wg0=10.0.0.1/24 eth0=192.168.0.5/24";
        assert_eq!(outcome(vpn, "eth0=192.168.0.5/24", Starting), "lost");
        assert_eq!(outcome(vpn, "eth0=192.168.0.6/24", Starting), "lost");

        let floating = "eth0=10.0.0.1/24 eth0=10.0.0.2/24";
        assert_eq!(outcome(floating, "eth0=10.0.0.2/24", Running), "lost");
    }

    #[test]
    fn a_moved_node_takes_the_only_address_of_an_unknown_interface() {
        let seen = "eth0=10.0.0.1/24 docker0=172.17.0.1/16";
        let other = "ens3=10.5.0.9/24 docker0=172.17.0.1/16";
        assert_eq!(outcome(seen, other, Starting), "10.5.0.9");
        assert_eq!(outcome(seen, other, Running), "lost");

        let several = "ens3=10.5.0.9/24 ens4=10.6.0.9/24";
        assert_eq!(outcome(seen, several, Starting), "lost");
        assert_eq!(outcome(seen, "ens3=192.0.2.7/24", Starting), "lost");
    }

    #[test]
    fn a_lost_address_is_replaced_when_dhcp_answers() {
        let old = node("10.0.0.1", "10.0.0.1");
        let waiting = follow(old, &machine("eth0=10.0.0.1/24"), &[], Starting);
        assert_eq!(waiting.addresses, old);

        let now = machine("eth0=10.5.0.9/24");
        let answered = follow(old, &waiting.seen, &now, Running);
        assert_eq!(answered.addresses, node("10.5.0.9", "10.5.0.9"));
        assert_eq!(answered.seen, now);
    }

    #[test]
    fn the_address_of_a_router_stays_while_the_node_listens_on_a_new_one() {
        let (seen, now) = (machine("eth0=fd00::1/64"), machine("eth0=fd00::9/64"));
        let followed = follow(node("fd00::1", "fd00::77"), &seen, &now, Running);
        assert_eq!(followed.addresses, node("fd00::9", "fd00::77"));
        assert!(followed.lost.is_empty());
    }

    #[test]
    fn a_node_of_an_older_version_follows_where_that_is_certain() {
        for (listen, advertise, now, expected) in [
            ("0.0.0.0", "10.0.0.1", "eth0=10.0.0.1/24", "10.0.0.1"),
            ("0.0.0.0", "10.0.0.1", "eth0=10.0.0.9/24", "10.0.0.9"),
            ("10.0.0.1", "10.0.0.1", "eth0=10.5.0.9/24", "10.5.0.9"),
            ("0.0.0.0", "192.0.2.7", "eth0=10.5.0.9/24", "192.0.2.7"),
            ("0.0.0.0", "10.0.0.1", "eth0=172.17.0.2/16", "lost"),
            ("127.0.0.2", "127.0.0.2", "eth0=10.5.0.9/24", "127.0.0.2"),
        ] {
            let (old, now) = (node(listen, advertise), machine(now));
            let followed = follow(old, &presumably_seen(old, &now), &now, Starting);
            assert_eq!(describe(&followed), expected, "{old:?}");
        }
    }
}
