//! Balances the requests of HTTP routes. Their connections are reused, so the requests count as load instead.
use std::collections::HashSet;

use minicloud_core::id::{NodeId, ServiceId, TaskId};
use tokio::time::Instant;

use crate::limits::CONNECT_READY_WAIT;
use crate::open_count::OpenCount;
use crate::route_table::{Candidate, RouteTable};

/// Counts as load of a backend until it is dropped.
pub struct Lease {
    pub task: TaskId,
    pub node: NodeId,
    pub(super) count: OpenCount,
}

impl RouteTable {
    /// Chooses the least loaded task for a request from outside. Returns `None` if the service has none.
    pub fn lease(&self, service: ServiceId) -> Option<Lease> {
        self.lease_except(service, &[])
    }

    /// Like [`Self::lease`], among the tasks that do not run on these nodes.
    pub fn lease_except(&self, service: ServiceId, nodes: &[NodeId]) -> Option<Lease> {
        let group = self.group(self.ingress()?, service)?;
        let mut excluded = HashSet::new();
        for node in nodes {
            excluded.extend(group.on_node(*node));
        }

        let (index, count) = group.choose(&excluded)?;
        let Candidate { task, node, .. } = group.candidates[index];
        Some(Lease { task, node, count })
    }

    /// Like [`Self::lease`], for one task. Returns `None` if it gets no requests from outside.
    pub fn lease_task(&self, service: ServiceId, task: TaskId) -> Option<Lease> {
        let group = self.group(self.ingress()?, service)?;
        let (index, count) = group.choose_task(task)?;
        let node = group.candidates[index].node;
        Some(Lease { task, node, count })
    }

    /// Until when a request from outside that arrives now waits for a task of the service.
    pub fn ready_deadline(&self, service: ServiceId) -> Instant {
        let now = Instant::now();
        let group = self.ingress().and_then(|id| self.group(id, service));
        group.map_or(now + CONNECT_READY_WAIT, |group| group.ready_deadline(now))
    }

    /// Returns the number of the service's tasks that get requests from outside.
    pub fn leasable_tasks(&self, service: ServiceId) -> usize {
        let group = self.ingress().and_then(|id| self.group(id, service));
        group.map_or(0, |group| group.candidates.len())
    }

    /// Whether this task still gets requests from outside.
    pub fn can_lease(&self, service: ServiceId, task: TaskId) -> bool {
        let group = self.ingress().and_then(|id| self.group(id, service));
        group.is_some_and(|group| group.candidate(task).is_some())
    }
}
