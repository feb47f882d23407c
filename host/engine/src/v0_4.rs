//! Limits that programs for version 0.4 may name. Nothing uses them.

pub const RECYCLED_MEMORY_BYTES_MAX: usize = 1_536 << 10;
pub const RECYCLED_RESIDENT_BYTES_MAX: usize = 512 << 10;
pub const RECYCLED_CODE_BYTES_MAX: usize = 8 << 20;
pub const RECYCLED_WARM_MAX: usize = 32;
pub const RECYCLED_COLD_MAX: usize = 256;
pub const RECYCLED_USES_MAX: u32 = 1_024;
