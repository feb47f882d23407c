//! Threads beside those of the runtime. They have one priority, and exist only while there is work for them.
//!
//! The tasks take turns, however many jobs each one has.
use std::collections::{HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use minicloud_core::id::TaskId;
use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::runtime::Handle;

use super::priority::Priority;
use crate::limits::BACKGROUND_IDLE_MAX;

pub struct Pool {
    thread_name: &'static str,
    threads_max: usize,
    priority: Priority,
    /// The timers, sockets and Tokio tasks of the jobs belong to this runtime.
    runtime: Handle,
    state: Mutex<State>,
    has_work: Condvar,
}

type Job = Box<dyn FnMut() -> Next + Send>;

/// What becomes of a job after it has run.
pub enum Next {
    /// The job runs again when it is its turn.
    Again,
    Done,
    /// The job had nothing to do, so its task keeps the turn.
    Cancelled,
}

#[derive(Default)]
struct State {
    /// The tasks that have jobs, in the order of their turns.
    order: VecDeque<TaskId>,
    jobs: HashMap<TaskId, VecDeque<Job>>,
    threads: usize,
    is_closed: bool,
}

impl Pool {
    pub fn new(
        thread_name: &'static str,
        threads_max: usize,
        priority: Priority,
        runtime: &Handle,
    ) -> Arc<Pool> {
        Arc::new(Pool {
            thread_name,
            threads_max,
            priority,
            runtime: runtime.clone(),
            state: Mutex::default(),
            has_work: Condvar::new(),
        })
    }

    pub fn push(self: &Arc<Self>, task: TaskId, job: impl FnMut() -> Next + Send + 'static) {
        let mut state = self.state.lock();
        if state.is_closed {
            return;
        }
        state.push(task, Box::new(job));

        if !self.has_work.notify_one() && state.threads < self.threads_max {
            state.threads += 1;
            drop(state);
            self.start_thread();
        }
    }

    /// The runtime that all tasks share.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Drops all jobs, and lets the threads end.
    pub fn close(&self) {
        let mut state = self.state.lock();
        state.is_closed = true;
        state.order.clear();
        let jobs = std::mem::take(&mut state.jobs);
        drop(state);

        self.has_work.notify_all();
        drop(jobs);
    }

    fn start_thread(self: &Arc<Self>) {
        let pool = self.clone();
        let thread = std::thread::Builder::new().name(self.thread_name.to_owned());
        let started = thread.spawn(move || {
            pool.priority.apply_to_this_thread();
            let _runtime = pool.runtime.enter();
            pool.work();
        });

        if let Err(error) = started {
            tracing::warn!(%error, "cannot start a background thread; using an ordinary one");
            let pool = self.clone();
            self.runtime.spawn_blocking(move || pool.work());
        }
    }

    fn work(&self) {
        let mut state = self.state.lock();
        while !state.is_closed {
            let Some((task, job)) = state.pop() else {
                let waited = self.has_work.wait_for(&mut state, BACKGROUND_IDLE_MAX);
                if waited.timed_out() && state.order.is_empty() {
                    break;
                }
                continue;
            };

            // The panic hook has reported a panic, and the thread is still needed.
            let ran =
                MutexGuard::unlocked(&mut state, || catch_unwind(AssertUnwindSafe(|| run(job))));
            match ran.unwrap_or((Next::Done, None)) {
                (_, Some(job)) if state.is_closed => MutexGuard::unlocked(&mut state, || drop(job)),
                (_, Some(job)) => state.push(task, job),
                (Next::Cancelled, None) => state.move_to_front(task),
                (_, None) => {}
            }
        }
        state.threads -= 1;
    }
}

/// Runs a job, and returns it if it wants to run again.
fn run(mut job: Job) -> (Next, Option<Job>) {
    match job() {
        Next::Again => (Next::Again, Some(job)),
        next => (next, None),
    }
}

impl State {
    fn push(&mut self, task: TaskId, job: Job) {
        let jobs = self.jobs.entry(task).or_default();
        if jobs.is_empty() {
            self.order.push_back(task);
        }
        jobs.push_back(job);
    }

    fn pop(&mut self) -> Option<(TaskId, Job)> {
        let task = self.order.pop_front()?;
        let jobs = self.jobs.get_mut(&task)?;
        let job = jobs.pop_front()?;

        if jobs.is_empty() {
            self.jobs.remove(&task);
        } else {
            self.order.push_back(task);
        }
        Some((task, job))
    }

    fn move_to_front(&mut self, task: TaskId) {
        if let Some(position) = self.order.iter().rposition(|other| *other == task) {
            self.order.remove(position);
            self.order.push_front(task);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;
    use crate::cpu::scheduler::Cores;

    #[tokio::test]
    async fn a_task_with_many_jobs_gets_no_more_turns_than_others() {
        let pool = Pool::new("test", 1, Priority::new(0, Cores::All), &Handle::current());
        let (start, started) = mpsc::channel::<()>();
        pool.push(TaskId(0), move || {
            started.recv().ok();
            Next::Done
        });

        let (turn, turns) = mpsc::sync_channel(0);
        for task in [1; 20].into_iter().chain([2]) {
            let turn = turn.clone();
            pool.push(TaskId(task), move || match turn.send(task) {
                Ok(()) => Next::Again,
                Err(_) => Next::Done,
            });
        }
        drop(start);

        let of_second_task = turns.iter().take(100).filter(|task| *task == 2);
        assert_eq!(of_second_task.count(), 50);
    }
}
