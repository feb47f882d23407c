//! A range of addresses between two guards. Only its first part is accessible.
#![expect(unsafe_code, reason = "memory maps have no safe interface")]

use std::io;
use std::ops::Range;
use std::ptr::null_mut;

use rustix::mm::{MapFlags, MprotectFlags, ProtFlags, mmap_anonymous, mprotect, munmap};
use rustix::param::page_size;

use crate::limits::{RECYCLED_MEMORY_BYTES_MAX, RECYCLED_RESIDENT_BYTES_MAX};

/// No supported system has smaller pages.
const PAGE_BYTES_MIN: usize = 4 << 10;

pub(super) struct Mapping {
    base: *mut u8,
    shape: Shape,
    /// All bytes after these are zero.
    accessible_bytes: usize,
    /// After a failed change, more bytes may be accessible. Such a mapping cannot be cleared.
    is_broken: bool,
}

/// The sizes of a mapping. Both are multiples of the page size.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Shape {
    pub capacity_bytes: usize,
    pub guard_bytes: usize,
}

// SAFETY: a mapping owns its addresses, and only changes them through `&mut self`.
unsafe impl Send for Mapping {}
// SAFETY: as for `Send`.
unsafe impl Sync for Mapping {}

impl Mapping {
    pub(super) fn new(shape: Shape) -> io::Result<Mapping> {
        let (bytes, flags) = (shape.total_bytes(), MapFlags::PRIVATE | MapFlags::NORESERVE);
        // SAFETY: the kernel chooses unused addresses.
        let start = unsafe { mmap_anonymous(null_mut(), bytes, ProtFlags::empty(), flags)? };

        Ok(Mapping {
            base: start.cast::<u8>().wrapping_add(shape.guard_bytes),
            shape,
            accessible_bytes: 0,
            is_broken: false,
        })
    }

    pub(super) fn base(&self) -> *mut u8 {
        self.base
    }

    pub(super) fn shape(&self) -> Shape {
        self.shape
    }

    pub(super) fn accessible_bytes(&self) -> usize {
        self.accessible_bytes
    }

    /// Changes the size of the accessible part. Before it shrinks, the mapping must be cleared.
    pub(super) fn resize(&mut self, bytes: usize) -> io::Result<()> {
        if bytes > self.shape.capacity_bytes || !bytes.is_multiple_of(page_size()) {
            return Err(io::ErrorKind::InvalidInput.into());
        }

        let (range, flags) = match self.accessible_bytes {
            old if old < bytes => (old..bytes, MprotectFlags::READ | MprotectFlags::WRITE),
            old if old > bytes => (bytes..old, MprotectFlags::empty()),
            _ => return Ok(()),
        };
        let start = self.base.wrapping_add(range.start).cast();
        // SAFETY: the range is inside the mapping.
        if let Err(error) = unsafe { mprotect(start, range.len(), flags) } {
            self.is_broken = true;
            // SAFETY: as above. The kernel may have changed a part of the range.
            let _ = unsafe { mprotect(start, range.len(), MprotectFlags::empty()) };
            return Err(error.into());
        }

        self.accessible_bytes = bytes;
        Ok(())
    }

    /// Sets all bytes to zero, and keeps the pages at the start that are in use, unless there are many.
    ///
    /// Each page is either overwritten or discarded. The report of the kernel only chooses between the two,
    /// so a page is also cleared if it is swapped out meanwhile.
    pub(super) fn clear(&mut self) -> io::Result<()> {
        let examined_bytes = self.accessible_bytes.min(RECYCLED_MEMORY_BYTES_MAX);
        let mut residence = [0_u8; RECYCLED_MEMORY_BYTES_MAX / PAGE_BYTES_MIN];
        let residence = &mut residence[..examined_bytes.div_ceil(page_size())];
        // SAFETY: the range is inside the mapping, and the kernel writes one byte for each of its pages.
        check(unsafe {
            libc::mincore(
                self.base.cast(),
                examined_bytes,
                residence.as_mut_ptr().cast(),
            )
        })?;

        // The next user would have to overwrite all of them again.
        let resident_pages = residence.iter().filter(|page| *page & 1 == 1).count();
        if resident_pages * page_size() > RECYCLED_RESIDENT_BYTES_MAX {
            return self.release_pages();
        }

        let (mut start, mut cleared_bytes) = (0, 0);
        for run in residence.chunk_by(|a, b| a & 1 == b & 1) {
            let bytes = run.len() * page_size();
            if run[0] & 1 == 1 {
                self.discard(cleared_bytes..start)?;
                // SAFETY: these pages are accessible.
                unsafe { self.base.add(start).write_bytes(0, bytes) };
                cleared_bytes = start + bytes;
            }
            start += bytes;
        }
        self.discard(cleared_bytes..self.accessible_bytes)
    }

    /// Sets all bytes to zero, and returns all pages to the kernel.
    pub(super) fn release_pages(&mut self) -> io::Result<()> {
        // Pages that were kept can lie outside the accessible part by now.
        let bytes = self.accessible_bytes.max(RECYCLED_MEMORY_BYTES_MAX);
        self.discard(0..bytes.min(self.shape.capacity_bytes))
    }

    fn discard(&mut self, range: Range<usize>) -> io::Result<()> {
        // Other systems may keep the contents.
        if self.is_broken || !cfg!(target_os = "linux") {
            return Err(io::ErrorKind::Unsupported.into());
        }
        if range.is_empty() {
            return Ok(());
        }

        // SAFETY: the callers pass ranges inside the mapping.
        check(unsafe {
            let start = self.base.add(range.start);
            libc::madvise(start.cast(), range.len(), libc::MADV_DONTNEED)
        })
    }
}

impl Shape {
    fn total_bytes(self) -> usize {
        self.capacity_bytes + 2 * self.guard_bytes
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        let start = self.base.wrapping_sub(self.shape.guard_bytes);
        // SAFETY: this is the range that `new` has mapped. If the call fails, only addresses are lost.
        let _ = unsafe { munmap(start.cast(), self.shape.total_bytes()) };
    }
}

fn check(result: libc::c_int) -> io::Result<()> {
    match result {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn clearing_leaves_only_zeros_wherever_the_pages_were_used() {
        let capacity_bytes = 2 * RECYCLED_MEMORY_BYTES_MAX;
        let mut mapping = mapping(capacity_bytes);

        for step in [capacity_bytes - 1, 5 * page_size() - 1, 1] {
            // SAFETY: the whole mapping is accessible, and each slice ends before the next call.
            let contents = |base| unsafe { std::slice::from_raw_parts_mut(base, capacity_bytes) };
            for byte in contents(mapping.base()).iter_mut().step_by(step) {
                *byte = 7;
            }

            mapping.clear().unwrap();
            assert!(*contents(mapping.base()) == vec![0; capacity_bytes]);
            mapping.release_pages().unwrap();
        }
    }

    #[test]
    fn a_mapping_keeps_a_few_pages_until_they_are_released() {
        let few = RECYCLED_RESIDENT_BYTES_MAX / page_size();
        for (used, kept) in [(few, few), (few + 1, 0)] {
            let mut mapping = mapping(RECYCLED_MEMORY_BYTES_MAX);
            // SAFETY: the whole mapping is accessible.
            unsafe { mapping.base().write_bytes(7, used * page_size()) };
            mapping.clear().unwrap();
            assert_eq!(resident_pages(&mapping), kept);

            mapping.resize(page_size()).unwrap();
            mapping.release_pages().unwrap();
            assert_eq!(resident_pages(&mapping), 0);
        }
    }

    fn mapping(capacity_bytes: usize) -> Mapping {
        let shape = Shape {
            capacity_bytes,
            guard_bytes: page_size(),
        };
        let mut mapping = Mapping::new(shape).unwrap();
        mapping.resize(capacity_bytes).unwrap();
        mapping
    }

    fn resident_pages(mapping: &Mapping) -> usize {
        let bytes = mapping.shape().capacity_bytes;
        let mut residence = vec![0_u8; bytes / page_size()];
        // SAFETY: as in `clear`.
        check(unsafe { libc::mincore(mapping.base().cast(), bytes, residence.as_mut_ptr()) })
            .unwrap();
        residence.iter().filter(|page| *page & 1 == 1).count()
    }
}
