//! Divides the sockets for outgoing traffic among the services.
//!
//! A service gets another socket only while it has fewer than are free. One service therefore takes at
//! most half of them, however many tasks it has.
use std::collections::HashMap;
use std::sync::Arc;

use minicloud_core::id::ServiceId;
use minicloud_net::NetError;
use parking_lot::Mutex;

pub(super) struct SocketBudget(Mutex<Counts>);

struct Counts {
    free: usize,
    by_service: HashMap<Option<ServiceId>, usize>,
}

/// The right to one socket.
pub(super) struct Slot {
    budget: Arc<SocketBudget>,
    service: Option<ServiceId>,
}

impl SocketBudget {
    pub(super) fn new(sockets_max: usize) -> Arc<SocketBudget> {
        Arc::new(SocketBudget(Mutex::new(Counts {
            free: sockets_max,
            by_service: HashMap::new(),
        })))
    }

    pub(super) fn take(self: &Arc<Self>, service: Option<ServiceId>) -> Result<Slot, NetError> {
        let mut counts = self.0.lock();
        let taken = counts.by_service.get(&service).copied().unwrap_or(0);
        if taken >= counts.free {
            return Err(NetError::TooManySockets);
        }

        counts.free -= 1;
        counts.by_service.insert(service, taken + 1);
        Ok(Slot {
            budget: self.clone(),
            service,
        })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut counts = self.budget.0.lock();
        counts.free += 1;
        if let Some(taken @ 2..) = counts.by_service.remove(&self.service) {
            counts.by_service.insert(self.service, taken - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_greedy_service_leaves_sockets_for_others() {
        let budget = SocketBudget::new(64);
        let take_all = |service| -> Vec<Slot> {
            std::iter::from_fn(|| budget.take(Some(ServiceId(service))).ok()).collect()
        };

        let (first, second) = (take_all(1), take_all(2));
        assert_eq!((first.len(), second.len()), (32, 16));

        drop((first, second));
        assert_eq!(take_all(2).len(), 32);
    }
}
