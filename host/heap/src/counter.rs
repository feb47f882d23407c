//! The counter behind an account. It must outlive its task, because allocations can.
//!
//! The count is also the reference count: the account holds one byte, and each allocation holds its
//! size. Whoever releases the last byte frees the counter. An allocation therefore needs only one
//! atomic operation.
#![expect(
    unsafe_code,
    reason = "allocations refer to their counter by a pointer"
)]

use std::cell::Cell;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicUsize, Ordering, fence};

thread_local! {
    /// The counter for the allocations of this thread. It has no destructor, so the allocator can
    /// read it even while the thread ends.
    static CURRENT: Cell<Option<Counter>> = const { Cell::new(None) };
}

/// A pointer to a counter. It is valid as long as its user holds at least one byte of the count.
#[derive(Clone, Copy)]
pub struct Counter(NonNull<AtomicUsize>);

/// The byte of the count that keeps a counter alive for its account.
pub struct Owner(Counter);

// SAFETY: the pointer is valid while the owner exists, and the counter is atomic.
unsafe impl Send for Owner {}
// SAFETY: as for `Send`.
unsafe impl Sync for Owner {}

impl Counter {
    /// Returns the counter for the allocations of this thread.
    ///
    /// This is never inlined. A guest can continue on another thread in the middle of a function of
    /// the host, which must then not reuse the address of the old thread's variable.
    #[inline(never)]
    pub fn current() -> Option<Counter> {
        CURRENT.get()
    }

    /// # Safety
    ///
    /// The counter must be the current one, or the caller must hold a byte of its count.
    pub unsafe fn add(self, bytes: usize) {
        // SAFETY: the counter is alive, as the caller guarantees.
        unsafe { self.0.as_ref() }.fetch_add(bytes, Ordering::Relaxed);
    }

    /// # Safety
    ///
    /// The caller must hold these bytes, and at least one.
    pub unsafe fn release(self, bytes: usize) {
        // SAFETY: the bytes of the caller keep the counter alive until here.
        let before = unsafe { self.0.as_ref() }.fetch_sub(bytes, Ordering::Release);
        if before == bytes {
            // As in `Arc`, all other uses of the counter must come before it is freed.
            fence(Ordering::Acquire);
            // SAFETY: the pointer comes from a `Box`, and nobody holds a byte any more.
            drop(unsafe { Box::from_raw(self.0.as_ptr()) });
        }
    }
}

impl Owner {
    pub fn new() -> Owner {
        let counter = Box::leak(Box::new(AtomicUsize::new(1)));
        Owner(Counter(NonNull::from(counter)))
    }

    pub fn allocated_bytes(&self) -> usize {
        // SAFETY: the owner holds one byte.
        unsafe { self.0.0.as_ref() }.load(Ordering::Relaxed) - 1
    }

    /// Makes the counter the current one of this thread while `work` runs.
    pub fn as_current<T>(&self, work: impl FnOnce() -> T) -> T {
        /// Restores the previous counter, even after a panic.
        struct Restore(Option<Counter>);

        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }

        let _restore = Restore(CURRENT.replace(Some(self.0)));
        work()
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        // SAFETY: the owner holds one byte.
        unsafe { self.0.release(1) };
    }
}
