//! Keeps tasks with many instances, memories or tables from exhausting the pool of instances.
//!
//! Each task has one slot of the pool, with the memory and the tables that an ordinary component needs.
//! A task that needs more takes them from a surplus. If the surplus is used up, ordinary components
//! still start, and a WASI 0.2 task still handles one request at a time.
use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::capacity::Capacity;
use crate::error::EngineError;
use crate::limits::{MEMORIES_PER_COMPONENT_MAX, POOL_TABLES_PER_SLOT, TABLES_PER_COMPONENT_MAX};

/// The memories and tables that each instance of a component needs.
#[derive(Clone, Copy)]
pub struct Needs {
    memories: u32,
    tables: u32,
}

/// The slots, memories and tables of the pool that belong to no task. Clones share them.
#[derive(Clone)]
pub struct Surplus {
    slots: Arc<Semaphore>,
    memories: Arc<Semaphore>,
    tables: Arc<Semaphore>,
}

/// The part of the pool that one task can use.
pub struct TaskShare {
    own_slot: Arc<Semaphore>,
    surplus: Surplus,
}

/// The part of the pool that one instance uses, until it is dropped.
pub struct PoolShare {
    _slot: OwnedSemaphorePermit,
    _memories: Option<OwnedSemaphorePermit>,
    _tables: Option<OwnedSemaphorePermit>,
}

impl Needs {
    /// Fails if the component needs more than any component may have.
    pub fn of(component: &wasmtime::component::Component) -> Result<Needs, EngineError> {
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
    pub fn new(capacity: Capacity) -> Surplus {
        Surplus {
            slots: Arc::new(Semaphore::new(capacity.surplus_slots() as usize)),
            memories: Arc::new(Semaphore::new(capacity.surplus_memories() as usize)),
            tables: Arc::new(Semaphore::new(capacity.surplus_tables() as usize)),
        }
    }

    pub fn for_task(&self) -> TaskShare {
        TaskShare {
            own_slot: Arc::new(Semaphore::new(1)),
            surplus: self.clone(),
        }
    }
}

impl TaskShare {
    pub fn take(&self, needs: Needs) -> Result<PoolShare, EngineError> {
        let surplus = &self.surplus;
        let own_slot = self.own_slot.clone().try_acquire_owned();
        let Ok(slot) = own_slot.or_else(|_| surplus.slots.clone().try_acquire_owned()) else {
            let reason = "too many WASI 0.2 requests run on this node: add nodes".into();
            return Err(EngineError::Full { reason });
        };

        let more_tables = needs.tables.saturating_sub(POOL_TABLES_PER_SLOT);
        Ok(PoolShare {
            _slot: slot,
            _memories: take(&surplus.memories, needs.memories.saturating_sub(1))?,
            _tables: take(&surplus.tables, more_tables)?,
        })
    }
}

fn take(surplus: &Arc<Semaphore>, count: u32) -> Result<Option<OwnedSemaphorePermit>, EngineError> {
    if count == 0 {
        return Ok(None);
    }
    match surplus.clone().try_acquire_many_owned(count) {
        Ok(permit) => Ok(Some(permit)),
        Err(_) => Err(EngineError::Full {
            reason: "too many of its instances have several memories or tables: add nodes".into(),
        }),
    }
}
