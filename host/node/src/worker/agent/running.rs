//! The tasks that run on this node, with their resource usage.
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use minicloud_core::id::{Index, ServiceId, TaskId};
use minicloud_core::task::TaskUsage;
use minicloud_core::view::AssignedTask;
use minicloud_net::TaskNet;
use minicloud_net::monitor::Counts;
use parking_lot::Mutex;

use crate::worker::executor::RunningTask;

/// The running tasks. Cheap to clone. All clones share the same tasks.
#[derive(Clone, Default)]
pub struct RunningTasks {
    by_id: Arc<Mutex<BTreeMap<TaskId, Entry>>>,
}

#[derive(Clone)]
struct Entry {
    assigned: Arc<AssignedTask>,
    running: Arc<dyn RunningTask>,
    net: TaskNet,
}

impl Entry {
    /// Returns the usage that the executor measures, together with the network traffic.
    fn usage(&self) -> TaskUsage {
        let traffic = self.net.usage();
        TaskUsage {
            connections: u32::try_from(traffic.connections).unwrap_or(u32::MAX),
            received_bytes: traffic.received_bytes,
            sent_bytes: traffic.sent_bytes,
            egress_received_bytes: traffic.egress_received_bytes,
            egress_sent_bytes: traffic.egress_sent_bytes,
            ..self.running.usage()
        }
    }
}

impl RunningTasks {
    /// Returns the resource usage of a task, or `None` if it does not run on this node.
    pub fn usage(&self, task: TaskId) -> Option<TaskUsage> {
        let entry = self.by_id.lock().get(&task)?.clone();
        Some(entry.usage())
    }

    /// Returns every running task with its resource usage.
    pub fn usages(&self) -> Vec<(Arc<AssignedTask>, TaskUsage)> {
        let entries: Vec<Entry> = self.by_id.lock().values().cloned().collect();
        entries
            .into_iter()
            .map(|entry| (Arc::clone(&entry.assigned), entry.usage()))
            .collect()
    }

    /// Returns the answers of the tasks of these services during their updates, which template versions name.
    pub(crate) fn answers(&self, updates: &BTreeMap<ServiceId, Index>) -> BTreeMap<TaskId, Counts> {
        let tasks = self.by_id.lock();
        let answers = tasks.iter().filter_map(|(id, entry)| {
            let update = updates.get(&entry.assigned.service)?;
            Some((*id, entry.net.answers(*update)))
        });
        answers.collect()
    }

    pub(crate) fn listening(&self, task: TaskId) -> Option<Vec<SocketAddr>> {
        let net = self.by_id.lock().get(&task)?.net.clone();
        Some(net.listening())
    }

    pub(crate) fn count(&self) -> usize {
        self.by_id.lock().len()
    }

    pub(crate) fn get(&self, task: TaskId) -> Option<Arc<dyn RunningTask>> {
        Some(self.by_id.lock().get(&task)?.running.clone())
    }

    pub(super) fn insert(
        &self,
        assigned: Arc<AssignedTask>,
        running: Arc<dyn RunningTask>,
        net: TaskNet,
    ) {
        let id = assigned.id;
        let entry = Entry {
            assigned,
            running,
            net,
        };
        self.by_id.lock().insert(id, entry);
    }

    pub(super) fn remove(&self, task: TaskId) {
        self.by_id.lock().remove(&task);
    }
}
