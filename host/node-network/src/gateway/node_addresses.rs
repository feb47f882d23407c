//! The public addresses of all nodes. Tasks must not reach them, because programs on a machine trust its
//! own traffic and that of its cluster more than that of strangers.
use std::collections::{BTreeSet, HashSet};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use minicloud_core::egress::Scope;
use minicloud_core::view::NodeView;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::limits::OWN_ADDRESSES_AGE_MAX;

pub(super) struct NodeAddresses {
    view: watch::Receiver<Arc<NodeView>>,
    known: Mutex<Option<(Instant, HashSet<IpAddr>)>>,
}

impl NodeAddresses {
    pub(super) fn new(view: watch::Receiver<Arc<NodeView>>) -> NodeAddresses {
        NodeAddresses {
            view,
            known: Mutex::default(),
        }
    }

    /// While the machine cannot list its interfaces, every address counts as its own.
    pub(super) fn contains(&self, ip: IpAddr) -> bool {
        if let Some((read_at, addresses)) = &*self.known.lock()
            && read_at.elapsed() < OWN_ADDRESSES_AGE_MAX
        {
            return addresses.contains(&ip);
        }

        // The lock is not held here, because the caller can be a thread with a low priority.
        let read_at = Instant::now();
        let Ok(addresses) = self.read() else {
            return true;
        };
        let contains = addresses.contains(&ip);
        *self.known.lock() = Some((read_at, addresses));
        contains
    }

    fn read(&self) -> io::Result<HashSet<IpAddr>> {
        let mut addresses = HashSet::from_iter(own_public_addresses()?);
        let view = self.view.borrow().clone();
        for node in view.nodes.values() {
            addresses.insert(node.address.ip().to_canonical());
            addresses.extend(&node.public_addresses);
        }
        Ok(addresses)
    }
}

/// Returns the public addresses of this machine's interfaces.
pub fn own_public_addresses() -> io::Result<BTreeSet<IpAddr>> {
    let interfaces = if_addrs::get_if_addrs()?;
    let addresses = interfaces.iter().map(if_addrs::Interface::ip);
    Ok(addresses
        .filter(|ip| Scope::of(*ip) == Scope::Public)
        .collect())
}
