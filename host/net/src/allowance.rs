//! The part of a task's memory limit that its connections and datagrams can use.
//!
//! Nothing here ends a task. A task with many connections gets smaller buffers, so that its peers wait,
//! and a task with many unread datagrams loses further ones.
use std::sync::atomic::{AtomicUsize, Ordering};

use minicloud_core::limits::TASK_MEMORY_DEFAULT_BYTES;
use minicloud_heap::Account;

use crate::limits;

#[derive(Debug)]
pub(crate) struct Allowance {
    /// Counts the unread data and the other buffers of the task's sockets.
    pub(crate) account: Account,
    memory_limit_bytes: AtomicUsize,
}

impl Default for Allowance {
    fn default() -> Allowance {
        Allowance {
            account: Account::default(),
            memory_limit_bytes: AtomicUsize::new(TASK_MEMORY_DEFAULT_BYTES as usize),
        }
    }
}

impl Allowance {
    pub(crate) fn set_memory_limit(&self, bytes: u64) {
        let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
        self.memory_limit_bytes.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn connections_max(&self) -> usize {
        let by_memory = self.memory_limit_bytes() / limits::MEMORY_BYTES_PER_CONNECTION;
        by_memory.min(limits::CONNECTIONS_PER_TASK_MAX)
    }

    /// Returns the capacity of each pipe of a new connection, if `open` others exist.
    pub(crate) fn pipe_capacity_bytes(&self, open: usize) -> usize {
        pipe_capacity_bytes(self.memory_limit_bytes() / limits::PIPES_SHARE, open)
    }

    /// Whether the buffers have used up their share of the memory limit.
    pub(crate) fn is_under_pressure(&self) -> bool {
        self.account.bytes() > self.memory_limit_bytes() / limits::BUFFERS_SHARE
    }

    /// Whether the buffers alone exceed the memory limit.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.account.bytes() > self.memory_limit_bytes()
    }

    fn memory_limit_bytes(&self) -> usize {
        self.memory_limit_bytes.load(Ordering::Relaxed)
    }
}

/// The n-th connection gets one n-th of the shared bytes. The sum therefore grows only with the
/// logarithm of the number of connections, until they get the minimum.
pub(crate) fn pipe_capacity_bytes(shared_bytes: usize, open: usize) -> usize {
    (shared_bytes / (open + 1)).clamp(limits::PIPE_BYTES_MIN, limits::PIPE_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_unread_data_of_a_task_fits_into_half_of_its_memory_limit() {
        for limit_mib in [1, 16, 64, 256, 4_096] {
            let allowance = Allowance::default();
            allowance.set_memory_limit(limit_mib << 20);

            let mut total = 0;
            for open in 0..allowance.connections_max() {
                total += allowance.pipe_capacity_bytes(open) as u64;
            }
            assert!(total < (limit_mib << 20) / 2, "{total} of {limit_mib} MiB");
        }
    }
}
