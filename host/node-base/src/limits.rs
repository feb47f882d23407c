//! The limits for the disk of a manager. Sizes are in bytes.

/// The largest size of the reserve that a manager keeps on its disk for the log and the state.
pub const DISK_RESERVE_BYTES_MAX: u64 = 16 << 20;
/// If the disk of the leader has less free space, the leader transfers leadership, or refuses new
/// data.
pub const DISK_FREE_BYTES_MIN: u64 = 64 << 20;
/// On small disks, each of these two limits is the size of the disk divided by this number.
pub const DISK_SHARE: u64 = 16;

/// The maximum size of the program of an upgrade.
pub const PROGRAM_BYTES_MAX: u64 = 1 << 30;
