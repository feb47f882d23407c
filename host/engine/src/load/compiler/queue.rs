//! Limits the compiler processes, so that components that compile slowly do not block the others.
//!
//! Each component starts with a permit for a short compilation. If it needs longer, it changes to a
//! permit for a long one. If none is free, its process ends, and starts again when one is.
use std::sync::Arc;

use parking_lot::{Condvar, Mutex};

use super::CompilerCommand;
use crate::cpu::scheduler::Cores;
use crate::cpu::ticker::Pulse;
use crate::error::EngineError;
use crate::limits::{COMPILATIONS_LONG_MAX, COMPILATIONS_SHORT_MAX};
use crate::load::config::Allocation;

pub(crate) struct Queue {
    command: CompilerCommand,
    pulse: Arc<Pulse>,
    short: Permits,
    long: Permits,
}

/// A semaphore for threads that may block.
struct Permits {
    free: Mutex<usize>,
    released: Condvar,
}

struct Permit<'a>(&'a Permits);

impl Queue {
    pub(crate) fn new(command: CompilerCommand, pulse: Arc<Pulse>) -> Queue {
        Queue {
            command,
            pulse,
            short: Permits::new(COMPILATIONS_SHORT_MAX),
            long: Permits::new(COMPILATIONS_LONG_MAX),
        }
    }

    pub(crate) fn compile(
        &self,
        allocation: Allocation,
        read: impl Fn() -> Result<Vec<u8>, EngineError>,
    ) -> Result<Vec<u8>, EngineError> {
        let mut permit = Some(self.short.take());
        let change_permit = || {
            permit = self.long.try_take();
            permit.is_some()
        };
        if let Some(result) = self
            .command
            .run(&read()?, allocation, self.cores(), change_permit)
        {
            return result;
        }

        let _permit = self.long.take();
        let result = self
            .command
            .run(&read()?, allocation, self.cores(), || true);
        result.expect("a process that may continue has a result")
    }

    /// Under load, a low priority is not enough for the requests of the tasks (decision 23).
    fn cores(&self) -> Cores {
        match self.pulse.is_under_load() {
            true => Cores::AllButOne,
            false => Cores::All,
        }
    }
}

impl Permits {
    fn new(count: usize) -> Permits {
        Permits {
            free: Mutex::new(count),
            released: Condvar::new(),
        }
    }

    fn take(&self) -> Permit<'_> {
        let mut free = self.free.lock();
        self.released.wait_while(&mut free, |free| *free == 0);
        *free -= 1;
        Permit(self)
    }

    fn try_take(&self) -> Option<Permit<'_>> {
        let mut free = self.free.lock();
        *free = free.checked_sub(1)?;
        Some(Permit(self))
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        *self.0.free.lock() += 1;
        self.0.released.notify_one();
    }
}
