//! The number of connections that this node has open to each backend. The choice among backends
//! depends on it.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use minicloud_core::id::TaskId;
use parking_lot::Mutex;

/// The number of open connections to one backend. All route tables that contain the backend share
/// it.
pub(crate) type Counter = Arc<AtomicUsize>;

/// Counts one open connection to a backend until it is dropped.
#[derive(Debug)]
pub(crate) struct OpenCount(Counter);

impl OpenCount {
    pub(crate) fn new(counter: &Counter) -> Self {
        counter.fetch_add(1, Ordering::Relaxed);
        OpenCount(counter.clone())
    }
}

impl Drop for OpenCount {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The counters of all backends, by task. A counter can outlive the route table that contains the
/// backend, because connections to the backend can.
#[derive(Debug, Default)]
pub(crate) struct Counters(Mutex<ByTask>);

/// Hash tables would keep their largest size, on every node of the cluster.
#[derive(Debug, Default)]
struct ByTask {
    counters: BTreeMap<TaskId, Counter>,
    /// The tasks that are no longer backends.
    retired: BTreeSet<TaskId>,
}

impl Counters {
    /// Returns the counter of a task that is a backend.
    pub(crate) fn of(&self, task: TaskId) -> Counter {
        self.0.lock().counters.entry(task).or_default().clone()
    }

    /// Keeps the counter of a task that is a backend again.
    pub(crate) fn keep(&self, task: TaskId) {
        self.0.lock().retired.remove(&task);
    }

    pub(crate) fn retire(&self, task: TaskId) {
        self.0.lock().retired.insert(task);
    }

    /// Removes the counters of tasks that are no longer backends and have no open connections.
    pub(crate) fn remove_retired(&self) {
        let ByTask { counters, retired } = &mut *self.0.lock();
        retired.retain(|task| {
            let counter = counters.get(task);
            let is_used = counter.is_some_and(|counter| counter.load(Ordering::Relaxed) > 0);
            if !is_used {
                counters.remove(task);
            }
            is_used
        });
    }
}
