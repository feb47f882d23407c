//! Starts writing the large files of a leader to its disk while they grow.
//!
//! Linux would collect gigabytes and then write them at once. Other syncs on that disk would wait for seconds, so
//! healthy followers on it would fall out of sync.
use std::fs::File;
use std::ops::Range;

use crate::limits::WRITEBACK_BYTES;

/// Does not wait for the disk. The next `fsync` of the task reports any error.
pub(crate) fn start_writeback(file: &File, written: Range<u64>) {
    let pieces = completed_pieces(written);
    if !pieces.is_empty() {
        start(file, pieces);
    }
}

/// The pieces of a file whose last byte was written.
fn completed_pieces(written: Range<u64>) -> Range<u64> {
    let round_down = |offset: u64| offset - offset % WRITEBACK_BYTES;
    round_down(written.start)..round_down(written.end)
}

#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "rustix does not offer sync_file_range(2)")]
fn start(file: &File, range: Range<u64>) {
    use std::os::fd::AsRawFd;

    let (offset, count) = (range.start as i64, (range.end - range.start) as i64);
    // SAFETY: the call takes no pointer, and the file is open.
    unsafe { libc::sync_file_range(file.as_raw_fd(), offset, count, libc::SYNC_FILE_RANGE_WRITE) };
}

#[cfg(not(target_os = "linux"))]
fn start(_: &File, _: Range<u64>) {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_of_any_size_start_each_piece_once_and_only_when_it_is_complete() {
        for size in [1_000, 4_096, WRITEBACK_BYTES, 3 * WRITEBACK_BYTES + 1] {
            let mut started = 0;
            for offset in (0..10 * WRITEBACK_BYTES).step_by(size as usize) {
                let pieces = completed_pieces(offset..offset + size);
                assert_eq!(pieces.start, started);
                started = pieces.end;
                assert!((started..started + WRITEBACK_BYTES).contains(&(offset + size)));
            }
        }
    }
}
