//! File locks and the cause of a failed write, which WASI lacks. An adapter requests them with the call `advise`.
//!
//! An interface of our own could not name the file, because the C library of a guest keeps its handles to itself. So the
//! offset of `advise` chooses a request, far beyond the end of any file, and the length is its argument. Images carry
//! their adapter, so the numbers never change.
use std::fs::{File, TryLockError};

use wasmtime_wasi::p2::FsResult;
use wasmtime_wasi::p2::bindings::filesystem::types::ErrorCode;

use super::locks::linux::{RangeLock, try_lock_range};
use super::space::Growth;
use super::wasi::{Started, start};
use super::{Fd, FilesView, file_of};

/// Always fails with `Already`. An older node accepts any advice, and would do nothing.
const PROBE: u64 = 1 << 62;
/// As `flock` with `LOCK_NB`. The argument is `LOCK_SH`, `LOCK_EX` or `LOCK_UN` of Linux.
const LOCK: u64 = PROBE + 1;
/// Fails if so many more bytes do not fit. The C library reports every failed write as `EIO`.
const SPACE: u64 = PROBE + 3;
/// As `lockf` with `LOCK_NB`. The offset is `PROBE`, plus the start, plus this for a shared lock, twice this for an
/// exclusive one, or three times this for none. The argument is the length.
const RANGE: u64 = 1 << 58;

/// Returns `None` for ordinary advice.
pub(super) fn begin(
    files: &FilesView<'_>,
    fd: &Fd,
    offset: u64,
    argument: u64,
) -> Option<Started<()>> {
    match offset {
        PROBE => Some(Err(ErrorCode::Already.into())),
        LOCK => Some(lock(files, fd, move |file| try_lock(file, argument))),
        SPACE => Some(check_space(files, fd, argument)),
        _ => {
            let kind = match offset.checked_sub(PROBE)? / RANGE {
                1 => RangeLock::Shared,
                2 => RangeLock::Exclusive,
                3 => RangeLock::Released,
                _ => return None,
            };
            let take =
                move |file: &File| match try_lock_range(file, kind, offset % RANGE, argument)? {
                    true => Ok(()),
                    false => Err(ErrorCode::WouldBlock.into()),
                };
            Some(lock(files, fd, take))
        }
    }
}

/// The lock is that of Linux, so it also holds against programs of the machine, and ends when the file is closed.
fn lock(
    files: &FilesView<'_>,
    fd: &Fd,
    take: impl FnOnce(&File) -> FsResult<()> + Send + 'static,
) -> Started<()> {
    // All instances of a task share the descriptor of a single mounted file, and so would share its lock.
    if files.node(fd).is_some() || files.mount_tags.get(fd).is_none() {
        return Err(ErrorCode::NoLock.into());
    }
    start(files, fd, async move |wasi, fd| {
        take(file_of(wasi.table.get(&fd)?))
    })
}

fn try_lock(file: &File, operation: u64) -> FsResult<()> {
    let locked = match operation {
        1 => file.try_lock_shared(),
        2 => file.try_lock(),
        8 => file.unlock().map_err(TryLockError::Error),
        _ => return Err(ErrorCode::Invalid.into()),
    };
    locked.map_err(|error| match error {
        TryLockError::WouldBlock => ErrorCode::WouldBlock.into(),
        TryLockError::Error(error) => error.into(),
    })
}

fn check_space(files: &FilesView<'_>, fd: &Fd, bytes: u64) -> Started<()> {
    let space = files.space(fd)?;
    start(files, fd, async move |_, _| {
        let (offset, bytes) = (None, bytes.min(u32::MAX.into()));
        drop(space.take(Growth::Write { offset, bytes })?);
        Ok(())
    })
}
