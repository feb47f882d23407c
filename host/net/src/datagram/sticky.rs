//! Remembers which backend a UDP socket uses for each virtual IP. The socket chooses the backends.
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;

use minicloud_core::id::TaskId;

use crate::limits;
use crate::open_count::OpenCount;

/// The backends that a socket uses for virtual IPs.
#[derive(Debug, Default)]
pub(super) struct StickyBackends {
    pub(super) by_virtual: HashMap<SocketAddr, StickyBackend>,
    /// The virtual addresses, by the address of the backend.
    pub(super) by_backend: HashMap<SocketAddr, SocketAddr>,
    /// The virtual addresses, the oldest first.
    order: VecDeque<SocketAddr>,
}

#[derive(Debug)]
pub(super) struct StickyBackend {
    pub(super) task: TaskId,
    pub(super) _count: OpenCount,
}

impl StickyBackends {
    pub(super) fn insert(
        &mut self,
        virtual_address: SocketAddr,
        address: SocketAddr,
        backend: StickyBackend,
    ) {
        self.remove(virtual_address);
        if self.order.len() >= limits::STICKY_BACKENDS_MAX
            && let Some(oldest) = self.order.front().copied()
        {
            self.remove(oldest);
        }

        self.by_virtual.insert(virtual_address, backend);
        self.by_backend.insert(address, virtual_address);
        self.order.push_back(virtual_address);
    }

    fn remove(&mut self, virtual_address: SocketAddr) {
        if self.by_virtual.remove(&virtual_address).is_some() {
            self.by_backend.retain(|_, known| *known != virtual_address);
            self.order.retain(|known| *known != virtual_address);
        }
    }
}
