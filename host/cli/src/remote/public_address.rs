//! The address at which users reach a server, for `init --ssh` and `node add`. On a private network or behind NAT, it
//! differs from the one that the node advertises. The cluster keeps it in a label, and contexts learn it from there.
use std::net::{SocketAddr, ToSocketAddrs};

use minicloud_client::remote::PUBLIC_ADDRESSES_PER_NODE_MAX;

use super::login::with_default_port;

/// The value of `--public-addr`.
#[derive(Clone, Debug)]
pub(crate) enum PublicAddress {
    /// Users do not reach the node.
    None,
    At(String),
}

impl PublicAddress {
    /// For clap.
    pub(crate) fn parse(text: &str) -> Result<PublicAddress, String> {
        if text == "none" {
            return Ok(PublicAddress::None);
        }
        with_default_port(text, 1).map_err(|error| error.to_string())?;
        Ok(PublicAddress::At(text.to_owned()))
    }
}

/// Returns the addresses of a node besides `advertised`: that of the flag, or else those of the host to which `ssh`
/// connects. Its name may be known only on this machine, so its IP addresses follow.
pub(crate) fn candidates(
    flag: Option<&PublicAddress>,
    ssh_host: Option<String>,
    advertised: SocketAddr,
) -> Vec<String> {
    let complete = |host: &str| Some(with_default_port(host, advertised.port()).ok()?.1);
    let named = match flag {
        Some(PublicAddress::None) => return Vec::new(),
        Some(PublicAddress::At(text)) => return Vec::from_iter(complete(text)),
        None => ssh_host.as_deref().and_then(complete),
    };
    let Some(named) = named else {
        return Vec::new();
    };

    let mut resolved = Vec::from_iter(named.to_socket_addrs().into_iter().flatten());
    // That is a tunnel, or a virtual machine.
    if resolved.iter().any(|address| address.ip().is_loopback()) {
        return Vec::new();
    }
    // The last address is the one that new users get, and most of them have IPv4.
    resolved.sort_by_key(SocketAddr::is_ipv4);
    resolved.dedup_by_key(|address| address.is_ipv4());
    if resolved == [advertised] {
        return Vec::new();
    }

    let mut addresses = vec![named];
    addresses.extend(resolved.iter().map(ToString::to_string));
    addresses.dedup();
    addresses.truncate(PUBLIC_ADDRESSES_PER_NODE_MAX);
    addresses
}
