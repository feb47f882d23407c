//! Finds the address of a registry. A loopback address with a published port of this cluster is a
//! registry that runs in the cluster. This node reaches it through its own ingress. Thus the same
//! name works on every node.
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};
use minicloud_core::view::NodeView;

/// Returns whether the name of the registry is a loopback address.
pub fn is_loopback(registry: &str) -> bool {
    host_and_port(registry).is_some_and(|(loopback, _)| loopback)
}

/// Returns the address at which this node reaches `registry` through its own ingress, if the
/// registry runs in the cluster. `ingress` and `port_offset` are the settings of the ingress.
pub fn inside(
    registry: &str,
    view: &NodeView,
    ingress: IpAddr,
    port_offset: u16,
) -> Option<SocketAddr> {
    let published = published(registry, view)?;
    let address = match published.address.unwrap_or(ingress) {
        address if address.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        address => address,
    };
    Some(SocketAddr::new(
        address,
        published.published.checked_add(port_offset)?,
    ))
}

/// Returns the port of `registry`, if it runs in the cluster.
pub fn published<'a>(registry: &str, view: &'a NodeView) -> Option<&'a PublishedPort> {
    let (true, port) = host_and_port(registry)? else {
        return None;
    };

    let services = view.routes.services.values();
    services.flat_map(|service| &service.ports).find(|own| {
        own.published == port && own.protocol == Protocol::Tcp && own.mode == PublishMode::Ingress
    })
}

/// Returns whether the host is a loopback address, and the port.
fn host_and_port(registry: &str) -> Option<(bool, u16)> {
    const PORT_DEFAULT: u16 = 80;
    let authority: http::uri::Authority = registry.parse().ok()?;
    let host = authority
        .host()
        .trim_start_matches('[')
        .trim_end_matches(']');
    let loopback = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    Some((loopback, authority.port_u16().unwrap_or(PORT_DEFAULT)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_addresses_use_plain_http() {
        for registry in [
            "127.0.0.1:5000",
            "localhost:5000",
            "localhost",
            "[::1]:5000",
            "127.1.2.3",
        ] {
            assert!(is_loopback(registry), "{registry}");
        }
        for registry in [
            "10.0.0.1:5000",
            "registry.local:5000",
            "localhost.example.com",
            "ghcr.io",
        ] {
            assert!(!is_loopback(registry), "{registry}");
        }
    }
}
