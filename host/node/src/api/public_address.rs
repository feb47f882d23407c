//! The addresses at which users reach the managers. On a private network or behind NAT, they differ from those
//! that the managers advertise to other nodes.
use std::net::{IpAddr, SocketAddr};

use axum::http::HeaderValue;
use minicloud_client::remote::{PUBLIC_ADDRESS_LABEL, PUBLIC_ADDRESSES_PER_NODE_MAX};
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, Node, Role};

/// The value of the header that lists those of all managers.
pub(super) fn header(state: &ClusterState) -> HeaderValue {
    let mut addresses = Vec::new();
    for node in state.nodes.values() {
        if node.role == Role::Manager {
            addresses.extend(labelled(node).unwrap_or_else(|| of_interfaces(node)));
        }
    }
    HeaderValue::from_str(&addresses.join(",")).unwrap_or(HeaderValue::from_static(""))
}

/// The address that a new user gets for this manager. `node add` writes IP addresses after names, which may be
/// known only on the machine of the administrator.
pub(super) fn for_login(state: &ClusterState, manager: NodeId) -> Option<String> {
    labelled(state.nodes.get(&manager)?)?.pop()
}

/// A label can contain any text.
fn labelled(node: &Node) -> Option<Vec<String>> {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"-_.:[]".contains(&c);
    let addresses = node.labels.get(PUBLIC_ADDRESS_LABEL)?.split(',');
    let addresses = addresses
        .map(str::trim)
        .filter(|text| (1..=260).contains(&text.len()) && text.bytes().all(is_allowed))
        .take(PUBLIC_ADDRESSES_PER_NODE_MAX);
    Some(addresses.map(str::to_owned).collect())
}

fn of_interfaces(node: &Node) -> Vec<String> {
    if node.address.ip().is_loopback() {
        return Vec::new();
    }

    let first = |is_of_family: fn(&IpAddr) -> bool| {
        let ip = node.public_addresses.iter().copied().find(is_of_family)?;
        Some(SocketAddr::new(ip, node.address.port()))
    };
    let addresses = [first(IpAddr::is_ipv4), first(IpAddr::is_ipv6)];
    let others = addresses.into_iter().flatten();
    others
        .filter(|address| *address != node.address)
        .map(|address| address.to_string())
        .collect()
}
