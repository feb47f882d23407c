//! The number of instances that this process has room for, and what limits it.
//!
//! `config.rs` sizes the instance pool with it. `trap.rs` names the limit in the error when the
//! pool is full.
use std::fmt;

use crate::limits::{POOL_BYTES_PER_SLOT, POOL_MAPS_PER_SLOT, POOL_SLOTS_MAX, POOL_SLOTS_MIN};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capacity {
    /// Number of instance slots.
    pub slots: u32,
    limit: Limit,
}

/// What limits the number of slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Limit {
    Memory,
    /// The value of `vm.max_map_count`.
    Maps(u32),
    /// `POOL_SLOTS_MAX`.
    Fixed,
}

impl Capacity {
    /// Returns the capacity of a host with this much memory and the kernel settings of this
    /// machine.
    pub fn of_host(memory_bytes: u64) -> Capacity {
        Capacity::within(memory_bytes, maps_max())
    }

    /// Returns the maximum number of tasks.
    pub fn tasks_max(self) -> u32 {
        self.slots - self.surplus_slots()
    }

    /// Returns the number of slots for concurrent WASI 0.2 requests, each of which needs an instance of
    /// its own.
    pub fn surplus_slots(self) -> u32 {
        self.slots / 8
    }

    /// Returns the number of memories for instances that need more than one.
    pub fn surplus_memories(self) -> u32 {
        self.slots / 4
    }

    /// Returns the number of stacks for instances that need more than one.
    pub fn surplus_stacks(self) -> u32 {
        self.slots / 4
    }

    /// Returns the number of tables for instances that need more than a slot has.
    pub fn surplus_tables(self) -> u32 {
        self.slots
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
            limit,
        }
    }
}

/// Says what limits the number of instances and how to get more. Used at the end of an error
/// message.
impl fmt::Display for Capacity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.limit {
            Limit::Memory => {
                f.write_str("the memory of this machine limits the number of instances: add nodes")
            }
            Limit::Maps(maps) => {
                let more = maps.saturating_mul(2);
                write!(
                    f,
                    "vm.max_map_count={maps} limits the number of instances: run 'sysctl -w vm.max_map_count={more}' and restart the node, or add nodes"
                )
            }
            Limit::Fixed => f.write_str("this is the maximum for a node: add nodes"),
        }
    }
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

/// The memory of this machine, in bytes.
#[cfg(target_os = "linux")]
pub fn host_memory_bytes() -> u64 {
    let info = rustix::system::sysinfo();
    info.totalram.saturating_mul(u64::from(info.mem_unit))
}

/// 1 GiB, because the memory of the machine is only known on Linux.
#[cfg(not(target_os = "linux"))]
pub fn host_memory_bytes() -> u64 {
    1 << 30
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
}
