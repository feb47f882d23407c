//! The limits of this package.

/// The size of each block is a multiple of this, as it is in mimalloc.
pub const SIZE_STEP_BYTES: usize = 16;
/// The smallest alignment of a block. Only blocks with this alignment are cached.
pub const ALIGNMENT_MIN: usize = align_of::<usize>();

/// A thread adds this much to a counter in advance.
pub const CREDIT_BYTES: usize = 4 * 1024;
/// A thread returns its credit if freed blocks have made it larger than this.
pub const CREDIT_BYTES_MAX: usize = 2 * CREDIT_BYTES;

/// The size of the largest block that a thread caches.
pub const CACHED_BLOCK_BYTES_MAX: usize = 2 * 1024;
/// How much a thread caches in blocks of one size.
pub const CACHED_BYTES_PER_SIZE_MAX: usize = 32 * 1024;
