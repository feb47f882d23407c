//! Replaces `getrandom` of the C library in this test program.
//!
//! The standard library takes the keys of its hash maps from that function. tokio derives from those
//! keys the order in which `select!` polls its branches, and in which a watch channel wakes its
//! receivers. tokio also mixes in a counter of the process, so each seed needs a process of its own.
use std::sync::atomic::{AtomicU64, Ordering};

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

static SEED: AtomicU64 = AtomicU64::new(0);

/// Determines the keys of the threads that start afterwards.
pub(crate) fn seed(seed: u64) {
    SEED.store(seed, Ordering::Relaxed);
}

/// # Safety
///
/// `buffer` must be valid for writes of `length` bytes.
#[expect(
    unsafe_code,
    reason = "the linker prefers this function to that of libc"
)]
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: u32) -> isize {
    let mut bytes = vec![0; length];
    StdRng::seed_from_u64(SEED.load(Ordering::Relaxed)).fill_bytes(&mut bytes);

    // SAFETY: `bytes` has `length` bytes, and the caller provides as many.
    unsafe { buffer.copy_from_nonoverlapping(bytes.as_ptr(), length) };
    length.cast_signed()
}
