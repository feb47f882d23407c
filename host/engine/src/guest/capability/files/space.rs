//! Keeps guests from filling a disk or exceeding the size of a volume. The last part of each disk is
//! reserved for the node and for other programs, so a guest gets the error for a full disk earlier.
use std::fs::File;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use minicloud_core::copies::DiskFault;
use minicloud_core::preview;
use minicloud_mount::{Change, ENTRY_BYTES, Effect, Grant, Need, Recorder};
use minicloud_net::monitor::{Cause, Refusals};
use rustix::io::Errno;

use super::locks::InstanceLocks;
use super::quota::Quota;
use crate::limits::{DISK_RESERVED_BYTES_MAX, DISK_RESERVED_SHARE};

/// No disk loses so much space in this time, so it need not be asked again.
const AMPLE_BYTES: u64 = 1 << 30;
const AMPLE_FOR: Duration = Duration::from_millis(10);

/// Whether a guest may write more data to the disk of this file. The node also asks this before it
/// stores the output of a guest.
pub fn has_space(file: &File) -> bool {
    bytes_above_reserve(file, false).is_some()
}

fn bytes_above_reserve(file: &File, spares_disk: bool) -> Option<u64> {
    let Ok(disk) = rustix::fs::fstatvfs(file) else {
        return Some(0);
    };
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    let total = disk.f_blocks.saturating_mul(disk.f_frsize);
    free.checked_sub(match spares_disk {
        true => preview::disk_reserve(total),
        false => DISK_RESERVED_BYTES_MAX.min(total / DISK_RESERVED_SHARE),
    })
}

/// The space for changes of one file or folder. Its methods can block.
pub(super) struct Space {
    pub file: Arc<File>,
    /// `None` if the mount has no size limit.
    pub quota: Option<Arc<Quota>>,
    /// `None` unless the mount is a volume.
    pub recorder: Option<Arc<dyn Recorder>>,
    pub refusals: Refusals,
    pub spares_disk: bool,
    pub _locks: Arc<InstanceLocks>,
}

/// A change that can need space.
#[derive(Clone, Copy)]
pub(super) enum Growth {
    /// A new file, folder or link.
    Entry,
    /// A write at an offset, or at the end of the file.
    Write { offset: Option<u64>, bytes: u64 },
    /// A new length of the file.
    Length(u64),
    /// A rename or a truncation. It needs no space, but a measurement must not run meanwhile.
    Nothing,
    /// A removal, or new times. It can run during a measurement.
    Removal,
}

impl Space {
    /// Counts a change that is about to happen.
    pub(super) fn take(&self, growth: Growth) -> io::Result<Change<'_>> {
        let need = match growth {
            Growth::Entry => Need::Entry,
            _ => Need::Nothing,
        };
        Change::begin(self.recorder.as_deref(), need, || self.grant(growth))
    }

    fn grant(&self, growth: Growth) -> io::Result<Option<Grant<'_>>> {
        match growth {
            Growth::Entry | Growth::Write { .. } => self.check_disk()?,
            Growth::Length(_) | Growth::Nothing => {}
            Growth::Removal => return Ok(None),
        }

        let length = || length_of(&self.file);
        let grant = self
            .quota
            .as_ref()
            .map(|quota| quota.take(|| growth.bytes_max(length)));
        grant.transpose().map_err(|_| Errno::NOSPC.into())
    }

    pub(super) fn check_disk(&self) -> io::Result<()> {
        let (now, ample_until) = (
            Instant::now(),
            self.quota.as_ref().map(|quota| &quota.ample_until),
        );
        if ample_until.is_some_and(|until| now < *until.lock()) {
            return Ok(());
        }

        let Some(room_bytes) = bytes_above_reserve(&self.file, self.spares_disk) else {
            self.report(DiskFault::Full);
            return Err(Errno::NOSPC.into());
        };
        if let Some(until) = ample_until.filter(|_| room_bytes >= AMPLE_BYTES) {
            *until.lock() = now + AMPLE_FOR;
        }
        Ok(())
    }

    /// Runs a write at an offset, or at the end. `write` returns how many bytes it has written.
    pub(super) fn write(
        &self,
        offset: Option<u64>,
        bytes: &[u8],
        write: impl FnOnce() -> io::Result<usize>,
    ) -> io::Result<usize> {
        let (file, count) = (&*self.file, bytes.len() as u64);
        let mut change = self.take(Growth::Write {
            offset,
            bytes: count,
        })?;
        change.inspect(file);

        let result = write();
        change.done(match &result {
            Ok(written) => Effect::Wrote {
                file,
                offset,
                bytes: &bytes[..*written],
            },
            Err(_) => Effect::WroteUnknown {
                file,
                offset,
                count,
            },
        });
        match result.as_ref().err().and_then(Errno::from_io_error) {
            Some(Errno::NOSPC | Errno::DQUOT) => self.report(DiskFault::Full),
            Some(Errno::IO | Errno::ROFS) => self.report(DiskFault::Broken),
            _ => {}
        }
        result
    }

    pub(super) fn report(&self, fault: DiskFault) {
        if matches!(fault, DiskFault::Full) {
            self.refusals.count(Cause::DiskFull, "");
        }
        if let Some(recorder) = &self.recorder {
            recorder.report(fault);
        }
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
            Growth::Nothing | Growth::Removal => 0,
        }
    }
}

/// Does not ask for the times. Linux would then give the next write an exact time, and each write and
/// `fsync` would have to store the inode too.
fn length_of(file: &File) -> u64 {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, StatxFlags, statx};

        if let Ok(status) = statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::SIZE) {
            return status.stx_size;
        }
    }
    file.metadata().map_or(0, |status| status.len())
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
