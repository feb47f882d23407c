//! Checks how much memory is free.
//!
//! An allocation beyond the memory limit of a task ends the task. A command that may need much
//! memory is therefore checked before it starts.

use crate::limits::{MEMORY_HEADROOM_BYTES, MEMORY_PROBE_FROM_BYTES};
use std::cell::Cell;

#[cfg(target_family = "wasm")]
#[global_allocator]
static ALLOCATOR: &stats_alloc::StatsAlloc<std::alloc::System> = &stats_alloc::INSTRUMENTED_SYSTEM;

thread_local! {
    /// The number of bytes that requests in progress may still allocate.
    static CLAIMED: Cell<usize> = const { Cell::new(0) };
    /// The number of bytes of failed probes, which the allocator counts as allocated. It wraps.
    static REFUSED: Cell<usize> = const { Cell::new(0) };
}

/// A reservation of memory. It only counts the bytes and does not allocate them. Dropping the claim
/// releases it.
#[derive(Debug, Default)]
pub struct Claim(usize);

impl Claim {
    /// Increases the claim to `bytes`. Returns `false` if there is not enough memory for all claims
    /// together.
    pub fn grow_to(&mut self, bytes: usize) -> bool {
        let more = bytes.saturating_sub(self.0);
        if more == 0 {
            return true;
        }

        let total = CLAIMED.get().saturating_add(more);
        if !is_free(total) {
            return false;
        }
        CLAIMED.set(total);
        self.0 += more;
        true
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        CLAIMED.set(CLAIMED.get().saturating_sub(self.0));
    }
}

/// Returns whether an operation that needs about `bytes` bytes may start. All claims count as used
/// memory.
pub fn has_room(bytes: usize) -> bool {
    // A small server skips the check, because the check itself makes the memory of the task larger.
    let small =
        linear_memory_bytes() < MEMORY_PROBE_FROM_BYTES && bytes < MEMORY_PROBE_FROM_BYTES / 8;
    small || is_free(CLAIMED.get().saturating_add(bytes))
}

/// Returns whether `bytes` bytes are free, or whether the server holds too little data to check.
pub fn is_plentiful(bytes: usize) -> bool {
    used_bytes() < MEMORY_PROBE_FROM_BYTES / 4 || is_free(bytes)
}

/// Returns whether `bytes` bytes and the headroom for growing tables can be allocated. The
/// allocation is released without being written to.
fn is_free(bytes: usize) -> bool {
    let used = used_bytes();
    let mut probe: Vec<u8> = Vec::new();

    let free = probe
        .try_reserve_exact(bytes.saturating_add(MEMORY_HEADROOM_BYTES))
        .is_ok();
    // This prevents the compiler from removing the allocation.
    std::hint::black_box(&probe);

    if !free {
        REFUSED.set(counted_bytes().wrapping_sub(used));
    }
    free
}

/// The number of allocated bytes.
pub fn used_bytes() -> usize {
    counted_bytes().wrapping_sub(REFUSED.get())
}

fn counted_bytes() -> usize {
    #[cfg(target_family = "wasm")]
    {
        let stats = ALLOCATOR.stats();
        stats.bytes_allocated.wrapping_sub(stats.bytes_deallocated)
    }
    #[cfg(not(target_family = "wasm"))]
    0
}

/// The size of the linear memory in bytes. It never shrinks.
pub fn linear_memory_bytes() -> usize {
    #[cfg(target_family = "wasm")]
    return core::arch::wasm32::memory_size(0) * 65_536;
    #[cfg(not(target_family = "wasm"))]
    return 0;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claims_are_added_up_and_released_when_dropped() {
        let mut first = Claim::default();
        assert!(first.grow_to(1000) && first.grow_to(500));
        assert_eq!(CLAIMED.get(), 1000);

        let mut second = Claim::default();
        assert!(!second.grow_to(usize::MAX / 2));
        assert!(second.grow_to(10));

        drop(first);
        assert_eq!(CLAIMED.get(), 10);

        assert!(has_room(1) && !has_room(usize::MAX));
    }
}
