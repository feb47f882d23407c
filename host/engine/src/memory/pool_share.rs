//! Keeps tasks with many instances, memories, tables or stacks from exhausting the pool of instances.
//!
//! Each task has one slot of the pool, with the memory and the tables that an ordinary component needs.
//! A task that needs more takes them from a surplus. If the surplus is used up, ordinary components
//! still start, and a WASI 0.2 task still handles one request at a time. Concurrent requests can take
//! only half of the memories, tables and stacks of the surplus.
use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::capacity::Capacity;
use crate::error::EngineError;
use crate::limits::{MEMORIES_PER_COMPONENT_MAX, POOL_TABLES_PER_SLOT, TABLES_PER_COMPONENT_MAX};

const SURPLUS_USED: &str = "too many of its instances have several memories or tables";

/// The memories and tables that each instance of a component needs.
#[derive(Clone, Copy)]
pub(crate) struct Needs {
    memories: u32,
    tables: u32,
}

/// The slots, memories, tables and stacks of the pool that belong to no task. Clones share them.
#[derive(Clone)]
pub(crate) struct Surplus {
    slots: Arc<Semaphore>,
    memories: Arc<Semaphore>,
    tables: Arc<Semaphore>,
    stacks: Arc<Semaphore>,
    /// The parts of the memories, tables and stacks that concurrent requests can take.
    request_memories: Arc<Semaphore>,
    request_tables: Arc<Semaphore>,
    request_stacks: Arc<Semaphore>,
}

/// The part of the pool that one task can use.
pub(crate) struct TaskShare {
    own_slot: Arc<Semaphore>,
    surplus: Surplus,
}

/// The part of the pool that one instance uses, until it is dropped.
pub struct PoolShare {
    surplus: Surplus,
    /// Whether another instance has the slot of the task.
    is_additional: bool,
    permits: Vec<OwnedSemaphorePermit>,
}

impl Needs {
    /// Fails if the component needs more than any component may have.
    pub(crate) fn of(component: &wasmtime::component::Component) -> Result<Needs, EngineError> {
        // The numbers are only unknown if the component imports a module. It cannot be linked then.
        let (memories, tables) = match component.resources_required() {
            Some(required) => (required.num_memories, required.num_tables),
            None => (0, 0),
        };

        for (what, count, limit) in [
            ("memories", memories, MEMORIES_PER_COMPONENT_MAX),
            ("tables", tables, TABLES_PER_COMPONENT_MAX),
        ] {
            if count > limit {
                let reason = format!("it has {count} {what}, and the limit is {limit}");
                return Err(EngineError::TooComplex { reason });
            }
        }
        Ok(Needs { memories, tables })
    }
}

impl Surplus {
    pub(crate) fn new(capacity: Capacity) -> Surplus {
        let semaphore = |permits: u32| Arc::new(Semaphore::new(permits as usize));
        Surplus {
            slots: semaphore(capacity.surplus_slots()),
            memories: semaphore(capacity.surplus_memories()),
            tables: semaphore(capacity.surplus_tables()),
            stacks: semaphore(capacity.surplus_stacks()),
            request_memories: semaphore(capacity.surplus_memories() / 2),
            request_tables: semaphore(capacity.surplus_tables() / 2),
            request_stacks: semaphore(capacity.surplus_stacks() / 2),
        }
    }

    pub(crate) fn for_task(&self) -> TaskShare {
        TaskShare {
            own_slot: Arc::new(Semaphore::new(1)),
            surplus: self.clone(),
        }
    }
}

impl TaskShare {
    pub(crate) fn take(&self, needs: Needs) -> Result<PoolShare, EngineError> {
        let surplus = &self.surplus;
        let more_memories = needs.memories.saturating_sub(1);
        let more_tables = needs.tables.saturating_sub(POOL_TABLES_PER_SLOT);

        let mut share = PoolShare {
            surplus: surplus.clone(),
            is_additional: false,
            permits: Vec::new(),
        };

        if share.take(&self.own_slot, 1).is_none() {
            share.is_additional = true;
            let taken = share.take(&surplus.slots, 1);
            taken.ok_or_else(|| full("too many WASI 0.2 requests run on this node"))?;

            let taken = share.take(&surplus.request_memories, more_memories);
            let taken = taken.and(share.take(&surplus.request_tables, more_tables));
            taken.ok_or_else(|| full(SURPLUS_USED))?;
        }

        let taken = share.take(&surplus.memories, more_memories);
        let taken = taken.and(share.take(&surplus.tables, more_tables));
        taken.ok_or_else(|| full(SURPLUS_USED))?;
        Ok(share)
    }
}

impl PoolShare {
    /// Reports whether the task already had an instance.
    pub fn is_additional(&self) -> bool {
        self.is_additional
    }

    /// Takes one more stack than a slot has.
    pub fn take_stack(&mut self) -> Result<(), EngineError> {
        let surplus = self.surplus.clone();
        let taken = self.take(&surplus.request_stacks, u32::from(self.is_additional));
        let taken = taken.and_then(|()| self.take(&surplus.stacks, 1));
        taken.ok_or_else(|| full("too many of its instances have several stacks"))
    }

    fn take(&mut self, from: &Arc<Semaphore>, count: u32) -> Option<()> {
        if count > 0 {
            self.permits
                .push(from.clone().try_acquire_many_owned(count).ok()?);
        }
        Some(())
    }
}

fn full(reason: &str) -> EngineError {
    let reason = format!("{reason}: add nodes");
    EngineError::Full { reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_requests_leave_memories_for_other_tasks() {
        let surplus = Surplus::new(Capacity::of_host(1 << 30));
        let needs = Needs {
            memories: 5,
            tables: 0,
        };

        let greedy = surplus.for_task();
        let requests: Vec<_> = std::iter::from_fn(|| greedy.take(needs).ok()).collect();
        assert!(requests.len() > 1);
        assert!(surplus.for_task().take(needs).is_ok());
    }
}
