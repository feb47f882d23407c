//! The limits of this package.

/// The size of each block is a multiple of this, as it is in mimalloc.
pub(crate) const SIZE_STEP_BYTES: usize = 16;

/// A thread adds this much to a counter in advance.
pub(crate) const CREDIT_BYTES: usize = 4 * 1024;
/// A thread returns its credit if freed blocks have made it larger than this.
pub(crate) const CREDIT_BYTES_MAX: usize = 2 * CREDIT_BYTES;
/// A thread takes back no page of the allocator while it has more than this many with blocks of that size.
pub(crate) const PAGES_RECLAIMED_MAX: u8 = 2;
