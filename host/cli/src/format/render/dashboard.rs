//! The address of the dashboard.
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use minicloud_client::types::Info;

/// Returns where a browser on the machine of the node finds the dashboard, if the node serves it there.
pub(crate) fn local_origin(info: &Info) -> Option<String> {
    let mut address = info.metrics_address?;
    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    address
        .ip()
        .is_loopback()
        .then(|| format!("http://{address}"))
}

/// A browser does not send the fragment, so no log of a proxy gets the code.
pub(crate) fn login_link(origin: &str, code: &str) -> String {
    format!("{origin}/#login={code}")
}
