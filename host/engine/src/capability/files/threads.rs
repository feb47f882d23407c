//! Runs the file-system calls of a task on threads that may block, and counts their CPU time.
//!
//! All tasks share these threads. A task uses only a few at a time, and gives each one up after each
//! call. If it is above its CPU limit, its queued calls wait.
use std::cell::Cell;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::oneshot;

use crate::limits::FILE_CALLS_MAX;
use crate::meter::CpuMeter;

/// The file-system calls of one task. All of its instances share them.
pub struct FileThreads {
    cpu: Arc<CpuMeter>,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    calls: VecDeque<Box<dyn FnOnce() + Send>>,
    /// The number of threads that the task uses or waits for.
    threads: usize,
}

/// The result of a call. The call runs even if nobody polls this. If this is dropped before the call
/// has begun, the call is skipped.
pub struct Call<T>(Option<oneshot::Receiver<std::thread::Result<T>>>);

impl FileThreads {
    pub fn new(cpu: Arc<CpuMeter>) -> Arc<FileThreads> {
        let queue = Mutex::default();
        Arc::new(FileThreads { cpu, queue })
    }

    pub fn run<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Call<T> {
        let (sender, result) = oneshot::channel();
        self.push(Box::new(move || {
            if !sender.is_closed() {
                sender.send(catch_unwind(AssertUnwindSafe(work))).ok();
            }
        }));
        Call(Some(result))
    }

    fn push(self: &Arc<Self>, call: Box<dyn FnOnce() + Send>) {
        let mut queue = self.queue.lock();
        queue.calls.push_back(call);

        if queue.threads < FILE_CALLS_MAX {
            queue.threads += 1;
            drop(queue);
            self.clone().request_thread();
        }
    }

    fn request_thread(self: Arc<Self>) {
        tokio::task::spawn_blocking(move || self.run_one());
    }

    fn run_one(self: Arc<Self>) {
        let call = self.queue.lock().calls.pop_front();
        if let Some(call) = call {
            call();
        }
        let wait = self.cpu.charge(uncounted_thread_time());

        let mut queue = self.queue.lock();
        if queue.calls.is_empty() {
            queue.threads -= 1;
            return;
        }
        drop(queue);

        if wait.is_zero() {
            self.request_thread();
        } else {
            tokio::spawn(async move {
                tokio::time::sleep(wait).await;
                self.request_thread();
            });
        }
    }
}

impl<T> Future for Call<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        let Some(result) = &mut self.0 else {
            return Poll::Pending;
        };
        let result = ready!(Pin::new(result).poll(cx));
        self.0 = None;

        match result {
            Ok(Ok(value)) => Poll::Ready(value),
            Ok(Err(panic)) => resume_unwind(panic),
            // The engine is shutting down, which ends the task too.
            Err(_) => Poll::Pending,
        }
    }
}

/// Returns the CPU time that this thread has used since it last asked. Waiting for a disk uses none.
fn uncounted_thread_time() -> Duration {
    thread_local! {
        static COUNTED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    }

    let used = Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default();
    used.saturating_sub(COUNTED.replace(used))
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;

    use futures::future::join_all;

    use super::*;

    fn task() -> Arc<FileThreads> {
        FileThreads::new(Arc::new(CpuMeter::new(0)))
    }

    #[test]
    fn calls_that_block_leave_threads_for_other_tasks() {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .max_blocking_threads(FILE_CALLS_MAX + 1)
            .enable_time()
            .build()
            .unwrap();
        let _entered = runtime.enter();

        let disk = Arc::new(RwLock::new(()));
        let stalled = disk.write().unwrap();
        let greedy = task();
        let mut calls = Vec::new();
        for _ in 0..100 {
            let disk = disk.clone();
            calls.push(greedy.run(move || drop(disk.read())));
        }

        let neighbour = tokio::time::timeout(Duration::from_secs(20), task().run(|| ()));
        assert!(runtime.block_on(neighbour).is_ok());

        drop(stalled);
        runtime.block_on(join_all(calls));
    }

    #[tokio::test]
    async fn waiting_for_a_disk_is_no_cpu_time() {
        let wait = Duration::from_millis(300);
        let task = task();
        task.run(move || std::thread::sleep(wait)).await;
        while task.queue.lock().threads > 0 {
            tokio::task::yield_now().await;
        }

        assert!((Duration::from_nanos(1)..wait / 2).contains(&task.cpu.used()));
    }
}
