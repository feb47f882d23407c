//! A turn: it begins when a guest gets a thread, and ends when the guest yields the thread.
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use wasmtime::{AsContextMut, UpdateDeadline};

use crate::limits::{OVERDUE_HOST_CALLS_MAX, TURN_MIN, TURN_TICKS_MAX};

/// The start time of the current turn of a store. The CPU scheduler and the epoch callback of the store
/// share it.
pub struct Turn {
    origin: Instant,
    began_ns: AtomicU64,
    /// The tick at which the turn began, or at which the guest last checked the epoch.
    checked_tick: AtomicU64,
    overdue_host_calls: AtomicU32,
    is_interrupted: AtomicBool,
    is_in_call: AtomicBool,
    is_waiting: AtomicBool,
}

impl Turn {
    pub fn new() -> Arc<Turn> {
        Arc::new(Turn {
            origin: Instant::now(),
            began_ns: AtomicU64::new(0),
            checked_tick: AtomicU64::new(0),
            overdue_host_calls: AtomicU32::new(0),
            is_interrupted: AtomicBool::new(false),
            is_in_call: AtomicBool::new(false),
            is_waiting: AtomicBool::new(false),
        })
    }

    pub(super) fn begin(&self, now: Instant, tick: u64) {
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

    /// Makes the guest yield as soon as it runs again, so that other work of its task comes first.
    pub fn interrupt(&self, mut store: impl AsContextMut) {
        self.is_interrupted.store(true, Ordering::Relaxed);
        store.as_context_mut().set_epoch_deadline(0);
    }

    /// Reports whether the guest was interrupted, and lets it continue.
    pub fn take_interruption(&self) -> bool {
        self.is_interrupted.swap(false, Ordering::Relaxed)
    }

    pub fn set_in_call(&self, is_in_call: bool) {
        self.is_in_call.store(is_in_call, Ordering::Relaxed);
    }

    /// Reports whether a call into the guest has not returned yet. Such a call keeps others out of its instance.
    pub fn is_in_call(&self) -> bool {
        self.is_in_call.load(Ordering::Relaxed)
    }

    pub(super) fn set_waiting(&self, is_waiting: bool) {
        self.is_waiting.store(is_waiting, Ordering::Relaxed);
    }

    /// Reports whether the guest waits for something else than the CPU.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting.load(Ordering::Relaxed)
    }

    /// Whether the guest was running when this tick came. After a pause, it notices a tick that it has missed.
    pub fn has_run_into(&self, tick: u64) -> bool {
        tick > self.checked_tick.load(Ordering::Relaxed)
    }

    /// Decides at a tick whether the guest continues. It does if its turn has only just begun.
    /// Otherwise it yields to other guests.
    pub fn at_tick(&self, tick: u64) -> UpdateDeadline {
        self.checked(tick);

        let began = Duration::from_nanos(self.began_ns.load(Ordering::Relaxed));
        let is_interrupted = self.is_interrupted.load(Ordering::Relaxed);
        if !is_interrupted && self.origin.elapsed().saturating_sub(began) < TURN_MIN {
            UpdateDeadline::Continue(1)
        } else {
            UpdateDeadline::Yield(1)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
