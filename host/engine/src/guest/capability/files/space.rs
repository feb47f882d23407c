//! Keeps guests from filling a disk or exceeding the size of a volume. The last part of each disk is
//! reserved for the node and for other programs, so a guest gets the error for a full disk earlier.
use std::fs::File;
use std::sync::Arc;

use super::quota::{ENTRY_BYTES, Grant, Quota};
use super::tree::FileError;
use crate::limits::{DISK_RESERVED_BYTES_MAX, DISK_RESERVED_SHARE};

/// Whether a guest may write more data to the disk of this file. The node also asks this before it
/// stores the output of a guest.
pub fn has_space(file: &File) -> bool {
    let Ok(disk) = rustix::fs::fstatvfs(file) else {
        return true;
    };
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    let total = disk.f_blocks.saturating_mul(disk.f_frsize);
    free >= DISK_RESERVED_BYTES_MAX.min(total / DISK_RESERVED_SHARE)
}

/// The space for changes of one file or folder. Its methods can block.
pub struct Space {
    pub file: Arc<File>,
    /// `None` if the mount has no size limit.
    pub quota: Option<Arc<Quota>>,
}

/// A change that can need space.
#[derive(Clone, Copy)]
pub enum Growth {
    /// A new file, folder or link.
    Entry,
    /// A write at an offset, or at the end of the file.
    Write { offset: Option<u64>, bytes: u64 },
    /// A new length of the file.
    Length(u64),
    /// A rename or a truncation. It needs no space, but a measurement must not run meanwhile.
    Nothing,
}

impl Space {
    /// Counts a change that is about to happen. Keep the result until it is done.
    pub fn take(&self, growth: Growth) -> Result<Option<Grant<'_>>, FileError> {
        let needs_disk = matches!(growth, Growth::Entry | Growth::Write { .. });
        if needs_disk && !has_space(&self.file) {
            return Err(FileError::NoSpace);
        }

        let Some(quota) = &self.quota else {
            return Ok(None);
        };
        let length = || self.file.metadata().map_or(0, |status| status.len());
        quota.take(|| growth.bytes_max(length)).map(Some)
    }
}

impl Growth {
    /// Returns by how much the volume can grow at most. The holes of a sparse file count too.
    fn bytes_max(self, length: impl FnOnce() -> u64) -> u64 {
        match self {
            Growth::Entry => ENTRY_BYTES,
            Growth::Write { offset, bytes } => {
                // The first byte can need a new block of the disk, and the second byte another one.
                let blocks = ENTRY_BYTES + bytes.saturating_sub(1).next_multiple_of(ENTRY_BYTES);
                let hole = offset.map_or(0, |offset| offset.saturating_sub(length()));
                blocks.saturating_add(hole)
            }
            Growth::Length(new) => new.saturating_sub(length()),
            Growth::Nothing => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_counts_each_block_that_it_can_touch() {
        let offset = None;
        let blocks = [0, 1, 2, 4_097, 4_098]
            .map(|bytes| Growth::Write { offset, bytes }.bytes_max(|| 0) / ENTRY_BYTES);
        assert_eq!(blocks, [1, 1, 2, 2, 3]);
    }

    #[test]
    fn holes_count_and_truncation_does_not() {
        let write_at = |offset| Growth::Write {
            offset: Some(offset),
            bytes: 1,
        };
        assert_eq!(write_at(1_100).bytes_max(|| 100), 1_000 + ENTRY_BYTES);
        assert_eq!(write_at(u64::MAX).bytes_max(|| 0), u64::MAX);
        assert_eq!(Growth::Length(1_100).bytes_max(|| 100), 1_000);
        assert_eq!(Growth::Length(50).bytes_max(|| 100), 0);
    }
}
