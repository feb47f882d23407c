//! The configuration of wasmtime: WebAssembly proposals, memory allocation and the size of the
//! instance pool.
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use wasmtime::{
    Collector, Config, InstanceAllocationStrategy, PoolingAllocationConfig, WasmBacktraceDetails,
};

use crate::error::EngineError;
use crate::limits::{
    COMPACT_GROWTH_BYTES, COMPACT_GUARD_BYTES, COMPACT_MEMORY_BYTES,
    CORE_INSTANCES_PER_COMPONENT_MAX, GUEST_STACK_BYTES, POOL_TABLES_PER_SLOT, POOL_WARM_SLOTS,
    STACK_RESIDENT_BYTES, TABLE_ELEMENTS_PER_TABLE_MAX, TABLE_RESIDENT_BYTES,
};
use crate::memory::capacity::Capacity;
use crate::memory::recycling::{RecycledMemories, RecycledStacks};

/// Where the memories and stacks of instances come from. Each choice needs its own machine code.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Allocation {
    Pool,
    /// See [`crate::memory::recycling`].
    Recycling,
    /// See [`crate::memory::address_space`].
    Compact,
}

impl Allocation {
    /// Returns the name with which a node tells its compiler process the allocation.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Allocation::Pool => "pool",
            Allocation::Recycling => "recycling",
            Allocation::Compact => "compact",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Allocation> {
        [Allocation::Pool, Allocation::Recycling, Allocation::Compact]
            .into_iter()
            .find(|allocation| allocation.name() == name)
    }
}

/// The engines of wasmtime.
#[derive(Clone)]
pub(crate) struct Engines {
    /// Can run every component.
    pub general: wasmtime::Engine,
    /// The allocation of `general`.
    pub allocation: Allocation,
    pub recycling: wasmtime::Engine,
}

impl Engines {
    pub(crate) fn new(capacity: Capacity) -> Result<Engines, EngineError> {
        let (general, allocation) = match capacity.warning() {
            None => (pooled(capacity)?, Allocation::Pool),
            Some(warning) => {
                tracing::warn!("{warning}");
                (build(&compact())?, Allocation::Compact)
            }
        };

        Ok(Engines {
            general,
            allocation,
            recycling: build(&recycling())?,
        })
    }

    pub(crate) fn get(&self, allocation: Allocation) -> &wasmtime::Engine {
        match allocation {
            Allocation::Pool | Allocation::Compact => &self.general,
            Allocation::Recycling => &self.recycling,
        }
    }
}

/// Creates an engine that reserves no memory, and compiles the same code as the one for this allocation.
pub(crate) fn for_compiler(allocation: Allocation) -> Result<wasmtime::Engine, EngineError> {
    match allocation {
        Allocation::Pool => build(&base()),
        Allocation::Recycling => build(&recycling()),
        Allocation::Compact => build(&compact()),
    }
}

/// Creates an engine with a pool of instances. If the host cannot reserve the memory of the pool,
/// each instance is allocated on demand.
fn pooled(capacity: Capacity) -> Result<wasmtime::Engine, EngineError> {
    let mut config = base();
    config.allocation_strategy(InstanceAllocationStrategy::Pooling(pool(capacity)));
    match wasmtime::Engine::new(&config) {
        Ok(engine) => Ok(engine),
        Err(error) => {
            tracing::warn!("cannot reserve a pool of instances, allocating on demand: {error:#}");
            build(&base())
        }
    }
}

fn build(config: &Config) -> Result<wasmtime::Engine, EngineError> {
    wasmtime::Engine::new(config).map_err(|error| EngineError::Setup {
        reason: format!("{error:#}"),
    })
}

fn recycling() -> Config {
    let mut config = base();
    config.with_host_memory(Arc::new(RecycledMemories::new()));
    config.with_host_stack(Arc::new(RecycledStacks::new()));
    // wasmtime can map the data of a component only into memories of its own.
    config.memory_init_cow(false);
    config.async_stack_zeroing(false);

    // Without WASI 0.3, calls need much less bookkeeping.
    config.wasm_component_model_async(false);
    config.concurrency_support(false);
    // Exceptions need a heap, which only the pool has.
    config.gc_support(false);
    config
}

/// With these sizes, the compiler adds a bounds check to each access to a memory.
fn compact() -> Config {
    let mut config = base();
    config.memory_reservation(COMPACT_MEMORY_BYTES);
    config.memory_reservation_for_growth(COMPACT_GROWTH_BYTES);
    config.memory_guard_size(COMPACT_GUARD_BYTES);
    config.memory_may_move(true);
    config
}

fn base() -> Config {
    let mut config = Config::new();
    config.wasm_component_model_async(true);
    config.epoch_interruption(true);
    // Each exception is an object on a heap. This collector lets other tasks run between its steps.
    config.collector(Collector::Copying);
    config.max_wasm_stack(GUEST_STACK_BYTES);
    // Otherwise a stack that a guest has filled would keep its memory after the task has ended.
    config.async_stack_zeroing(true);
    // wasmtime would parse the DWARF of a guest in the node, without limits on stack and memory.
    config.wasm_backtrace_details(WasmBacktraceDetails::Disable);
    config.wasm_backtrace_max_frames(std::num::NonZero::new(crate::limits::PROFILE_FRAMES_MAX));
    config
}

/// Do not enable `pagemap_scan`: see `host/decisions/0025-small-instances-are-recycled.md`.
fn pool(capacity: Capacity) -> PoolingAllocationConfig {
    let slots = capacity.slots;
    let mut pool = PoolingAllocationConfig::new();
    pool.total_component_instances(slots)
        .total_core_instances(slots * CORE_INSTANCES_PER_COMPONENT_MAX)
        .total_memories(slots + capacity.surplus_memories() + capacity.heaps())
        .total_tables(slots * POOL_TABLES_PER_SLOT + capacity.surplus_tables())
        .total_stacks(slots + capacity.surplus_stacks())
        .async_stack_keep_resident(STACK_RESIDENT_BYTES)
        .table_keep_resident(TABLE_RESIDENT_BYTES)
        .total_gc_heaps(capacity.heaps())
        .max_core_instances_per_component(CORE_INSTANCES_PER_COMPONENT_MAX)
        .max_component_instance_size(4 << 20)
        .max_core_instance_size(4 << 20)
        .table_elements(TABLE_ELEMENTS_PER_TABLE_MAX)
        .max_tables_per_module(8)
        .max_memories_per_module(8)
        .max_unused_warm_slots(POOL_WARM_SLOTS);
    pool
}

/// Returns a key for the version and settings of an engine. Engines share compiled code only if
/// their keys are equal.
pub(crate) fn cache_key(engine: &wasmtime::Engine) -> String {
    let mut hasher = Sha256Hasher(sha2::Sha256::default());
    engine.precompile_compatibility_hash().hash(&mut hasher);
    hasher.hex()
}

/// SHA-256 as a `std::hash::Hasher`. Unlike the default hasher, it gives the same result in every
/// process and build.
struct Sha256Hasher(sha2::Sha256);

impl Sha256Hasher {
    const HEX_CHARS: usize = 32;

    fn hex(self) -> String {
        use sha2::Digest as _;
        let digest = self.0.finalize();
        let mut text: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        text.truncate(Self::HEX_CHARS);
        text
    }
}

impl Hasher for Sha256Hasher {
    fn write(&mut self, bytes: &[u8]) {
        use sha2::Digest as _;
        self.0.update(bytes);
    }

    /// Not used: `hex` returns the result.
    fn finish(&self) -> u64 {
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_depends_only_on_settings_that_change_the_code() {
        let larger = pooled(Capacity::of_host(128 << 20)).unwrap();
        let pooled = pooled(Capacity::of_host(64 << 20)).unwrap();
        assert_eq!(cache_key(&pooled), cache_key(&larger));

        let mut other = base();
        other.epoch_interruption(false);
        let other = wasmtime::Engine::new(&other).unwrap();
        assert_ne!(cache_key(&pooled), cache_key(&other));

        // Code without bounds checks must never run with small reservations.
        assert_ne!(cache_key(&pooled), cache_key(&build(&compact()).unwrap()));
    }
}
