//! A program of its own, because other tests would change the resident memory.
#![cfg(target_os = "linux")]
#![cfg(test)]
use std::hint::black_box;

use minicloud_heap::{CountingAllocator, trim, trim_thread};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

fn resident_kib() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let (_, value) = status.split_once("VmRSS:").unwrap();
    value.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
fn trimming_returns_freed_memory_to_the_system() {
    of_this_thread();
    of_an_idle_thread();
    or_to_another_thread();
}

/// One block of each size stays, so its page cannot return to the system.
fn or_to_another_thread() {
    let fill = || {
        let sizes = (4..13).flat_map(|power| [2 << power, 3 << power]);
        let blocks = |size: usize| vec![vec![1_u8; size]; (48 << 10) / size];
        Vec::from_iter(sizes.map(|size| black_box(blocks(size)).swap_remove(0)))
    };
    let ours = fill();
    trim();
    trim_thread();

    let theirs = std::thread::spawn(fill).join().unwrap();
    let page = |block: &Vec<u8>| block.as_ptr().addr() >> 16;
    let shared = ours.iter().zip(&theirs).filter(|(a, b)| page(a) == page(b));
    assert_ne!(shared.count(), 0);
}

/// The thread owns pages for each size, and another one frees their blocks.
fn of_an_idle_thread() {
    let before = resident_kib();
    let sizes = (16..32 << 10).step_by(16);
    let blocks = black_box(Vec::from_iter(sizes.map(|size| vec![1_u8; size])));
    let free_elsewhere = move || {
        drop(blocks);
        trim();
    };
    std::thread::spawn(free_elsewhere).join().unwrap();
    let kept = resident_kib() - before;
    assert!(kept > 1_000, "{kept} KiB");

    trim_thread();
    std::thread::spawn(trim).join().unwrap();
    let left = resident_kib().saturating_sub(before);
    assert!(left < kept / 2, "{left} of {kept} KiB");
}

fn of_this_thread() {
    let before = resident_kib();
    let blocks = black_box(vec![vec![1_u8; 4096]; 32 * 1024]);
    assert!(resident_kib() > before + 100_000);

    drop(blocks);
    trim();
    assert!(resident_kib() < before + 20_000);
}
