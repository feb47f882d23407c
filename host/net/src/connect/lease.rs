//! Balances the requests of HTTP routes. Their connections are reused, so the requests count as load instead.
use std::collections::HashSet;

use minicloud_core::id::{ServiceId, TaskId};

use crate::open_count::OpenCount;
use crate::route_table::RouteTable;

/// Counts as load of a backend until it is dropped.
pub struct Lease {
    pub task: TaskId,
    pub(super) count: OpenCount,
}

impl RouteTable {
    /// Chooses the least loaded task for a request from outside. Returns `None` if the service has none.
    pub fn lease(&self, service: ServiceId) -> Option<Lease> {
        let group = self.group(self.ingress()?, service)?;
        let (index, count) = group.choose(&HashSet::new())?;
        let task = group.candidates[index].task;
        Some(Lease { task, count })
    }

    /// Whether this task still gets requests from outside.
    pub fn can_lease(&self, service: ServiceId, task: TaskId) -> bool {
        let group = self.ingress().and_then(|id| self.group(id, service));
        group.is_some_and(|group| group.candidate(task).is_some())
    }
}
