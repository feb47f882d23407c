//! The number of instances that this process has room for, and what limits it.
//!
//! `load/config.rs` sizes the instance pool with it. `guest/trap.rs` names the limit in the error
//! when the pool is full.
use std::fmt;

use super::address_space::AddressSpace;
use crate::limits::{
    COMPACT_ADDRESS_BYTES_PER_SLOT, COMPACT_SLOTS_MIN, POOL_ADDRESS_BYTES_PER_SLOT,
    POOL_BYTES_PER_SLOT, POOL_MAPS_PER_SLOT, POOL_SLOTS_MAX, POOL_SLOTS_MIN,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Capacity {
    /// Number of instance slots.
    pub slots: u32,
    /// The address space of the process, if it is too small for a pool.
    pub address_space: Option<AddressSpace>,
    limit: Limit,
}

/// What limits the number of slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Limit {
    Memory,
    /// The value of `vm.max_map_count`.
    Maps(u32),
    Addresses(AddressSpace),
    /// `POOL_SLOTS_MAX`.
    Fixed,
}

impl Capacity {
    /// Returns the capacity of a host with this much memory and the kernel settings of this
    /// machine.
    pub(crate) fn of_host(memory_bytes: u64) -> Capacity {
        let capacity = Capacity::within(memory_bytes, maps_max());
        match AddressSpace::of_this_process() {
            Some(address_space) => capacity.in_address_space(address_space),
            None => capacity,
        }
    }

    /// Returns the maximum number of tasks.
    pub(crate) fn tasks_max(self) -> u32 {
        self.slots - self.surplus_slots()
    }

    /// Returns the number of slots for concurrent WASI 0.2 requests, each of which needs an instance of
    /// its own.
    pub(crate) fn surplus_slots(self) -> u32 {
        self.slots / 8
    }

    /// Returns the number of memories for instances that need more than one.
    pub(crate) fn surplus_memories(self) -> u32 {
        self.slots / 4
    }

    /// Returns the number of instances that can use exceptions or garbage collection. Each needs a further memory.
    /// Concurrent WASI 0.2 requests can take only half of them.
    pub(crate) fn heaps(self) -> u32 {
        self.surplus_slots() * 2
    }

    /// Returns the number of stacks for instances that need more than one.
    pub(crate) fn surplus_stacks(self) -> u32 {
        self.slots / 4
    }

    /// Returns the number of tables for instances that need more than a slot has.
    pub(crate) fn surplus_tables(self) -> u32 {
        self.slots
    }

    /// Returns what a small address space means for tasks.
    pub(crate) fn warning(self) -> Option<String> {
        let (address_space, tasks_max) = (self.address_space?, self.tasks_max());
        Some(format!(
            "this node runs at most {tasks_max} tasks, and more slowly, because {address_space}"
        ))
    }

    fn within(memory_bytes: u64, maps_max: u32) -> Capacity {
        let by_memory = u32::try_from(memory_bytes / POOL_BYTES_PER_SLOT).unwrap_or(u32::MAX);
        let by_maps = maps_max / POOL_MAPS_PER_SLOT;

        let slots = by_memory.min(by_maps).min(POOL_SLOTS_MAX);
        let limit = if slots == by_memory {
            Limit::Memory
        } else if slots == by_maps {
            Limit::Maps(maps_max)
        } else {
            Limit::Fixed
        };
        Capacity {
            slots: slots.max(POOL_SLOTS_MIN),
            address_space: None,
            limit,
        }
    }

    fn in_address_space(mut self, address_space: AddressSpace) -> Capacity {
        let bytes = address_space.bytes_for_guests();
        if bytes / POOL_ADDRESS_BYTES_PER_SLOT >= u64::from(self.slots) {
            return self;
        }

        self.address_space = Some(address_space);
        let slots = u32::try_from(bytes / COMPACT_ADDRESS_BYTES_PER_SLOT).unwrap_or(u32::MAX);
        if slots < self.slots {
            self.slots = slots.max(COMPACT_SLOTS_MIN);
            self.limit = Limit::Addresses(address_space);
        }
        self
    }
}

/// Says what limits the number of instances and how to get more. Used at the end of an error
/// message.
impl fmt::Display for Capacity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.limit {
            Limit::Memory => {
                f.write_str("the memory of this machine, or the limit of its container or systemd unit, limits the number of instances: add memory or nodes")
            }
            Limit::Maps(maps) => {
                let more = maps.saturating_mul(2);
                write!(
                    f,
                    "vm.max_map_count={maps} limits the number of instances: run 'sysctl -w vm.max_map_count={more}' and restart the node, or add nodes"
                )
            }
            Limit::Addresses(address_space) => address_space.fmt(f),
            Limit::Fixed => f.write_str("this is the maximum for a node: add nodes"),
        }
    }
}

/// Returns a warning for users if a node that this process starts has a small address space.
pub fn address_space_warning() -> Option<String> {
    Capacity::of_host(host_memory_bytes()).warning()
}

/// Returns the kernel's limit for the memory maps of a process, or the default of Linux if the
/// limit cannot be read.
fn maps_max() -> u32 {
    const LINUX_DEFAULT: u32 = 65_530;
    std::fs::read_to_string("/proc/sys/vm/max_map_count")
        .ok()
        .and_then(|text| text.trim().parse().ok())
        .unwrap_or(LINUX_DEFAULT)
}

/// The memory of this process in bytes, or 1 GiB if it is unknown.
pub(crate) fn host_memory_bytes() -> u64 {
    minicloud_heap::machine::memory_bytes().unwrap_or(1 << 30)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_applies_and_its_message_names_the_remedy() {
        let slots = |memory_bytes, maps_max| Capacity::within(memory_bytes, maps_max).slots;
        assert_eq!(slots(1 << 30, 65_530), 1024);
        assert_eq!(slots(64 << 30, 65_530), 8191);
        assert_eq!(slots(1 << 20, 65_530), POOL_SLOTS_MIN);
        assert_eq!(slots(1 << 40, 10_000_000), POOL_SLOTS_MAX);

        let by_memory = Capacity::within(1 << 30, 65_530).to_string();
        assert!(by_memory.contains("memory"), "{by_memory}");
        let by_maps = Capacity::within(64 << 30, 65_530).to_string();
        assert!(
            by_maps.contains("sysctl -w vm.max_map_count=131060"),
            "{by_maps}"
        );
    }

    #[test]
    fn a_small_address_space_has_no_pool_and_fewer_slots() {
        let unlimited = Capacity::within(1 << 30, 65_530);
        let limited = |limit_bytes| unlimited.in_address_space(AddressSpace { limit_bytes });

        assert_eq!(limited(64 << 40), unlimited);
        assert_eq!(limited(64 << 30).slots, unlimited.slots);
        assert!(limited(64 << 30).address_space.is_some());
        assert_eq!(limited(4 << 30).tasks_max(), 140);
        assert_eq!(limited(1 << 30).slots, COMPACT_SLOTS_MIN);

        let advice = limited(4 << 30).to_string();
        assert!(advice.contains("4096 MiB") && advice.contains("ulimit -v"));
    }
}
