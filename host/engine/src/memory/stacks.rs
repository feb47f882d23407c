//! Counts the stacks of an instance.
//!
//! A call into a guest keeps its stack until it returns. The parts of a composed component can call
//! each other asynchronously, so one instance can have many calls at a time. The host cannot see how
//! much of a stack a guest has filled, so each one counts with its maximum size.
use super::budget::StoreMemory;
use super::pool_share::PoolShare;
use crate::limits::CALLS_PER_INSTANCE_FREE;

/// The calls into one instance.
#[derive(Default)]
pub struct Stacks {
    calls: u32,
    /// The additional stacks that the instance has needed so far. They count until it ends.
    counted: u32,
    /// Whether a call has begun since the last [`Stacks::take_progress`].
    has_entered: bool,
}

impl Stacks {
    /// Returns false if a call waits on its stack, and no other has begun since the last time. Such a call
    /// can keep all others out.
    pub fn take_progress(&mut self) -> bool {
        std::mem::take(&mut self.has_entered) || self.calls == 0
    }

    /// Counts a call that begins. Returns the trap for a call that has no room for its stack.
    pub fn enter(
        &mut self,
        memory: &mut StoreMemory,
        pool: &mut PoolShare,
    ) -> wasmtime::Result<()> {
        self.calls += 1;
        self.has_entered = true;
        if self.calls <= CALLS_PER_INSTANCE_FREE + self.counted {
            return Ok(());
        }

        if !memory.take_stack() {
            wasmtime::bail!("out of memory: {} calls need a stack", self.calls);
        }
        pool.take_stack()?;
        self.counted += 1;
        Ok(())
    }

    pub fn has_calls(&self) -> bool {
        self.calls > 0
    }

    pub fn leave(&mut self) {
        self.calls = self.calls.saturating_sub(1);
    }
}
