//! The global allocator. It uses mimalloc, and stores behind each allocation the counter
//! that it was charged to.
//!
//! Its methods are never inlined, because they use variables of the thread. A guest can continue on
//! another thread in the middle of a function of the host, which must then not reuse their addresses.
#![expect(unsafe_code, reason = "an allocator cannot be written without it")]

use std::alloc::{GlobalAlloc, Layout};
use std::ptr::null_mut;

use mimalloc::MiMalloc;

use crate::counter::Counter;
use crate::limits::SIZE_STEP_BYTES;

/// The counter of an allocation, if it has one. It comes after the bytes of the user, so that it does
/// not change their alignment.
type Trailer = Option<Counter>;

/// An allocator that charges each allocation to the current [`Account`](crate::Account).
pub struct CountingAllocator;

// SAFETY: each block comes from `MiMalloc`, with the requested alignment and room for the trailer.
unsafe impl GlobalAlloc for CountingAllocator {
    #[inline(never)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let Some(whole) = with_trailer(layout.size(), layout.align()) else {
            return null_mut();
        };
        // SAFETY: the size is not 0, and the block has room for the trailer.
        unsafe { charge(MiMalloc.alloc(whole), whole, Counter::current()) }
    }

    #[inline(never)]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let Some(whole) = with_trailer(layout.size(), layout.align()) else {
            return null_mut();
        };
        // SAFETY: as in `alloc`.
        unsafe { charge(MiMalloc.alloc_zeroed(whole), whole, Counter::current()) }
    }

    #[inline(never)]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: this allocator has created the block with this layout, and has charged it.
        unsafe {
            let whole = allocated_layout(layout);
            let counter = trailer(block, whole).read_unaligned();
            MiMalloc.dealloc(block, whole);

            if let Some(counter) = counter {
                counter.release(whole.size());
            }
        }
    }

    /// A block keeps its counter. A task that makes a shared table grow does not pay for all of it.
    #[inline(never)]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        let Some(new_whole) = with_trailer(new_size, layout.align()) else {
            return null_mut();
        };

        // SAFETY: as in `dealloc`. The bytes of the old block keep the counter alive until the new
        // one is charged.
        unsafe {
            let whole = allocated_layout(layout);
            let counter = trailer(block, whole).read_unaligned();
            let moved = MiMalloc.realloc(block, whole, new_whole.size());
            let moved = charge(moved, new_whole, counter);

            if let Some(counter) = counter
                && !moved.is_null()
            {
                counter.release(whole.size());
            }
            moved
        }
    }
}

/// Returns the layout of a block with its trailer, or `None` if it would be too large.
fn with_trailer(size: usize, align: usize) -> Option<Layout> {
    Layout::from_size_align(whole_size(size), align).ok()
}

/// This cannot overflow, because the size of a layout is at most `isize::MAX`.
fn whole_size(size: usize) -> usize {
    (size + size_of::<Trailer>() + SIZE_STEP_BYTES - 1) & !(SIZE_STEP_BYTES - 1)
}

/// # Safety
///
/// `with_trailer` must have accepted this layout.
unsafe fn allocated_layout(layout: Layout) -> Layout {
    let (size, align) = (whole_size(layout.size()), layout.align());
    // SAFETY: as the caller guarantees.
    unsafe { Layout::from_size_align_unchecked(size, align) }
}

/// # Safety
///
/// The block must have the layout `whole`, which includes the trailer.
unsafe fn trailer(block: *mut u8, whole: Layout) -> *mut Trailer {
    // SAFETY: the offset is inside the block.
    unsafe { block.add(whole.size() - size_of::<Trailer>()).cast() }
}

/// Writes the trailer of a new block, and adds the block to the counter. A null pointer is passed on.
///
/// # Safety
///
/// As for [`trailer`] and [`Counter::add`].
unsafe fn charge(block: *mut u8, whole: Layout, counter: Trailer) -> *mut u8 {
    if block.is_null() {
        return block;
    }

    // SAFETY: as the caller guarantees.
    unsafe {
        trailer(block, whole).write_unaligned(counter);
        if let Some(counter) = counter {
            counter.add(whole.size());
        }
    }
    block
}
