//! A program of its own, because other tests would change the resident memory.
#![cfg(target_os = "linux")]
#![cfg(test)]
use std::hint::black_box;

use minicloud_heap::{CountingAllocator, trim};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

fn resident_mib() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let (_, value) = status.split_once("VmRSS:").unwrap();
    let kib: usize = value.split_whitespace().next().unwrap().parse().unwrap();
    kib / 1024
}

#[test]
fn trimming_returns_freed_memory_to_the_system() {
    let before = resident_mib();
    let blocks = black_box(vec![vec![1_u8; 4096]; 32 * 1024]);
    assert!(resident_mib() > before + 100);

    drop(blocks);
    trim();
    assert!(resident_mib() < before + 20);
}
