//! Decides when and on which thread the guests of a task run, and measures their CPU time.
//!
//! Every future that runs guest code goes through [`CpuScheduler::run`]. It normally takes its turns in
//! the foreground: on the threads of the engine's runtime, which also serve connections. While its
//! task is busy, it takes them in the background, on threads with a low priority. See
//! `host/decisions/0023-busy-tasks-run-in-the-background.md`. While it is saturated with short
//! requests, it takes them on a dedicated thread.
mod dedicated;
mod load;
mod pool;
mod priority;
mod saturation;
mod signal;
mod turn;

use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use minicloud_heap::Account;
use minicloud_net::TaskNet;
use tokio::sync::oneshot;
use tokio::task::coop;
use tokio_util::task::AbortOnDropHandle;

use crate::limits::{CREDIT_PER_ANSWER, SATURATED_LINGER, TURN_MIN};
use crate::meter::{CpuMeter, thread_time};
use crate::task::ExitPublisher;
use crate::ticker::Pulse;
pub use dedicated::DedicatedThreads;
use dedicated::Lease;
pub use load::Load;
use load::Work;
pub use pool::{Next, Pool};
pub use priority::{Cores, Priority, is_low_priority_thread};
use saturation::Saturation;
pub use signal::Signal;
pub use turn::Turn;

/// The CPU scheduler of one task.
pub struct CpuScheduler {
    pub net: TaskNet,
    /// Counts what the host allocates during the turns.
    pub account: Account,
    pub cpu: Arc<CpuMeter>,
    pub load: Arc<Load>,
    pub pulse: Arc<Pulse>,
    pub background: Arc<Pool>,
    pub dedicated: Arc<DedicatedThreads>,
    /// The task has ended only when all of its futures are dropped, on whichever thread they were.
    pub _exit: Arc<ExitPublisher>,
}

/// A future that runs guest code. It keeps the same waker on every thread.
struct Guest<T> {
    future: Pin<Box<dyn Future<Output = T> + Send>>,
    signal: Arc<Signal>,
    waker: Waker,
    turn: Arc<Turn>,
    /// Since when the guest wants its next turn.
    ready_at: Instant,
    saturation: Saturation,
    /// Dropped after the future.
    scheduler: Arc<CpuScheduler>,
}

/// How a turn has ended.
enum Outcome<T> {
    Done(T),
    Waiting,
    /// The guest has more to do. It has spent this turn on short requests.
    Yielded,
    /// The guest has more to do. It has spent this turn on other work.
    Computing,
}

impl CpuScheduler {
    /// Runs a future within the CPU limit of the task, and counts what it allocates. Its stores must
    /// have the same `turn`.
    pub fn run<F>(
        self: &Arc<Self>,
        turn: Arc<Turn>,
        future: F,
    ) -> impl Future<Output = F::Output> + use<F>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let signal = Arc::new(Signal::default());
        let guest = Guest {
            future: self.account.charge(|| Box::pin(future)),
            waker: Waker::from(signal.clone()),
            signal,
            turn,
            ready_at: Instant::now(),
            saturation: Saturation::default(),
            scheduler: self.clone(),
        };
        guest.run()
    }

    fn count(&self, work: &Work) {
        self.cpu.charge(work.used);
        self.load.add_turn(work);

        let traffic = self.cpu.charge_traffic(&self.net);
        if !traffic.is_zero() {
            self.load.add(traffic);
        }
    }
}

impl<T: Send + 'static> Guest<T> {
    async fn run(mut self) -> T {
        loop {
            let next = if self.is_saturated()
                && let Some(lease) = self.scheduler.dedicated.lease(self.scheduler.net.task())
            {
                Box::pin(self.move_to_dedicated_thread(lease)).await
            } else {
                self.step().await
            };

            match next {
                ControlFlow::Break(output) => return output,
                ControlFlow::Continue(guest) => self = guest,
            }
        }
    }

    /// Takes a turn, and waits until the guest is ready for the next one.
    async fn step(mut self) -> ControlFlow<T, Self> {
        let wait = self.scheduler.cpu.wait();
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
            self.ready_at = Instant::now();
        }

        let outcome;
        if self.scheduler.load.is_high_at(self.ready_at) {
            (self, outcome) = self.take_turns_in_background().await;
        } else {
            outcome = self.take_turn();
        }

        match outcome {
            Outcome::Done(output) => return ControlFlow::Break(output),
            Outcome::Waiting => self.ready_at = self.signal.woken().await,
            Outcome::Computing => tokio::task::yield_now().await,
            Outcome::Yielded => {
                self.saturation.add_full_turn(self.ready_at);
                tokio::task::yield_now().await;
            }
        }
        ControlFlow::Continue(self)
    }

    fn is_saturated(&self) -> bool {
        self.saturation.is_high_at(self.ready_at) && !self.scheduler.load.is_high_at(self.ready_at)
    }

    /// Returns when the guest has left the thread. If this future is dropped, the guest is dropped before its
    /// next turn.
    async fn move_to_dedicated_thread(self, lease: Lease) -> ControlFlow<T, Self> {
        // A guest that waits must also notice that it is no longer saturated.
        let waker = self.waker.clone();
        let reminders = async move {
            loop {
                tokio::time::sleep(SATURATED_LINGER).await;
                waker.wake_by_ref();
            }
        };

        let runtime = lease.runtime().clone();
        let running = runtime.spawn(async move {
            tokio::select! {
                biased;
                never = reminders => never,
                next = self.step_while_saturated(lease) => next,
            }
        });

        match AbortOnDropHandle::new(running).await {
            Ok(next) => next,
            Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
            // The engine is shutting down, which ends the task too.
            Err(_) => std::future::pending().await,
        }
    }

    async fn step_while_saturated(mut self, lease: Lease) -> ControlFlow<T, Self> {
        while self.is_saturated() && !lease.has_expired(self.ready_at) {
            self = self.step().await?;
        }

        // Other saturated guests get the thread first.
        self.saturation = Saturation::default();
        ControlFlow::Continue(self)
    }

    /// Returns when the guest no longer computes, or has to wait for its CPU limit. If this future is
    /// dropped, the guest is dropped before its next turn.
    async fn take_turns_in_background(self) -> (Self, Outcome<T>) {
        let (background, task) = (self.scheduler.background.clone(), self.scheduler.net.task());
        let (sender, returned) = oneshot::channel();
        let mut job = Some((self, sender));

        background.push(task, move || {
            let Some((mut guest, sender)) = job.take() else {
                return Next::Done;
            };
            if sender.is_closed() {
                return Next::Cancelled;
            }

            let outcome = catch_unwind(AssertUnwindSafe(|| guest.take_turn()));
            if matches!(outcome, Ok(Outcome::Computing)) && guest.scheduler.cpu.wait().is_zero() {
                job = Some((guest, sender));
                return Next::Again;
            }
            sender.send((guest, outcome)).ok();
            Next::Done
        });

        match returned.await {
            Ok((guest, Ok(outcome))) => (guest, outcome),
            Ok((_, Err(panic))) => resume_unwind(panic),
            // The engine is shutting down, which ends the task too.
            Err(_) => std::future::pending().await,
        }
    }

    fn take_turn(&mut self) -> Outcome<T> {
        let (began, cpu_before) = (Instant::now(), thread_time());
        let outcome = self.poll_while_woken(began);
        let ended_at = Instant::now();

        // In a long turn, the kernel may have given the core to another thread for a while.
        let mut used = ended_at - began;
        if used >= TURN_MIN {
            used = thread_time().saturating_sub(cpu_before);
        }

        let work = Work {
            ready_at: std::mem::replace(&mut self.ready_at, ended_at),
            ended_at,
            used,
            credit: CREDIT_PER_ANSWER * self.scheduler.net.take_answers(),
        };
        self.scheduler.count(&work);

        match outcome {
            Outcome::Yielded if work.used > work.credit => Outcome::Computing,
            other => other,
        }
    }

    /// Polls the future, and again whenever it was woken meanwhile. The runtime would wake a second
    /// thread for each such poll.
    fn poll_while_woken(&mut self, began: Instant) -> Outcome<T> {
        let CpuScheduler { pulse, account, .. } = &*self.scheduler;
        let _running = pulse.enter();
        let mut cx = Context::from_waker(&self.waker);

        let mut now = began;
        while now - began < TURN_MIN {
            self.signal.begin_poll();
            self.turn.begin(now, pulse.ticks());
            if let Poll::Ready(output) = account.charge(|| self.future.as_mut().poll(&mut cx)) {
                return Outcome::Done(output);
            }

            // Without a budget, Tokio refuses operations that could continue, and wakes the guest later.
            if !coop::has_budget_remaining() {
                break;
            }
            if self.signal.try_to_wait() {
                return Outcome::Waiting;
            }
            now = Instant::now();
        }
        Outcome::Yielded
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::future::poll_fn;
    use std::time::Duration;

    use futures::FutureExt;
    use minicloud_core::id::{NodeId, TaskId};
    use minicloud_core::task::Exit;
    use minicloud_net::{NoUplink, Switch};
    use tokio::runtime::Handle;
    use tokio::sync::watch;

    use super::*;
    use crate::runtime::dedicated_runtime;

    fn scheduler(cpu_millis: u32) -> (Arc<CpuScheduler>, watch::Receiver<Option<Exit>>) {
        let switch = Switch::new(NodeId(1), Arc::new(NoUplink));
        let (publisher, exit) = ExitPublisher::new();
        let scheduler = CpuScheduler {
            net: switch.attach(TaskId(1), None, BTreeMap::new()),
            account: Account::default(),
            cpu: Arc::new(CpuMeter::new(cpu_millis)),
            load: Arc::default(),
            pulse: Arc::default(),
            background: Pool::new("test", 1, Priority::new(0, Cores::All), &Handle::current()),
            dedicated: DedicatedThreads::new(1, dedicated_runtime),
            _exit: publisher,
        };
        (Arc::new(scheduler), exit)
    }

    #[tokio::test]
    async fn a_new_instance_waits_if_its_task_is_above_the_limit() {
        let (scheduler, _) = scheduler(100);
        let request = || scheduler.run(Turn::new(), async {});
        assert!(request().now_or_never().is_some());

        scheduler.cpu.charge(Duration::from_secs(100));
        assert!(request().now_or_never().is_none());
    }

    fn is_dedicated_thread() -> bool {
        std::thread::current().name() == Some("dedicated-guest")
    }

    /// Fills each turn with answers, until the guest is on a dedicated thread or has left it.
    async fn answer_until_dedicated(net: &TaskNet, is_dedicated: bool) {
        poll_fn(|cx| {
            if is_dedicated_thread() == is_dedicated {
                return Poll::Ready(());
            }
            net.count_answer();
            cx.waker().wake_by_ref();
            Poll::Pending
        })
        .await;
    }

    async fn in_time<T>(future: impl Future<Output = T>) -> T {
        let finished = tokio::time::timeout(Duration::from_secs(60), future);
        finished.await.unwrap()
    }

    #[tokio::test]
    async fn a_guest_has_a_dedicated_thread_only_while_it_is_saturated() {
        let (scheduler, _) = scheduler(0);
        let net = scheduler.net.clone();
        in_time(scheduler.run(Turn::new(), async move {
            answer_until_dedicated(&net, true).await;
            poll_fn(|_| match is_dedicated_thread() {
                true => Poll::Pending,
                false => Poll::Ready(()),
            })
            .await;
        }))
        .await;

        assert!(scheduler.dedicated.lease(TaskId(1)).is_some());
        scheduler.dedicated.close();
    }

    #[tokio::test]
    async fn a_saturated_guest_leaves_its_dedicated_thread_for_another_task() {
        let (scheduler, _) = scheduler(0);
        let (net, dedicated) = (scheduler.net.clone(), scheduler.dedicated.clone());
        in_time(scheduler.run(Turn::new(), async move {
            answer_until_dedicated(&net, true).await;
            assert!(dedicated.lease(TaskId(2)).is_none());
            answer_until_dedicated(&net, false).await;
        }))
        .await;

        scheduler.dedicated.close();
    }

    #[tokio::test]
    async fn a_killed_task_leaves_its_dedicated_thread() {
        let (scheduler, mut exit) = scheduler(0);
        let (net, dedicated) = (scheduler.net.clone(), scheduler.dedicated.clone());
        let (moved, has_moved) = oneshot::channel();
        let running = tokio::spawn(scheduler.run(Turn::new(), async move {
            answer_until_dedicated(&net, true).await;
            moved.send(()).unwrap();
            answer_until_dedicated(&net, false).await;
        }));
        drop(scheduler);

        in_time(has_moved).await.unwrap();
        running.abort();
        in_time(exit.wait_for(Option::is_some)).await.unwrap();
        dedicated.close();
    }

    #[tokio::test]
    async fn a_killed_task_ends_only_when_its_turn_in_the_background_has_ended() {
        let (scheduler, mut exit) = scheduler(0);
        let (blocks, is_blocked) = oneshot::channel();
        let (release, released) = std::sync::mpsc::channel::<()>();
        let load = scheduler.load.clone();
        let running = tokio::spawn(scheduler.run(Turn::new(), async move {
            while !is_low_priority_thread() {
                load.add(Duration::from_secs(1));
                tokio::task::yield_now().await;
            }
            blocks.send(()).unwrap();
            released.recv().ok();
        }));
        drop(scheduler);

        is_blocked.await.unwrap();
        running.abort();
        assert!(running.await.unwrap_err().is_cancelled());
        assert_eq!(*exit.borrow(), None);

        drop(release);
        exit.wait_for(Option::is_some).await.unwrap();
    }
}
