//! The modes of files, which WASI lacks. They travel in the times of a file.
//!
//! `host/engine/src/guest/capability/files/modes.rs` is the other side, and describes the requests.
use std::fs::{File, FileTimes, Metadata};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

const MASK: u64 = 9_000_000_000;
const NEXT: u64 = MASK + 1;
const CHANGE: u64 = MASK + 2;
/// For requests that concern no file.
const NO_FILE: &str = "/dev/null";

static HAS_SUPPORT: AtomicBool = AtomicBool::new(false);

/// As `umask`. The other functions do nothing before the first call, or on a node older than 0.6.
pub fn set_mask(mask: u32) {
    let sent = File::open(NO_FILE).and_then(|file| send(&file, MASK, mask));
    HAS_SUPPORT.store(sent.is_ok(), Ordering::Relaxed);
}

pub fn has_support() -> bool {
    HAS_SUPPORT.load(Ordering::Relaxed)
}

/// Gives the next call that may create a file or folder its mode argument.
pub fn set_next(mode: u32) -> io::Result<()> {
    if !has_support() {
        return Ok(());
    }
    send(&File::open(NO_FILE)?, NEXT, mode)
}

/// As `fchmod`.
pub fn change(file: &File, mode: u32) -> io::Result<()> {
    if !has_support() {
        return Ok(());
    }
    send(file, CHANGE, mode)
}

pub fn of(metadata: &Metadata) -> Option<u32> {
    // On WASI, this is the time of the last change of status.
    let changed = metadata.created().ok().filter(|_| has_support())?;
    let since = changed.duration_since(SystemTime::UNIX_EPOCH).ok()?;
    Some(since.subsec_nanos() % 10_000)
}

fn send(file: &File, request: u64, argument: u32) -> io::Result<()> {
    let time = |seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
    let times = FileTimes::new().set_accessed(time(request));
    file.set_times(times.set_modified(time(argument.into())))
}
