//! Dedicated threads. Each has a runtime of its own, and runs one saturated guest at a time.
//!
//! In the shared runtime, such a guest moves between the threads, and each request that arrives wakes an idle
//! thread for nothing. See `host/decisions/0027-a-saturated-task-gets-a-dedicated-thread.md`.
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use minicloud_core::id::TaskId;
use parking_lot::Mutex;
use tokio::runtime::{Handle, Runtime};

use crate::limits::{DEDICATED_LEASE, DEDICATED_RETRY_DELAY};

/// Starts a runtime with one thread.
type Start = fn() -> io::Result<Runtime>;

pub struct DedicatedThreads {
    start: Start,
    state: Mutex<State>,
    /// Whether a guest has found no free thread since the last lease began.
    is_wanted: AtomicBool,
}

/// The right to use a thread, until it is dropped.
pub struct Lease {
    threads: Arc<DedicatedThreads>,
    runtime: Handle,
    task: TaskId,
    began: Instant,
}

#[derive(Default)]
struct State {
    /// A runtime lives as long as the engine, because timers and sockets of earlier guests stay in it.
    started: Vec<Runtime>,
    free: Vec<Handle>,
    /// The tasks that have a lease.
    holders: Vec<TaskId>,
    count_max: usize,
    failed_at: Option<Instant>,
}

impl DedicatedThreads {
    /// The threads start when they are first needed.
    pub fn new(count_max: usize, start: Start) -> Arc<DedicatedThreads> {
        Arc::new(DedicatedThreads {
            start,
            state: Mutex::new(State {
                count_max,
                ..State::default()
            }),
            is_wanted: AtomicBool::new(false),
        })
    }

    /// Returns `None` if all threads are in use, or if another instance of the task has one.
    pub fn lease(self: &Arc<Self>, task: TaskId) -> Option<Lease> {
        let mut state = self.state.lock();
        if state.holders.contains(&task) {
            return None;
        }

        let runtime = state.free.pop().or_else(|| self.start_thread(&mut state));
        self.is_wanted.store(runtime.is_none(), Ordering::Relaxed);
        let runtime = runtime?;

        state.holders.push(task);
        Some(Lease {
            threads: self.clone(),
            runtime,
            task,
            began: Instant::now(),
        })
    }

    /// Ends the threads without waiting for them, and drops their guests.
    pub fn close(&self) {
        let mut state = self.state.lock();
        state.count_max = 0;
        let started = std::mem::take(&mut state.started);
        drop(state);

        for runtime in started {
            runtime.shutdown_background();
        }
    }

    fn start_thread(&self, state: &mut State) -> Option<Handle> {
        let has_failed = state
            .failed_at
            .is_some_and(|time| time.elapsed() < DEDICATED_RETRY_DELAY);
        if has_failed || state.started.len() >= state.count_max {
            return None;
        }

        // Tokio panics if the system refuses a thread. The message of the panic has the cause.
        let runtime = match std::panic::catch_unwind(self.start) {
            Ok(Ok(runtime)) => runtime,
            failed => {
                let error = failed
                    .ok()
                    .and_then(Result::err)
                    .map(tracing::field::display);
                tracing::warn!(
                    error,
                    "cannot start a dedicated thread; using the shared ones"
                );
                state.failed_at = Some(Instant::now());
                return None;
            }
        };

        let handle = runtime.handle().clone();
        state.started.push(runtime);
        Some(handle)
    }
}

impl Lease {
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Reports whether it is the turn of another guest.
    pub fn has_expired(&self, now: Instant) -> bool {
        self.threads.is_wanted.load(Ordering::Relaxed)
            && now.saturating_duration_since(self.began) >= DEDICATED_LEASE
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut state = self.threads.state.lock();
        state.holders.retain(|task| *task != self.task);
        state.free.push(self.runtime.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cpu::runtime::dedicated_runtime;

    #[test]
    fn a_task_gets_one_thread_at_a_time() {
        let threads = DedicatedThreads::new(2, dedicated_runtime);
        let first = threads.lease(TaskId(1)).unwrap();
        assert!(threads.lease(TaskId(1)).is_none());

        let _second = threads.lease(TaskId(2)).unwrap();
        drop(first);
        assert!(threads.lease(TaskId(1)).is_some());
    }

    #[test]
    fn a_lease_expires_only_if_another_task_wants_the_thread() {
        let threads = DedicatedThreads::new(1, dedicated_runtime);
        let lease = threads.lease(TaskId(1)).unwrap();
        let end = lease.began + DEDICATED_LEASE;
        assert!(!lease.has_expired(end));

        assert!(threads.lease(TaskId(2)).is_none());
        assert!(!lease.has_expired(lease.began) && lease.has_expired(end));
    }
}
