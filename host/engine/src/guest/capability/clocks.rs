//! `wasi:clocks/monotonic-clock` of WASI 0.2 and 0.3, with precise timers (see `cpu/alarm.rs`).
//!
//! wasmtime-wasi implements the wall clock.
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use wasmtime::component::{Accessor, HasData, Resource, ResourceTable};
use wasmtime_wasi::p2::bindings::clocks::monotonic_clock as p2;
use wasmtime_wasi::p3::bindings::clocks::{monotonic_clock as p3, types};
use wasmtime_wasi_io::poll::{DynPollable, Pollable, subscribe};

use crate::cpu::alarm::{Alarm, Queue};

/// The number of consecutive waits of WASI 0.3 that can end without yielding.
const IMMEDIATE_WAITS_MAX: u32 = 64;

/// The monotonic clock of one store. It counts nanoseconds since the store was created.
pub struct Clock {
    origin: Instant,
    alarms: Arc<Queue>,
    /// The number of waits of WASI 0.3 since the last one that yielded.
    immediate_waits: u32,
}

impl Clock {
    /// Length of a clock tick, in nanoseconds.
    const RESOLUTION_NS: u64 = 1;

    pub fn new(alarms: Arc<Queue>) -> Clock {
        Clock {
            origin: Instant::now(),
            alarms,
            immediate_waits: 0,
        }
    }

    fn now(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Returns a wait that ends when the clock shows `mark`.
    fn at(&self, mark: u64) -> Wait {
        self.wait(self.origin.checked_add(Duration::from_nanos(mark)))
    }

    fn after(&self, nanos: u64) -> Wait {
        self.wait(Instant::now().checked_add(Duration::from_nanos(nanos)))
    }

    /// Makes a wait of WASI 0.3 ready at once if its time has passed. A long series of such waits
    /// still yields now and then, so that a loop does not block the other work of its guest.
    fn skip_yield(&mut self, wait: Wait) -> Wait {
        if matches!(wait, Wait::Over { .. }) && self.immediate_waits < IMMEDIATE_WAITS_MAX {
            self.immediate_waits += 1;
            return Wait::Over { yielded: true };
        }

        self.immediate_waits = 0;
        wait
    }

    /// `None` means a time that is too far away to be represented.
    fn wait(&self, until: Option<Instant>) -> Wait {
        match until {
            Some(until) if until <= Instant::now() => Wait::Over { yielded: false },
            Some(until) => Wait::Until(self.alarms.at(until)),
            None => Wait::Forever,
        }
    }
}

/// The clock and the resource table of a store, for the duration of one host call.
pub struct ClockView<'a> {
    pub clock: &'a mut Clock,
    pub table: &'a mut ResourceTable,
}

/// Marker for the linker: host functions that are linked with it receive a `ClockView`.
pub(crate) struct Clocks;

impl HasData for Clocks {
    type Data<'a> = ClockView<'a>;
}

enum Wait {
    /// The time has passed already. The first wait yields once, so that a guest that polls in a
    /// loop does not block the event that it polls for.
    Over {
        yielded: bool,
    },
    Until(Alarm),
    /// The time is too far away to be represented.
    Forever,
}

#[wasmtime_wasi::async_trait]
impl Pollable for Wait {
    async fn ready(&mut self) {
        match self {
            Wait::Over { yielded: true } => {}
            Wait::Over { yielded } => {
                *yielded = true;
                yield_now().await;
            }
            Wait::Until(alarm) => alarm.await,
            Wait::Forever => std::future::pending().await,
        }
    }
}

/// Unlike Tokio's function, this wakes the guest at once. The CPU scheduler then sees that it does not
/// wait for anything.
async fn yield_now() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

impl p2::Host for ClockView<'_> {
    fn now(&mut self) -> wasmtime::Result<p2::Instant> {
        Ok(self.clock.now())
    }

    fn resolution(&mut self) -> wasmtime::Result<p2::Duration> {
        Ok(Clock::RESOLUTION_NS)
    }

    fn subscribe_instant(&mut self, when: p2::Instant) -> wasmtime::Result<Resource<DynPollable>> {
        let wait = self.table.push(self.clock.at(when))?;
        subscribe(self.table, wait)
    }

    fn subscribe_duration(
        &mut self,
        duration: p2::Duration,
    ) -> wasmtime::Result<Resource<DynPollable>> {
        let wait = self.table.push(self.clock.after(duration))?;
        subscribe(self.table, wait)
    }
}

impl types::Host for ClockView<'_> {}

impl p3::Host for ClockView<'_> {
    fn now(&mut self) -> wasmtime::Result<p3::Mark> {
        Ok(self.clock.now())
    }

    fn get_resolution(&mut self) -> wasmtime::Result<types::Duration> {
        Ok(Clock::RESOLUTION_NS)
    }
}

impl<T> p3::HostWithStore<T> for Clocks {
    async fn wait_until(store: &Accessor<T, Self>, when: p3::Mark) -> wasmtime::Result<()> {
        let mut wait = store.with(|mut access| {
            let clock = access.get().clock;
            clock.skip_yield(clock.at(when))
        });
        wait.ready().await;
        Ok(())
    }

    async fn wait_for(
        store: &Accessor<T, Self>,
        duration: types::Duration,
    ) -> wasmtime::Result<()> {
        let mut wait = store.with(|mut access| {
            let clock = access.get().clock;
            clock.skip_yield(clock.after(duration))
        });
        wait.ready().await;
        Ok(())
    }
}
