//! Tests the control loop and its parts on virtual time, without a network, a disk or guests.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod agent;
mod cluster;
mod scale;
mod upgrade;
mod world;

/// The allocator of the program, so that `scale` measures its costs.
#[global_allocator]
static ALLOCATOR: minicloud_heap::CountingAllocator = minicloud_heap::CountingAllocator;
