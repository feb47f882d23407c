//! Returns unused memory to the system. mimalloc itself does this only while a thread allocates.
//!
//! Each thread owns some pages, and only the owner can release them. That takes two steps: [`trim_thread`] passes
//! the empty pages of a thread to the process, and the next [`trim`] passes them to the system.
use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::limits::PAGES_RECLAIMED_MAX;

/// The number of calls of [`trim`].
static ROUND: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static TRIMMED_ROUND: Cell<u64> = const { Cell::new(0) };
}

/// Limits the pages that a thread owns. By default, it takes back all its former pages in which it frees something.
pub fn enable_trimming() {
    mimalloc::option_set(
        mimalloc::sys::mi_option_page_max_reclaim,
        PAGES_RECLAIMED_MAX.into(),
    );
}

/// Returns the empty pages of the process and of this thread to the system. This can block.
pub fn trim() {
    mimalloc::collect(true);
    ROUND.fetch_add(1, Ordering::Relaxed);
}

/// Releases the empty pages of this thread, once after each [`trim`]. A thread that lives long calls this before it sleeps.
pub fn trim_thread() {
    let round = ROUND.load(Ordering::Relaxed);
    if TRIMMED_ROUND.replace(round) != round {
        mimalloc::collect(false);
    }
}
