//! Sets the mode of a file, and asks for its free space. WASI has neither, so the node takes these as advice with a special offset.
#![expect(unsafe_code, reason = "the standard library cannot give advice")]
use std::ffi::c_int;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

/// A node that has these requests answers this one with [`EALREADY`]. An older one accepts any advice.
const PROBE: i64 = 1 << 62;
const MODE: i64 = PROBE + 2;
const SPACE: i64 = PROBE + 3;
const EALREADY: c_int = 7;
const EIO: c_int = 29;

unsafe extern "C" {
    safe fn posix_fadvise(fd: c_int, offset: i64, length: i64, advice: c_int) -> c_int;
}

/// Returns `false` if the node is too old.
pub fn set_mode(file: &File, mode: u32) -> io::Result<bool> {
    let request = |offset, argument| posix_fadvise(file.as_raw_fd(), offset, argument, 0);
    if request(PROBE, 0) != EALREADY {
        return Ok(false);
    }
    match request(MODE, mode.into()) {
        0 => Ok(true),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}

/// The C library reports each failed write as `EIO`. Returns the real error if the bytes do not fit.
pub fn explain_write(file: &File, length: usize, error: io::Error) -> io::Error {
    if error.raw_os_error() != Some(EIO) {
        return error;
    }
    match posix_fadvise(file.as_raw_fd(), SPACE, length as i64, 0) {
        0 => error,
        code => io::Error::from_raw_os_error(code),
    }
}
