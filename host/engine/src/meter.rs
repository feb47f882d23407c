//! The CPU time of a task: measured for `usage`, limited for `--limit-cpu`.
//!
//! Every future that runs guest code is wrapped in `Metered`, which also reports to the ticker when
//! a guest runs. A *turn* is one poll of such a future: it begins when the guest gets a thread, and
//! ends when the guest yields the thread.
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use minicloud_net::TaskNet;
use parking_lot::Mutex;
use tokio::time::Sleep;
use wasmtime::UpdateDeadline;

use crate::limits::{CPU_BURST, OVERDUE_HOST_CALLS_MAX, TURN_MIN, TURN_TICKS_MAX};
use crate::ticker::Pulse;

/// The CPU time of one task, summed over all its instances and its file-system calls.
pub struct CpuMeter {
    started: Instant,
    used_ns: AtomicU64,
    /// `None` if the CPU time is not limited.
    limit: Option<CpuLimit>,
}

impl CpuMeter {
    /// `limit_millis` is in thousandths of a core. 0 means no limit.
    pub fn new(limit_millis: u32) -> CpuMeter {
        CpuMeter {
            started: Instant::now(),
            used_ns: AtomicU64::new(0),
            limit: (limit_millis > 0).then(|| CpuLimit::new(limit_millis)),
        }
    }

    pub fn used(&self) -> Duration {
        Duration::from_nanos(self.used_ns.load(Ordering::Relaxed))
    }

    /// Counts the network traffic of a task that has a limit. This time is only an estimate, so it
    /// does not appear in the usage of other tasks.
    pub fn charge_traffic(&self, net: &TaskNet) {
        let Some(limit) = &self.limit else {
            return;
        };

        let total_ns = net.cpu_time().as_nanos() as u64;
        let counted_ns = limit.traffic_ns.fetch_max(total_ns, Ordering::Relaxed);
        if total_ns > counted_ns {
            self.charge(Duration::from_nanos(total_ns - counted_ns));
        }
    }

    pub fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    /// Counts CPU time that the task has just used. Returns how long it has to wait before it uses more.
    pub fn charge(&self, used: Duration) -> Duration {
        self.used_ns
            .fetch_add(used.as_nanos() as u64, Ordering::Relaxed);
        match &self.limit {
            Some(limit) => limit.charge(used, self.uptime()),
            None => Duration::ZERO,
        }
    }
}

/// A CPU limit, as a virtual clock.
///
/// Each turn advances the clock by the turn's length divided by the task's share of a core. While
/// the clock is ahead of real time, the task waits.
struct CpuLimit {
    limit_millis: u32,
    /// The virtual clock, as time since the start of the task.
    clock: Mutex<Duration>,
    /// The time for network traffic that the clock contains.
    traffic_ns: AtomicU64,
}

impl CpuLimit {
    fn new(limit_millis: u32) -> CpuLimit {
        CpuLimit {
            limit_millis,
            clock: Mutex::new(Duration::ZERO),
            traffic_ns: AtomicU64::new(0),
        }
    }

    /// Counts a turn that ended at `now`. Returns how long the task has to wait.
    fn charge(&self, turn: Duration, now: Duration) -> Duration {
        let mut clock = self.clock.lock();
        // The clock is at most `CPU_BURST` behind real time, so an idle task cannot save up more
        // than that.
        let start = (*clock).max(now.saturating_sub(CPU_BURST));
        *clock = start + turn * 1000 / self.limit_millis;
        clock.saturating_sub(now)
    }
}

/// The start time of the current turn of a store. The store's `Metered` future and its epoch
/// callback share it.
pub struct Turn {
    origin: Instant,
    began_ns: AtomicU64,
    /// The tick at which the turn began, or at which the guest last checked the epoch.
    checked_tick: AtomicU64,
    overdue_host_calls: AtomicU32,
}

impl Turn {
    pub fn new() -> Arc<Turn> {
        Arc::new(Turn {
            origin: Instant::now(),
            began_ns: AtomicU64::new(0),
            checked_tick: AtomicU64::new(0),
            overdue_host_calls: AtomicU32::new(0),
        })
    }

    fn begin(&self, now: Instant, tick: u64) {
        let began = now.saturating_duration_since(self.origin);
        self.began_ns
            .store(began.as_nanos() as u64, Ordering::Relaxed);
        self.checked(tick);
    }

    fn checked(&self, tick: u64) {
        self.checked_tick.store(tick, Ordering::Relaxed);
        self.overdue_host_calls.store(0, Ordering::Relaxed);
    }

    /// Returns the trap for a guest that keeps its thread. wasmtime does not check the epoch at a call
    /// of the host, so a guest can make any number of them in one turn.
    pub fn after_host_call(&self, tick: u64) -> wasmtime::Result<()> {
        let ticks = tick.saturating_sub(self.checked_tick.load(Ordering::Relaxed));
        if ticks > TURN_TICKS_MAX
            && self.overdue_host_calls.fetch_add(1, Ordering::Relaxed) >= OVERDUE_HOST_CALLS_MAX
        {
            wasmtime::bail!("the component calls the host so that it cannot be interrupted");
        }
        Ok(())
    }

    /// Decides at a tick whether the guest continues. It does if its turn has only just begun.
    /// Otherwise it yields to other guests.
    pub fn at_tick(&self, tick: u64) -> UpdateDeadline {
        self.checked(tick);

        let began = Duration::from_nanos(self.began_ns.load(Ordering::Relaxed));
        if self.origin.elapsed().saturating_sub(began) < TURN_MIN {
            UpdateDeadline::Continue(1)
        } else {
            UpdateDeadline::Yield(1)
        }
    }
}

/// A future that runs guest code, with its CPU time measured and limited.
pub struct Metered<T> {
    future: Pin<Box<dyn Future<Output = T> + Send>>,
    meter: Arc<CpuMeter>,
    turn: Arc<Turn>,
    pulse: Arc<Pulse>,
    /// The wait that the CPU limit imposes before the next turn.
    wait: Option<Pin<Box<Sleep>>>,
}

impl<T> Metered<T> {
    pub fn new(
        future: impl Future<Output = T> + Send + 'static,
        meter: Arc<CpuMeter>,
        turn: Arc<Turn>,
        pulse: Arc<Pulse>,
    ) -> Self {
        // A short request of WASI 0.2 ends in its first turn. It would never wait for the limit.
        let wait = meter.charge(Duration::ZERO);

        Metered {
            future: Box::pin(future),
            meter,
            turn,
            pulse,
            wait: (!wait.is_zero()).then(|| Box::pin(tokio::time::sleep(wait))),
        }
    }

    /// Runs one turn of the guest. Also returns how long it has to wait before the next one.
    fn take_turn(&mut self, cx: &mut Context<'_>) -> (Poll<T>, Duration) {
        let running = self.pulse.enter();
        let began = Instant::now();
        self.turn.begin(began, self.pulse.ticks());
        let poll = self.future.as_mut().poll(cx);
        drop(running);
        (poll, self.meter.charge(began.elapsed()))
    }
}

impl<T> Future for Metered<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        loop {
            if let Some(wait) = &mut self.wait {
                ready!(wait.as_mut().poll(cx));
                self.wait = None;
            }

            let (poll, wait) = self.take_turn(cx);
            if poll.is_ready() || wait.is_zero() {
                return poll;
            }
            self.wait = Some(Box::pin(tokio::time::sleep(wait)));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn with_a_limit_of_half_a_core_a_task_waits_as_long_as_it_ran() {
        let limit = CpuLimit::new(500);
        let mut now = Duration::from_secs(1);
        let mut ran = Duration::ZERO;
        while now < Duration::from_secs(2) {
            let turn = Duration::from_millis(1);
            ran += turn;
            now += turn;
            now += limit.charge(turn, now);
        }

        assert!(
            (490..=520).contains(&ran.as_millis()),
            "ran {ran:?} of one second"
        );
    }

    /// One turn of a WASI 0.3 instance can handle many requests, each of which yields to the next.
    #[test]
    fn a_long_turn_traps_only_if_the_guest_does_not_check_the_epoch() {
        let turn = Turn::new();
        let many_calls =
            |tick| (0..=OVERDUE_HOST_CALLS_MAX).all(|_| turn.after_host_call(tick).is_ok());

        turn.at_tick(1_000);
        assert!(many_calls(1_000 + TURN_TICKS_MAX));
        assert!(!many_calls(1_001 + TURN_TICKS_MAX));
    }

    #[tokio::test]
    async fn a_new_instance_waits_if_its_task_is_above_the_limit() {
        let meter = Arc::new(CpuMeter::new(100));
        let request = || Metered::new(async {}, meter.clone(), Turn::new(), Arc::default());
        assert!(request().now_or_never().is_some());

        meter.charge(Duration::from_secs(100));
        assert!(request().now_or_never().is_none());
    }

    #[test]
    fn an_idle_task_saves_at_most_the_burst() {
        let limit = CpuLimit::new(1000);
        let now = Duration::from_secs(100);
        let turn = Duration::from_millis(5);
        assert_eq!(limit.charge(CPU_BURST, now), Duration::ZERO);
        assert_eq!(limit.charge(turn, now), turn);
    }
}
