//! Returns unused memory to the system. mimalloc itself does this only while a thread allocates.
//!
//! Each thread owns some pages, and only the owner can release them. That takes two steps: [`trim_thread`] passes
//! the pages of a thread to the process, and the next [`trim`] passes the empty ones to the system. Any thread can
//! fill the others.
use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};

use mimalloc::sys;

use crate::limits::PAGES_RECLAIMED_MAX;

/// Each call of [`trim`] begins a round.
static ROUND: AtomicU64 = AtomicU64::new(1);

thread_local! {
    static TRIMMED_ROUND: Cell<u64> = const { Cell::new(0) };
}

/// Limits the pages that a thread owns. By default, it takes back all its former pages in which it frees something.
pub fn enable_trimming() {
    mimalloc::option_set(sys::mi_option_page_max_reclaim, PAGES_RECLAIMED_MAX.into());
}

/// Returns the empty pages of the process and of this thread to the system. This can block.
pub fn trim() {
    release_pages();
    mimalloc::collect(true);
    ROUND.fetch_add(1, Ordering::Relaxed);
}

/// Releases the pages of this thread, once between two calls of [`trim`]. A thread that lives long calls this before it sleeps.
pub fn trim_thread() {
    let round = ROUND.load(Ordering::Relaxed);
    if TRIMMED_ROUND.replace(round) != round {
        release_pages();
    }
}

#[expect(unsafe_code, reason = "mimalloc has no safe function for this")]
fn release_pages() {
    // SAFETY: this thread owns its default heap, which lives as long as the thread. Allocated blocks stay valid.
    unsafe { sys::mi_theap_quiescent_abandon(sys::mi_theap_get_default()) };
}
