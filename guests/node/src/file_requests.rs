//! Asks for the free space of a file. WASI has no such call, so the node takes it as advice with a special offset.
#![expect(unsafe_code, reason = "the standard library cannot give advice")]
use std::ffi::c_int;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

const SPACE: i64 = (1 << 62) + 3;
const EIO: c_int = 29;

unsafe extern "C" {
    safe fn posix_fadvise(fd: c_int, offset: i64, length: i64, advice: c_int) -> c_int;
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
