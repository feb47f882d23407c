//! The counter behind an account. It must outlive its task, because allocations can.
//!
//! The count is also the reference count: the account holds one byte, and each allocation holds its
//! size. Whoever releases the last byte frees the counter.
//!
//! A thread that works for an account holds a credit too. Most of its allocations only use this credit,
//! and need no atomic operation.
#![expect(
    unsafe_code,
    reason = "allocations refer to their counter by a pointer"
)]

use std::cell::Cell;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicUsize, Ordering, fence};

use crate::limits::{CREDIT_BYTES, CREDIT_BYTES_MAX};

thread_local! {
    /// The counter for the allocations of this thread. It has no destructor, so the allocator can
    /// read it even while the thread ends.
    static CURRENT: Cell<Option<Counter>> = const { Cell::new(None) };
    /// The bytes of the current counter that this thread holds, and that no block uses.
    static CREDIT: Cell<usize> = const { Cell::new(0) };
}

/// A pointer to a counter. It is valid as long as its user holds at least one byte of the count.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Counter(NonNull<AtomicUsize>);

/// The byte of the count that keeps a counter alive for its account.
pub(crate) struct Owner(Counter);

/// The previous counter of this thread. Dropping this value restores it, even after a panic.
struct Previous {
    counter: Option<Counter>,
    credit: usize,
}

// SAFETY: the pointer is valid while the owner exists, and the counter is atomic.
unsafe impl Send for Owner {}
// SAFETY: as for `Send`.
unsafe impl Sync for Owner {}

impl Counter {
    /// Returns the counter for the allocations of this thread.
    pub(crate) fn current() -> Option<Counter> {
        CURRENT.get()
    }

    /// # Safety
    ///
    /// The counter must be the current one, or the caller must hold a byte of its count.
    pub(crate) unsafe fn add(self, mut bytes: usize) {
        if CURRENT.get() == Some(self) {
            if let Some(rest) = CREDIT.get().checked_sub(bytes) {
                CREDIT.set(rest);
                return;
            }
            bytes = bytes - CREDIT.replace(CREDIT_BYTES) + CREDIT_BYTES;
        }

        // SAFETY: the counter is alive, as the caller guarantees.
        unsafe { self.0.as_ref() }.fetch_add(bytes, Ordering::Relaxed);
    }

    /// # Safety
    ///
    /// The caller must hold these bytes, and at least one.
    pub(crate) unsafe fn release(self, mut bytes: usize) {
        if CURRENT.get() == Some(self) {
            let credit = CREDIT.get() + bytes;
            if credit <= CREDIT_BYTES_MAX {
                CREDIT.set(credit);
                return;
            }
            CREDIT.set(CREDIT_BYTES);
            bytes = credit - CREDIT_BYTES;
        }

        // SAFETY: the bytes come from the caller and from the credit.
        unsafe { self.subtract(bytes) };
    }

    /// # Safety
    ///
    /// As for [`Counter::release`].
    unsafe fn subtract(self, bytes: usize) {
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
    pub(crate) fn new() -> Owner {
        let counter = Box::leak(Box::new(AtomicUsize::new(1)));
        Owner(Counter(NonNull::from(counter)))
    }

    pub(crate) fn allocated_bytes(&self) -> usize {
        // SAFETY: the owner holds one byte.
        unsafe { self.0.0.as_ref() }.load(Ordering::Relaxed) - 1
    }

    /// Makes the counter the current one of this thread while `work` runs.
    pub(crate) fn as_current<T>(&self, work: impl FnOnce() -> T) -> T {
        let _previous = Previous::replace_by(self.0);
        work()
    }
}

/// These methods are never inlined, for the same reason as those of the allocator.
impl Previous {
    #[inline(never)]
    fn replace_by(counter: Counter) -> Previous {
        Previous {
            counter: CURRENT.replace(Some(counter)),
            credit: CREDIT.replace(0),
        }
    }
}

impl Drop for Previous {
    #[inline(never)]
    fn drop(&mut self) {
        let credit = CREDIT.replace(self.credit);
        if let Some(counter) = CURRENT.replace(self.counter)
            && credit > 0
        {
            // SAFETY: this thread holds the credit.
            unsafe { counter.subtract(credit) };
        }
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        // SAFETY: the owner holds one byte.
        unsafe { self.0.subtract(1) };
    }
}
