//! Runs work for a task beside its instances, such as a pooled connection or a TLS handshake.
//!
//! The work counts against the CPU and memory limits of the task, and ends with the task.
use std::sync::{Arc, Weak};

use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::scheduler::{CpuScheduler, Turn};

#[derive(Clone)]
pub struct Spawner {
    /// The shared runtime. A dedicated one may soon belong to another task.
    runtime: Handle,
    scheduler: Weak<CpuScheduler>,
    ended: CancellationToken,
}

impl Spawner {
    /// All work ends when the guard is dropped.
    pub fn new(runtime: Handle, scheduler: &Arc<CpuScheduler>) -> (Spawner, DropGuard) {
        let ended = CancellationToken::new();
        let spawner = Spawner {
            runtime,
            scheduler: Arc::downgrade(scheduler),
            ended: ended.clone(),
        };
        (spawner, ended.drop_guard())
    }

    /// The result is `None` if the task has ended first.
    pub fn spawn<F>(&self, work: F) -> JoinHandle<Option<F::Output>>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let (scheduler, ended) = (self.scheduler.upgrade(), self.ended.clone());
        let running = scheduler.map(|scheduler| scheduler.run(Turn::new(), work));
        self.runtime
            .spawn(async move { ended.run_until_cancelled(running?).await })
    }
}
