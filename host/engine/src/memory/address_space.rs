//! The address space of a process with a limit for it, such as `ulimit -v` or `LimitAS` of systemd.
//!
//! Each memory normally reserves 4 GiB of addresses, so that compiled code needs no bounds checks.
//! Under a limit, `load/config.rs` gives memories small reservations instead, and they move when they
//! grow. The node aborts if its own allocations fail, so guests must leave it some addresses:
//! `budget.rs` asks here before a memory is created or moved.
use std::fmt;

use rustix::process::{Resource, getrlimit};

use crate::limits::{
    ADDRESS_BYTES_FREE_MIN, COMPACT_GROWTH_BYTES, COMPACT_MEMORY_BYTES, NODE_ADDRESS_BYTES,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AddressSpace {
    pub limit_bytes: u64,
}

/// The error for a memory that does not fit into the address space.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct AddressSpaceFull(pub AddressSpace);

impl AddressSpace {
    /// Returns `None` if this process has no limit.
    pub fn of_this_process() -> Option<AddressSpace> {
        let limit_bytes = getrlimit(Resource::As).current?;
        Some(AddressSpace { limit_bytes })
    }

    pub fn bytes_for_guests(self) -> u64 {
        self.limit_bytes.saturating_sub(NODE_ADDRESS_BYTES)
    }

    /// Reports whether a memory can grow from `current` to `desired` bytes. A new one starts at 0.
    pub fn has_room(self, current: u64, desired: u64) -> bool {
        let needed = match (current, desired) {
            // While a memory moves, it has its old and its new addresses.
            _ if desired > COMPACT_MEMORY_BYTES => desired.saturating_add(COMPACT_GROWTH_BYTES),
            (0, _) => COMPACT_MEMORY_BYTES,
            _ => return true,
        };

        let used = used_bytes().unwrap_or(NODE_ADDRESS_BYTES);
        needed
            <= self
                .limit_bytes
                .saturating_sub(used + ADDRESS_BYTES_FREE_MIN)
    }
}

/// Names the limit, and says how to remove it.
impl fmt::Display for AddressSpace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the address space of the node is limited to {} MiB: restart the node after 'ulimit -v unlimited', or with LimitAS=infinity in systemd",
            self.limit_bytes >> 20
        )
    }
}

/// Under a limit, keeps the C library from reserving 64 MiB of addresses for each thread. Call this
/// before the program starts threads.
pub fn save_address_space() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if AddressSpace::of_this_process().is_some() {
        // SAFETY: this sets an option of the allocator, and has no preconditions.
        #[expect(unsafe_code, reason = "the option has no safe interface")]
        unsafe {
            libc::mallopt(libc::M_ARENA_MAX, 1);
        }
    }
}

/// Returns the size of all memory maps of this process, which is what the limit applies to.
fn used_bytes() -> Option<u64> {
    // `statm` counts pages of the kernel, whose size a program under an emulator does not know.
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let (_, rest) = status.split_once("\nVmSize:")?;
    let kib: u64 = rest.split_whitespace().next()?.parse().ok()?;
    Some(kib << 10)
}
