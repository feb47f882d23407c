//! The memory limit of a task. It applies to the memories, tables and stacks of all its instances, together with
//! what the host has allocated for the task.
//!
//! wasmtime asks `StoreMemory` before a memory grows. If the limit is reached, `memory.grow` fails
//! in the guest. The host cannot refuse its own allocations, so an instance traps after a host call
//! that leaves its task above the limit.
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use minicloud_heap::{Account, CountingAllocator};
use minicloud_net::monitor::{Cause, Refusals};
use wasmtime::ResourceLimiter;

use super::address_space::{AddressSpace, AddressSpaceFull};
use crate::limits::{
    CORE_INSTANCES_PER_COMPONENT_MAX, GUEST_STACK_BYTES, HEAP_TRIM_INTERVAL,
    MEMORY_FOR_GROWTH_SHARE, MEMORY_HEADROOM_BYTES, TABLE_ELEMENTS_MAX,
};

/// Every program that runs tasks needs it, or the accounts would stay empty.
#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// The memory limit of a task, and how much of it the instances of the task use.
pub struct MemoryBudget {
    limit_bytes: u64,
    /// The sum of the memories, tables and stacks of all instances.
    guest_bytes: AtomicU64,
    /// What the host allocates while an instance runs.
    host: Account,
    /// Unread data, and the other buffers of connections.
    network: Account,
    /// How often a request for memory failed.
    refusals: AtomicU64,
    /// `None` outside a task.
    reported: Option<Refusals>,
    /// The address space of the process, if it is too small for a pool.
    address_space: Option<AddressSpace>,
    /// Whether the last memory that tried to grow had no room in it.
    lacks_addresses: AtomicBool,
}

impl MemoryBudget {
    pub fn new(limit_bytes: u64, network: Account) -> MemoryBudget {
        MemoryBudget {
            limit_bytes,
            guest_bytes: AtomicU64::new(0),
            host: Account::default(),
            network,
            refusals: AtomicU64::new(0),
            reported: None,
            address_space: None,
            lacks_addresses: AtomicBool::new(false),
        }
    }

    pub fn in_address_space(self, address_space: Option<AddressSpace>) -> MemoryBudget {
        MemoryBudget {
            address_space,
            ..self
        }
    }

    pub fn counting_in(self, refusals: Refusals) -> MemoryBudget {
        MemoryBudget {
            reported: Some(refusals),
            ..self
        }
    }

    fn count_refusal(&self) {
        self.refusals.fetch_add(1, Ordering::Relaxed);
        if let Some(reported) = &self.reported {
            reported.count(Cause::Memory, "");
        }
    }

    /// Returns the address space of the process if it has kept a memory from growing.
    pub fn full_address_space(&self) -> Option<AddressSpace> {
        self.address_space
            .filter(|_| self.lacks_addresses.load(Ordering::Relaxed))
    }

    pub fn limit_bytes(&self) -> u64 {
        self.limit_bytes
    }

    pub fn used_bytes(&self) -> u64 {
        self.guest_bytes.load(Ordering::Relaxed) + self.buffer_bytes()
    }

    /// Returns the account for what the host allocates while an instance runs.
    pub fn host(&self) -> &Account {
        &self.host
    }

    fn buffer_bytes(&self) -> u64 {
        (self.host.bytes() + self.network.bytes()) as u64
    }

    /// Fails if the host has allocated more for the task than its limit allows.
    fn check(&self) -> wasmtime::Result<()> {
        if self.used_bytes() <= self.limit_bytes.saturating_add(MEMORY_HEADROOM_BYTES) {
            return Ok(());
        }

        self.count_refusal();
        Err(wasmtime::Error::msg(format!(
            "out of memory: open resources and buffers need {} MiB",
            self.buffer_bytes() >> 20
        )))
    }

    /// Reports whether a request for memory has ever failed.
    pub fn was_exhausted(&self) -> bool {
        self.refusals() > 0
    }

    /// Returns how often a request for memory has failed.
    pub fn refusals(&self) -> u64 {
        self.refusals.load(Ordering::Relaxed)
    }

    /// Reports whether a task that already has an instance can have another one.
    pub fn has_room_for_instance(&self) -> bool {
        self.has_room_for_instance_of(GUEST_STACK_BYTES as u64)
    }

    /// Reports the same for an instance whose size is known.
    pub fn has_room_for_instance_of(&self, bytes: u64) -> bool {
        let for_growth = self.limit_bytes / MEMORY_FOR_GROWTH_SHARE;
        self.used_bytes() + bytes <= self.limit_bytes - for_growth
    }

    /// Reports whether the host can allocate a buffer for the task, and leave half of the headroom.
    pub fn has_room_for_buffer(&self, bytes: usize) -> bool {
        let available = self.limit_bytes.saturating_add(MEMORY_HEADROOM_BYTES / 2);
        self.used_bytes().saturating_add(bytes as u64) <= available
    }

    /// Takes memory from the budget. Returns `false` if too little is left.
    fn reserve(&self, bytes: u64) -> bool {
        let available = self.limit_bytes.saturating_sub(self.buffer_bytes());
        let add = |used: u64| {
            let sum = used.checked_add(bytes)?;
            (sum <= available).then_some(sum)
        };
        let reserved = self
            .guest_bytes
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, add)
            .is_ok();
        if !reserved {
            self.count_refusal();
        }
        reserved
    }

    fn release(&self, bytes: u64) {
        self.guest_bytes.fetch_sub(bytes, Ordering::Relaxed);
    }
}

/// The memory of one store, which counts against the budget of its task until the store is dropped.
pub struct StoreMemory {
    budget: Arc<MemoryBudget>,
    held_bytes: u64,
    /// Size of the last permitted growth. It is released if the growth fails after all.
    last_growth_bytes: u64,
    /// Sum of the elements of all tables.
    table_elements: usize,
}

impl StoreMemory {
    pub fn new(budget: Arc<MemoryBudget>) -> StoreMemory {
        StoreMemory {
            budget,
            held_bytes: 0,
            last_growth_bytes: 0,
            table_elements: 0,
        }
    }

    pub fn host(&self) -> &Account {
        self.budget.host()
    }

    /// Counts a stack until the store is dropped. Returns `false` if too little memory is left.
    pub fn take_stack(&mut self) -> bool {
        let granted = self.budget.reserve(GUEST_STACK_BYTES as u64);
        if granted {
            self.held_bytes += GUEST_STACK_BYTES as u64;
        }
        granted
    }

    /// Returns the trap for an instance whose task is above its limit.
    pub fn check(&self) -> wasmtime::Result<()> {
        self.budget.check()
    }
}

impl Drop for StoreMemory {
    fn drop(&mut self) {
        self.budget.release(self.held_bytes);
    }
}

impl ResourceLimiter for StoreMemory {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        _maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let bytes = desired.saturating_sub(current) as u64;
        let mut granted = self.budget.reserve(bytes);

        if granted && let Some(address_space) = self.budget.address_space {
            granted = address_space.has_room(current as u64, desired as u64);
            self.budget
                .lacks_addresses
                .store(!granted, Ordering::Relaxed);
            if !granted {
                self.budget.release(bytes);
            }
            if !granted && current == 0 {
                return Err(AddressSpaceFull(address_space).into());
            }
        }

        self.last_growth_bytes = if granted { bytes } else { 0 };
        self.held_bytes += self.last_growth_bytes;
        Ok(granted)
    }

    fn memory_grow_failed(&mut self, _error: wasmtime::Error) -> wasmtime::Result<()> {
        let bytes = std::mem::take(&mut self.last_growth_bytes);
        self.held_bytes -= bytes;
        self.budget.release(bytes);
        Ok(())
    }

    /// The pool applies the same limit when it loads a component.
    fn instances(&self) -> usize {
        match self.budget.address_space {
            Some(_) => CORE_INSTANCES_PER_COMPONENT_MAX as usize,
            None => wasmtime::DEFAULT_INSTANCE_LIMIT,
        }
    }

    fn table_growing(
        &mut self,
        current: usize,
        desired: usize,
        _maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let more = desired.saturating_sub(current);
        let sum = self.table_elements.saturating_add(more);
        let bytes = more.saturating_mul(size_of::<usize>()) as u64;

        let granted = sum <= TABLE_ELEMENTS_MAX && self.budget.reserve(bytes);
        if granted {
            self.table_elements = sum;
            self.held_bytes += bytes;
        }
        Ok(granted)
    }
}

/// Returns the memory of ended tasks and connections to the system, even if the node is idle by then.
pub(crate) async fn trim_heap_regularly() {
    loop {
        tokio::time::sleep(HEAP_TRIM_INTERVAL).await;
        tokio::task::spawn_blocking(trim_heap).await.ok();
    }
}

fn trim_heap() {
    minicloud_heap::trim();

    // A thread releases its own pages only if something wakes it. Tokio may leave some of many threads asleep.
    let runtime = tokio::runtime::Handle::current();
    for _ in 0..runtime.metrics().num_workers() {
        runtime.spawn(async {});
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_stores_share_one_budget_and_release_their_memory() {
        let budget = Arc::new(MemoryBudget::new(100, Account::default()));
        let mut first = StoreMemory::new(budget.clone());
        let mut second = StoreMemory::new(budget.clone());
        assert!(first.memory_growing(0, 60, None).unwrap());
        assert!(!second.memory_growing(0, 60, None).unwrap());
        assert!(budget.was_exhausted());
        assert!(second.memory_growing(0, 40, None).unwrap());
        assert!(!first.memory_growing(60, 61, None).unwrap());

        drop(second);
        assert!(first.memory_growing(60, 100, None).unwrap());
        first
            .memory_grow_failed(wasmtime::Error::msg("no address space"))
            .unwrap();
        assert_eq!(budget.used_bytes(), 60);

        drop(first);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn buffers_leave_less_room_for_memories_and_can_exceed_the_limit() {
        let network = Account::default();
        let budget = Arc::new(MemoryBudget::new(10 << 20, network.clone()));
        let mut memory = StoreMemory::new(budget.clone());

        let _unread = network.charge(|| vec![1_u8; 4 << 20]);
        assert!(!memory.memory_growing(0, 7 << 20, None).unwrap());
        assert!(memory.memory_growing(0, 5 << 20, None).unwrap());

        let _within_headroom = budget.host().charge(|| vec![1_u8; 2 << 20]);
        assert!(memory.check().is_ok());
        let _too_much = budget.host().charge(|| vec![1_u8; 2 << 20]);
        assert!(memory.check().is_err());
    }

    #[test]
    fn a_full_address_space_refuses_memories_that_are_new_or_must_move() {
        let full = AddressSpace { limit_bytes: 0 };
        let budget = MemoryBudget::new(1 << 30, Account::default()).in_address_space(Some(full));
        let budget = Arc::new(budget);
        let mut memory = StoreMemory::new(budget.clone());

        let error = memory.memory_growing(0, 1 << 20, None).unwrap_err();
        assert!(error.is::<AddressSpaceFull>());
        assert!(memory.memory_growing(1 << 20, 2 << 20, None).unwrap());
        assert_eq!(budget.full_address_space(), None);

        assert!(!memory.memory_growing(2 << 20, 100 << 20, None).unwrap());
        assert_eq!(budget.full_address_space(), Some(full));
        assert_eq!(budget.used_bytes(), 1 << 20);
        assert!(!budget.was_exhausted());
    }

    #[test]
    fn tables_count_as_memory() {
        let budget = Arc::new(MemoryBudget::new(10_000, Account::default()));
        let mut memory = StoreMemory::new(budget.clone());
        assert!(memory.table_growing(0, 1_000, None).unwrap());
        assert!(!memory.table_growing(1_000, 3_000, None).unwrap());

        drop(memory);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn the_limit_of_table_elements_applies_to_the_sum_of_all_tables() {
        let mut memory = StoreMemory::new(Arc::new(MemoryBudget::new(1 << 20, Account::default())));
        let almost_all = TABLE_ELEMENTS_MAX - 1;
        assert!(memory.table_growing(0, almost_all, None).unwrap());
        assert!(!memory.table_growing(0, 2, None).unwrap());
        assert!(memory.table_growing(0, 1, None).unwrap());
    }
}
