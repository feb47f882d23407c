//! A future that runs guest code. It takes turns, and moves between the foreground, the background and a
//! dedicated thread.
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use minicloud_mount::Waiting;
use tokio::sync::oneshot;
use tokio::task::coop;
use tokio_util::task::AbortOnDropHandle;

use super::dedicated::Lease;
use super::file_turns::{FileTurn, synced_for};
use super::load::Work;
use super::saturation::Saturation;
use super::{CpuScheduler, Next, Signal, Turn};
use crate::cpu::meter::thread_time;
use crate::limits::{CREDIT_PER_ANSWER, SATURATED_LINGER, TURN_MIN};

/// A guest keeps the same waker on every thread.
pub(super) struct Guest<T> {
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
    Suspended(Waiting),
}

impl<T: Send + 'static> Guest<T> {
    pub(super) fn new(
        future: Pin<Box<dyn Future<Output = T> + Send>>,
        turn: Arc<Turn>,
        scheduler: Arc<CpuScheduler>,
    ) -> Guest<T> {
        let signal = Arc::new(Signal::default());
        Guest {
            future,
            waker: Waker::from(signal.clone()),
            signal,
            turn,
            ready_at: Instant::now(),
            saturation: Saturation::default(),
            scheduler,
        }
    }

    pub(super) async fn run(mut self) -> T {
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

        let is_busy = self.scheduler.load.is_high_at(self.ready_at);
        let file_turn = self.scheduler.file_turns.take();
        let outcome;
        if is_busy || file_turn.is_some() {
            (self, outcome) = self.take_turns_in_pool(file_turn).await;
        } else {
            outcome = self.take_turn();
        }

        match outcome {
            Outcome::Done(output) => return ControlFlow::Break(output),
            Outcome::Waiting => {
                self.turn.set_waiting(true);
                self.ready_at = self.signal.woken().await;
                self.turn.set_waiting(false);
            }
            Outcome::Computing => tokio::task::yield_now().await,
            Outcome::Suspended(resumed) => {
                resumed.await;
                self.ready_at = Instant::now();
            }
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

    /// Returns when the guest no longer computes, has to wait for its CPU limit, or belongs in another
    /// pool. If this future is dropped, the guest is dropped before its next turn.
    async fn take_turns_in_pool(self, file_turn: Option<FileTurn>) -> (Self, Outcome<T>) {
        let CpuScheduler {
            net,
            load,
            background,
            file_turns,
            ..
        } = &*self.scheduler;
        let (task, is_busy) = (net.task(), load.is_high_at(self.ready_at));
        let pool = Arc::clone(match (&file_turn, is_busy) {
            (Some(_), false) => &file_turns.normal,
            (Some(_), true) => &file_turns.background,
            (None, _) => background,
        });
        let (sender, returned) = oneshot::channel();
        let mut job = Some((self, sender, file_turn));

        pool.push(task, move || {
            let Some((mut guest, sender, file_turn)) = job.take() else {
                return Next::Done;
            };
            if sender.is_closed() {
                return Next::Cancelled;
            }

            let mut turn = || catch_unwind(AssertUnwindSafe(|| guest.take_turn()));
            let (outcome, stays) = match &file_turn {
                Some(file_turn) => file_turn.run(turn),
                None => (turn(), !guest.scheduler.file_turns.is_wanted()),
            };
            let is_computing = matches!(outcome, Ok(Outcome::Computing));
            let has_priority = is_busy || !guest.scheduler.load.is_high_at(guest.ready_at);
            if stays && is_computing && has_priority && guest.scheduler.cpu.wait().is_zero() {
                job = Some((guest, sender, file_turn));
                return Next::Again;
            }

            drop(file_turn);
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
        if used >= TURN_MIN || synced_for().is_some() {
            used = thread_time().saturating_sub(cpu_before);
        }

        let work = Work {
            ready_at: std::mem::replace(&mut self.ready_at, ended_at)
                + synced_for().unwrap_or_default(),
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
            if let Some(resumed) = self.scheduler.suspension() {
                return Outcome::Suspended(resumed);
            }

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
