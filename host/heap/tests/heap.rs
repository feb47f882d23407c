//! Tests of accounts, in a program that uses the counting allocator.
use std::hint::black_box;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::thread;

use minicloud_heap::{Account, CountingAllocator};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

const MIB: usize = 1 << 20;

fn mebibytes(count: usize) -> Vec<u8> {
    black_box(vec![1; count * MIB])
}

#[test]
fn memory_counts_until_any_thread_frees_it() {
    let account = Account::default();
    let charged = account.charge(|| mebibytes(2));
    let _other = mebibytes(4);
    assert_eq!(account.bytes() / MIB, 2);

    thread::spawn(|| drop(charged)).join().unwrap();
    assert_eq!(account.bytes(), 0);
}

#[test]
fn only_the_inner_account_counts_and_a_panic_restores_the_outer_one() {
    let (outer, inner) = (Account::default(), Account::default());
    let _kept = outer.charge(|| {
        let first = inner.charge(|| mebibytes(1));
        let panics = AssertUnwindSafe(|| inner.charge(|| resume_unwind(Box::new(()))));
        assert!(catch_unwind(panics).is_err());
        (first, mebibytes(2))
    });

    assert_eq!((inner.bytes() / MIB, outer.bytes() / MIB), (1, 2));
}

#[test]
fn a_block_keeps_its_account_and_its_content_when_its_size_changes() {
    let (first, second) = (Account::default(), Account::default());
    let mut block = first.charge(|| mebibytes(1));

    second.charge(|| block.reserve_exact(2 * MIB));
    assert_eq!((first.bytes() / MIB, second.bytes()), (3, 0));

    block.shrink_to_fit();
    assert_eq!(first.bytes() / MIB, 1);
    assert!(block == mebibytes(1));
}

#[test]
fn blocks_are_aligned_and_zeroed_as_requested() {
    #[repr(align(4096))]
    struct Page(u8);

    let (page, zeros) = Account::default().charge(|| (Box::new(Page(7)), vec![0_u8; 13]));
    assert_eq!((&raw const *page).addr() % 4096, 0);
    assert_eq!((page.0, &zeros[..]), (7, &[0; 13][..]));
}

/// The counters are allocated in `outer`, so its count shows whether they are freed.
#[test]
fn a_counter_is_freed_with_the_last_block_that_outlives_its_account() {
    let outer = Account::default();
    let account = outer.charge(Account::default);
    let mut blocks = account.charge(|| [mebibytes(1), mebibytes(1)]);

    drop(account);
    blocks[0].push(2);
    assert!(outer.bytes() > 0);

    thread::scope(|scope| {
        for block in blocks {
            scope.spawn(|| drop(block));
        }
    });
    assert_eq!(outer.bytes(), 0);
}

#[test]
fn a_reservation_counts_its_largest_size() {
    let account = Account::default();
    let mut reservation = account.reservation();
    for bytes in [100, 300, 200] {
        reservation.grow_to(bytes);
    }
    assert_eq!(account.bytes(), 300);

    drop(reservation);
    assert_eq!(account.bytes(), 0);
}

#[test]
fn the_count_is_close_during_the_work_and_exact_after_it() {
    let account = Account::default();
    let kept = account.charge(|| {
        let mut blocks = black_box(vec![vec![1_u8; 56]; 10_000]);
        assert!(account.bytes() >= 10_000 * 64);

        let kept = blocks.pop();
        drop(blocks);
        assert!(account.bytes() < 10_000);
        kept
    });

    assert_eq!(account.bytes(), 64);
    drop(kept);
    assert_eq!(account.bytes(), 0);
}

#[test]
fn blocks_of_all_sizes_keep_their_content() {
    let accounts = [Account::default(), Account::default()];
    let mut blocks = vec![Vec::new(); 251];

    for step in 0..100_000 {
        let (index, size) = (step % blocks.len(), step * 7_919 % 2_203);
        let (block, content) = (&mut blocks[index], index as u8);
        assert!(*block == vec![content; block.len()]);

        accounts[step % 2].charge(|| match step % 3 {
            0 => *block = vec![content; size],
            _ => {
                block.resize(size, content);
                block.shrink_to_fit();
            }
        });
    }

    drop(blocks);
    assert_eq!(accounts.map(|account| account.bytes()), [0, 0]);
}
