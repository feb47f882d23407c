//! The handle of a running task, with which the node waits for it, stops it and reads its usage.
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use minicloud_core::spec::Instances;
use minicloud_core::task::{Exit, TaskUsage};
use minicloud_net::RouteLinks;
use tokio::sync::watch;
use tokio::task::AbortHandle;

use crate::cpu::meter::CpuMeter;
use crate::cpu::profiler::Profiler;
use crate::guest::capability::files::TaskLocks;
use crate::guest::capability::task::Lifecycle;
use crate::guest::component::WasiVersion;
use crate::http::admission::Admission;
use crate::limits::{INSTANCES_PER_TASK_MAX, REQUESTS_ACTIVE_MAX, REQUESTS_QUEUED_MAX};
use crate::memory::budget::MemoryBudget;
use crate::spec::RunSpec;

/// A started task. Dropping this value kills the task.
pub struct Task {
    pub(crate) abort: AbortHandle,
    pub(crate) exit: watch::Receiver<Option<Exit>>,
    pub(crate) draining: watch::Sender<bool>,
    pub(crate) cpu: Arc<CpuMeter>,
    pub(crate) profiler: Arc<Profiler>,
    pub(crate) memory: Arc<MemoryBudget>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) instantiation: Arc<OnceLock<Duration>>,
    pub(crate) instances: Arc<AtomicU32>,
    /// The task ends only when nothing owns its locks.
    pub(crate) locks: Weak<TaskLocks>,
    pub(crate) route_links: RouteLinks,
    /// Empty for a command, and until a program of the task serves requests.
    pub(crate) gate: Arc<OnceLock<Gate>>,
}

/// Limits the requests of an HTTP task.
pub(crate) struct Gate {
    pub admission: Arc<Admission>,
    /// The limit that the service sets, 0 if it sets none.
    pub concurrency: u32,
}

impl Gate {
    /// A WASI 0.2 instance handles one request at a time, so a number of `instances` is a limit too.
    pub(crate) fn of_server(
        spec: &RunSpec,
        version: WasiVersion,
        instances: Option<Instances>,
    ) -> Gate {
        let (instances, default) = match version {
            WasiVersion::P3 => (None, REQUESTS_ACTIVE_MAX),
            WasiVersion::P2 => (instances, INSTANCES_PER_TASK_MAX),
        };
        let concurrency = match (spec.concurrency.unwrap_or(0), instances) {
            (0, Some(Instances::AtMost(count))) => count,
            (limit, Some(Instances::AtMost(count))) => limit.min(count),
            (limit, _) => limit,
        };
        let active_max = if concurrency == 0 {
            default
        } else {
            concurrency
        };
        Gate {
            admission: Admission::new(active_max, REQUESTS_QUEUED_MAX),
            concurrency,
        }
    }
}

impl Task {
    /// Waits until the task has ended, and returns how it ended.
    pub async fn wait(&self) -> Exit {
        let mut exit = self.exit.clone();
        match exit.wait_for(Option::is_some).await {
            Ok(exit) => exit.clone().unwrap_or(Exit::Stopped),
            // The engine was dropped, and the task with it.
            Err(_) => Exit::Stopped,
        }
    }

    /// Returns how the task ended, or `None` if it still runs.
    pub fn exit(&self) -> Option<Exit> {
        self.exit.borrow().clone()
    }

    /// Stops the task.
    ///
    /// An HTTP task accepts no new connections, and gets up to `grace` to answer the requests that
    /// it has received. A command that has called `stopping` or `is-stopping` of
    /// `minicloud:task/lifecycle` gets up to `grace` to return. Any other command is killed,
    /// because WASI has no signals. Only open requests of HTTP routes delay this, by up to `grace`.
    pub async fn stop(&self, grace: Duration) -> Exit {
        if self.gate.get().is_some() || self.lifecycle.listens() {
            self.draining.send_replace(true);
            if let Ok(exit) = tokio::time::timeout(grace, self.wait()).await {
                return exit;
            }
        } else {
            let _ = tokio::time::timeout(grace, self.route_links.closed()).await;
        }
        self.kill().await
    }

    /// Kills the task, even if its guest never yields. Its store, sockets and listeners are dropped
    /// before its next turn.
    pub async fn kill(&self) -> Exit {
        self.abort.abort();
        self.wait().await
    }

    /// Kills the task without waiting for its end.
    pub fn abort(&self) {
        self.abort.abort();
    }

    /// Returns how long the first instantiation took, from the creation of the store until the
    /// exports could be called. `None` if there is no instance yet.
    pub fn instantiation(&self) -> Option<Duration> {
        self.instantiation.get().copied()
    }

    /// Samples the guest for some time, once for each millisecond that it runs. Returns the number of samples of
    /// each stack, whose lines are the names of its functions from the outermost one on.
    pub async fn profile(&self, duration: Duration) -> BTreeMap<String, u64> {
        self.profiler.record(duration).await
    }

    pub fn usage(&self) -> TaskUsage {
        let mut usage = TaskUsage {
            memory_bytes: self.memory.used_bytes(),
            cpu_us: micros(self.cpu.used()),
            uptime_us: micros(self.cpu.uptime()),
            instances: self.instances.load(Ordering::Relaxed),
            blocking_us: self
                .locks
                .upgrade()
                .map_or(0, |locks| micros(locks.blocking())),
            ..TaskUsage::default()
        };

        if let Some(gate) = self.gate.get() {
            let counts = gate.admission.counts();
            usage.requests = counts.admitted;
            usage.active = counts.active;
            usage.queued = counts.queued;
            usage.saturated_us = micros(counts.saturated);
            usage.concurrency = gate.concurrency;
        }
        usage
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.abort.abort();
    }
}

impl std::fmt::Debug for Task {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Task")
            .field("exit", &self.exit())
            .finish_non_exhaustive()
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
