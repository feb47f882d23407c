//! Counts the memory that a node allocates on behalf of each task. [`machine`] reports how much memory
//! there is.
//!
//! Code that works for a task runs inside [`Account::charge`]. What it allocates counts against this
//! account until it is freed, on whichever thread that happens. The program must install
//! [`CountingAllocator`] as its global allocator, as `engine` does.
//!
//! This package only counts. `engine` and `net` enforce the limits. See
//! `host/decisions/0018-the-allocator-counts-for-tasks.md`.
mod account;
mod allocator;
mod counter;
mod limits;
pub mod machine;
mod trim;

pub use account::{Account, Charged, Reservation};
pub use allocator::CountingAllocator;
pub use trim::{enable_trimming, trim, trim_thread};
