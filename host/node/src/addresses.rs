//! The addresses of a running node.
pub(crate) mod follow;

use std::net::SocketAddr;

pub use minicloud_node_base::addresses::{Addresses, DnsListen, InterfaceAddress, MetricsListen};

/// The addresses of a running node, which change with those of its machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CurrentAddresses {
    pub addresses: Addresses,
    /// The advertised address before the last change, if this process has made one.
    pub former: Option<SocketAddr>,
    /// A line for the user about each address that does not work.
    pub problems: Vec<String>,
}

impl CurrentAddresses {
    pub(crate) fn new(addresses: Addresses) -> CurrentAddresses {
        CurrentAddresses {
            addresses,
            former: None,
            problems: Vec::new(),
        }
    }
}
