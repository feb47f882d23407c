//! Interrupts running guests: advances the epoch of wasmtime every millisecond while a guest runs,
//! and sleeps while none does.
//!
//! `Engine` owns the ticker. The CPU scheduler of each task reports to it when a guest gets a thread and
//! when it yields the thread.
use std::sync::Arc;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread::Thread;
use std::time::Instant;

use parking_lot::Mutex;
use wasmtime::EngineWeak;

use super::activity::Activity;
use crate::error::EngineError;
use crate::limits::{TICK, TICKS_IDLE_MAX};

/// Counts the guests that currently have a thread, and wakes the ticker when a guest starts to run.
#[derive(Default)]
pub struct Pulse {
    running: AtomicUsize,
    ticks: AtomicU64,
    /// Whether a guest has got a thread since the last tick.
    has_entered: AtomicBool,
    activity: Mutex<Activity>,
    /// Whether the ticker sleeps until a guest runs.
    asleep: AtomicBool,
    closed: AtomicBool,
    /// The thread of the ticker.
    thread: OnceLock<Thread>,
}

impl Pulse {
    /// Counts a guest as running until the returned guard is dropped.
    pub fn enter(&self) -> Running<'_> {
        self.running.fetch_add(1, Ordering::SeqCst);
        self.has_entered.store(true, Ordering::Relaxed);
        if self.asleep.load(Ordering::SeqCst) && self.asleep.swap(false, Ordering::SeqCst) {
            self.wake();
        }
        Running(self)
    }

    /// Returns the number of ticks so far. Unlike a clock, it stands still while the process is frozen.
    pub fn ticks(&self) -> u64 {
        self.ticks.load(Ordering::Relaxed)
    }

    pub fn is_under_load(&self) -> bool {
        self.activity.lock().is_under_load(Instant::now())
    }

    fn wake(&self) {
        if let Some(thread) = self.thread.get() {
            thread.unpark();
        }
    }
}

/// The guard of a running guest.
pub struct Running<'a>(&'a Pulse);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.running.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The thread that advances the epoch. Dropping this value ends the thread.
pub(crate) struct Ticker {
    pulse: Arc<Pulse>,
}

impl Ticker {
    pub(crate) fn start(engines: [EngineWeak; 2]) -> Result<Ticker, EngineError> {
        let pulse = Arc::new(Pulse::default());
        let thread_pulse = pulse.clone();
        let thread = std::thread::Builder::new()
            .name("guest-ticker".to_owned())
            .spawn(move || run(&engines, &thread_pulse))
            .map_err(|error| EngineError::Setup {
                reason: format!("cannot start the ticker thread: {error}"),
            })?;
        pulse.thread.get_or_init(|| thread.thread().clone());
        Ok(Ticker { pulse })
    }

    pub(crate) fn pulse(&self) -> &Arc<Pulse> {
        &self.pulse
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.pulse.closed.store(true, Ordering::SeqCst);
        self.pulse.wake();
    }
}

/// The ticker thread.
fn run(engines: &[EngineWeak], pulse: &Pulse) {
    let mut idle_ticks = 0;

    // A guest that still runs when the engine is dropped needs ticks to give up its thread.
    while !pulse.closed.load(Ordering::SeqCst) || pulse.running.load(Ordering::SeqCst) > 0 {
        std::thread::sleep(TICK);
        // A guest that notices the epoch must see the new tick.
        pulse.ticks.fetch_add(1, Ordering::SeqCst);
        for engine in engines.iter().filter_map(EngineWeak::upgrade) {
            engine.increment_epoch();
        }

        let is_running = pulse.running.load(Ordering::SeqCst) > 0;
        if pulse.has_entered.swap(false, Ordering::Relaxed) || is_running {
            pulse.activity.lock().note_run(Instant::now());
        }

        idle_ticks = if is_running { 0 } else { idle_ticks + 1 };
        if idle_ticks > TICKS_IDLE_MAX {
            sleep_until_a_guest_runs(pulse);
            idle_ticks = 0;
        }
    }
}

/// Blocks the ticker thread until a guest runs.
///
/// No wake-up is lost: this function sets `asleep` before it reads `running`, and `Pulse::enter`
/// increments `running` before it reads `asleep`. So at least one of them sees the change of the
/// other.
fn sleep_until_a_guest_runs(pulse: &Pulse) {
    pulse.asleep.store(true, Ordering::SeqCst);
    while pulse.asleep.load(Ordering::SeqCst)
        && pulse.running.load(Ordering::SeqCst) == 0
        && !pulse.closed.load(Ordering::SeqCst)
    {
        std::thread::park();
    }
    pulse.asleep.store(false, Ordering::SeqCst);
}
