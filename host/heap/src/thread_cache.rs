//! Lets a thread reuse the small blocks that it has freed last. They are still in the processor's cache.
//!
//! mimalloc uses all other free blocks of a page first. A thread that handles many requests would
//! therefore wait for memory in most allocations.
#![expect(unsafe_code, reason = "free blocks form linked lists")]

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::ptr::NonNull;

use mimalloc::MiMalloc;

use crate::limits::{
    ALIGNMENT_MIN, CACHED_BLOCK_BYTES_MAX, CACHED_BYTES_PER_SIZE_MAX, SIZE_STEP_BYTES,
};

const SIZES: usize = CACHED_BLOCK_BYTES_MAX / SIZE_STEP_BYTES + 1;

thread_local! {
    /// These have no destructors, so the allocator can use them even while the thread ends.
    static IS_ENABLED: Cell<bool> = const { Cell::new(false) };
    static LISTS: [List; SIZES] = const { [const { List::new() }; SIZES] };
}

/// A free block. It begins with the link to the next one.
type Link = Option<NonNull<u8>>;

/// The free blocks of one size.
struct List {
    first: Cell<Link>,
    bytes: Cell<usize>,
}

/// Makes this thread cache blocks. They are lost if it ends without [`disable_thread_cache`].
#[inline(never)]
pub fn enable_thread_cache() {
    IS_ENABLED.set(true);
}

/// Frees the blocks that this thread has cached.
#[inline(never)]
pub fn disable_thread_cache() {
    for size in (SIZE_STEP_BYTES..=CACHED_BLOCK_BYTES_MAX).step_by(SIZE_STEP_BYTES) {
        let layout = Layout::from_size_align(size, ALIGNMENT_MIN).expect("the size is small");
        while let Some(block) = take(layout) {
            // SAFETY: the caller of `free` has guaranteed the origin and the layout of the block.
            unsafe { MiMalloc.dealloc(block.as_ptr(), layout) };
        }
    }
    IS_ENABLED.set(false);
}

/// # Safety
///
/// The size must be a multiple of [`SIZE_STEP_BYTES`], and not 0.
#[inline]
pub unsafe fn allocate(layout: Layout) -> *mut u8 {
    match take(layout) {
        Some(block) => block.as_ptr(),
        // SAFETY: the size is not 0.
        None => unsafe { MiMalloc.alloc(layout) },
    }
}

/// # Safety
///
/// As for [`allocate`]. The block must come from `MiMalloc` with this layout, and must not be used again.
#[inline]
pub unsafe fn free(block: *mut u8, layout: Layout) {
    // SAFETY: as the caller guarantees.
    unsafe {
        if with_list(layout, |list| list.push(block, layout.size())).is_none() {
            MiMalloc.dealloc(block, layout);
        }
    }
}

#[inline]
fn take(layout: Layout) -> Link {
    with_list(layout, |list| list.pop(layout.size()))
}

/// Returns `None` if this thread does not cache such blocks.
#[inline]
fn with_list<T>(layout: Layout, work: impl FnOnce(&List) -> Option<T>) -> Option<T> {
    if !IS_ENABLED.get() || layout.align() != ALIGNMENT_MIN {
        return None;
    }
    LISTS.with(|lists| work(lists.get(layout.size() / SIZE_STEP_BYTES)?))
}

impl List {
    const fn new() -> List {
        List {
            first: Cell::new(None),
            bytes: Cell::new(0),
        }
    }

    /// Returns `None` if the list is full.
    ///
    /// # Safety
    ///
    /// The block must be unused, and must have the size and the alignment for a [`Link`].
    #[inline]
    unsafe fn push(&self, block: *mut u8, size: usize) -> Option<()> {
        let bytes = self.bytes.get() + size;
        if bytes > CACHED_BYTES_PER_SIZE_MAX {
            return None;
        }

        // SAFETY: as the caller guarantees.
        unsafe { block.cast::<Link>().write(self.first.get()) };
        self.first.set(NonNull::new(block));
        self.bytes.set(bytes);
        Some(())
    }

    #[inline]
    fn pop(&self, size: usize) -> Link {
        let block = self.first.get()?;

        // SAFETY: `push` has written the link.
        self.first.set(unsafe { block.cast::<Link>().read() });
        self.bytes.set(self.bytes.get() - size);
        Some(block)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_has_a_limit_and_is_empty_while_it_is_disabled() {
        let layout = Layout::new::<[usize; 8]>();
        let cached_bytes =
            || LISTS.with(|lists| lists.iter().map(|list| list.bytes.get()).sum::<usize>());
        // SAFETY: the size fits, and each block is freed once.
        let allocate_and_free = || unsafe {
            for block in [layout; 2_000].map(|layout| allocate(layout)) {
                free(block, layout);
            }
        };

        enable_thread_cache();
        allocate_and_free();
        assert_eq!(cached_bytes(), CACHED_BYTES_PER_SIZE_MAX);

        disable_thread_cache();
        allocate_and_free();
        assert_eq!(cached_bytes(), 0);
    }
}
