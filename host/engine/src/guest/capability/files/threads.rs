//! Runs the file-system calls of a task on threads that may block, and counts their CPU time.
//!
//! All tasks share these threads. A task uses only a few at a time, and gives each one up after each
//! call. If it is above its CPU limit, its queued calls wait. If it is busy, they run in the background.
//! If the guest is on a thread that may block, its calls run at once: see `FileTurns`.
use std::collections::VecDeque;
use std::mem::replace;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Instant;

use minicloud_core::id::TaskId;
use minicloud_heap::Account;
use minicloud_mount::{Recorder, Waiting};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::cpu::meter::{CpuMeter, uncounted_thread_time};
use crate::cpu::scheduler::{FileTurns, Load, Next, is_low_priority_thread};
use crate::limits::{COPIES_BLOCKING_MAX, FILE_CALLS_MAX};

/// The file-system calls of one task. All of its instances share them.
pub struct FileThreads {
    task: TaskId,
    cpu: Arc<CpuMeter>,
    load: Arc<Load>,
    pub(super) turns: Arc<FileTurns>,
    volumes: Volumes,
    queue: Mutex<Queue>,
}

/// What a call allocates belongs to the node, on whichever thread it runs: the queue of the copies, for example.
static NODE: LazyLock<Account> = LazyLock::new(Account::default);

type Volumes = Arc<[Arc<dyn Recorder>]>;

#[derive(Default)]
struct Queue {
    calls: VecDeque<Box<dyn FnOnce() + Send>>,
    /// The number of threads that the task uses or waits for.
    threads: usize,
}

/// The result of a call. The call runs even if nobody polls this. If this is dropped before the call
/// has begun, the call is skipped.
///
/// A suspended task gets no result. Its call may have failed on a disk from which another copy takes over.
pub struct Call<T> {
    stage: Stage<T>,
    volumes: Volumes,
}

enum Stage<T> {
    Running(oneshot::Receiver<std::thread::Result<T>>),
    Done(T),
    Withheld(T, Waiting),
    Over,
}

impl FileThreads {
    pub fn new(
        task: TaskId,
        cpu: &Arc<CpuMeter>,
        load: &Arc<Load>,
        turns: &Arc<FileTurns>,
        volumes: Volumes,
    ) -> Arc<FileThreads> {
        Arc::new(FileThreads {
            task,
            cpu: cpu.clone(),
            load: load.clone(),
            turns: turns.clone(),
            volumes,
            queue: Mutex::default(),
        })
    }

    pub fn run<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Call<T> {
        // A guest that waits for the copies must be free to end.
        if !self.turns.note_call() || !self.volumes.iter().all(|volume| volume.has_room()) {
            return self.run_elsewhere(work);
        }
        Call {
            stage: Stage::Done(NODE.charge(work)),
            volumes: self.volumes.clone(),
        }
    }

    fn run_elsewhere<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Call<T> {
        let (sender, result) = oneshot::channel();
        self.push(Box::new(move || {
            if !sender.is_closed() {
                sender.send(catch_unwind(AssertUnwindSafe(work))).ok();
            }
        }));
        Call {
            stage: Stage::Running(result),
            volumes: self.volumes.clone(),
        }
    }

    pub fn is_suspended(&self) -> bool {
        suspension(&self.volumes).is_some()
    }

    /// Runs work whose result nobody needs.
    pub fn spawn(self: &Arc<Self>, work: impl FnOnce() + Send + 'static) {
        self.push(Box::new(move || _ = catch_unwind(AssertUnwindSafe(work))));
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
        // The caller can be on a dedicated thread, whose runtime has blocking threads of its own.
        let runtime = self.turns.background.runtime().clone();
        if self.load.is_high() {
            let (task, background) = (self.task, self.turns.background.clone());
            background.push(task, move || {
                self.clone().run_one();
                Next::Done
            });
        } else if is_low_priority_thread() {
            // A new thread would inherit the priority of this one.
            runtime.spawn(async move { self.request_thread() });
        } else {
            runtime.spawn_blocking(move || self.run_one());
        }
    }

    fn run_one(self: Arc<Self>) {
        let call = self.queue.lock().calls.pop_front();
        if let Some(call) = call {
            call();
        }

        let used = uncounted_thread_time();
        self.load.add(used);
        let wait = self.cpu.charge(used);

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

/// The result is never pinned.
impl<T> Unpin for Call<T> {}

impl<T> Future for Call<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        loop {
            let value = match replace(&mut self.stage, Stage::Over) {
                Stage::Running(mut result) => match Pin::new(&mut result).poll(cx) {
                    Poll::Ready(Ok(Ok(value))) => value,
                    Poll::Ready(Ok(Err(panic))) => resume_unwind(panic),
                    // The engine is shutting down, which ends the task too.
                    Poll::Ready(Err(_)) => return Poll::Pending,
                    Poll::Pending => {
                        self.stage = Stage::Running(result);
                        return Poll::Pending;
                    }
                },
                Stage::Done(value) => value,
                Stage::Withheld(value, mut resumed) => {
                    if resumed.as_mut().poll(cx).is_pending() {
                        self.stage = Stage::Withheld(value, resumed);
                        return Poll::Pending;
                    }
                    value
                }
                Stage::Over => return Poll::Pending,
            };

            match suspension(&self.volumes) {
                Some(resumed) => self.stage = Stage::Withheld(value, resumed),
                None => return Poll::Ready(value),
            }
        }
    }
}

/// Blocks this thread for at most [`COPIES_BLOCKING_MAX`]. Returns the future unless it has completed.
pub(super) fn wait_briefly(mut waiting: Waiting) -> Option<Waiting> {
    struct Unpark(Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let (mut context, end) = (
        Context::from_waker(&waker),
        Instant::now() + COPIES_BLOCKING_MAX,
    );
    while waiting.as_mut().poll(&mut context).is_pending() {
        match end.checked_duration_since(Instant::now()) {
            Some(rest) => thread::park_timeout(rest),
            None => return Some(waiting),
        }
    }
    None
}

fn suspension(volumes: &Volumes) -> Option<Waiting> {
    volumes.iter().find_map(|volume| volume.suspension())
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;
    use std::time::Duration;

    use futures::FutureExt;
    use futures::future::join_all;
    use minicloud_core::copies::DiskFault;
    use minicloud_mount::{Need, Recording};
    use tokio::runtime::Handle;
    use tokio::sync::watch;

    use super::*;
    use crate::cpu::meter::thread_time;
    use crate::cpu::scheduler::{Cores, Pool, Priority};

    fn task() -> Arc<FileThreads> {
        task_with(Volumes::default())
    }

    fn task_with(volumes: Volumes) -> Arc<FileThreads> {
        let background = Pool::new(
            "test",
            FILE_CALLS_MAX + 1,
            Priority::new(0, Cores::Half),
            &Handle::current(),
        );
        let cpu = Arc::new(CpuMeter::new(0));
        FileThreads::new(
            TaskId(1),
            &cpu,
            &Arc::default(),
            &FileTurns::new(&background, &background),
            volumes,
        )
    }

    /// A volume that suspends its task while the value is true.
    #[derive(Debug)]
    struct Suspending(watch::Receiver<bool>);

    impl Recorder for Suspending {
        fn begin(&self, _: Need) -> std::io::Result<Box<dyn Recording + '_>> {
            unreachable!()
        }

        fn sync(&self) -> Option<Waiting> {
            unreachable!()
        }

        fn suspension(&self) -> Option<Waiting> {
            let mut state = self.0.clone();
            let resumed = async move { _ = state.wait_for(|is_suspended| !is_suspended).await };
            self.0.borrow().then(|| Box::pin(resumed) as Waiting)
        }

        fn report(&self, _: DiskFault) {}
    }

    #[tokio::test]
    async fn a_call_that_suspends_its_task_returns_only_when_the_task_may_run() {
        let (switch, state) = watch::channel(false);
        let task = task_with(Arc::new([Arc::new(Suspending(state)) as _]));
        let failing = switch.clone();
        let mut call = task.run(move || failing.send_replace(true));
        while task.queue.lock().threads > 0 {
            tokio::task::yield_now().await;
        }

        assert_eq!((&mut call).now_or_never(), None);
        switch.send_replace(false);
        assert!(!call.await);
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

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn the_calls_of_a_busy_task_leave_half_of_the_cores_free() {
        let cores = || rustix::thread::sched_getaffinity(None).unwrap().count();
        let task = task();
        assert_eq!(task.run(cores).await, cores());

        let call = move || {
            let began = thread_time();
            while thread_time() - began < Duration::from_millis(50) {}
            (is_low_priority_thread(), cores())
        };
        let calls = join_all((0..2 * FILE_CALLS_MAX).map(|_| task.run(call))).await;
        assert!(calls.contains(&(true, cores().div_ceil(2))), "{calls:?}");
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
