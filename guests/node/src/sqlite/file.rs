//! The callbacks for a file that SQLite has opened.
//!
//! Source: <https://sqlite.org/c3ref/io_methods.html>. SQLite calls each function here with a [`Handle`] and valid
//! buffers, and never with a negative length or offset.
use std::ffi::{c_int, c_void};

use libsqlite3_sys as ffi;

use super::disk::{self, File};
use super::locks::Lock;

const SECTOR_BYTES: c_int = 4096;
/// Each commit changes the four bytes at this place of a database.
const CHANGE_COUNTER_OFFSET: u64 = 24;

type Raw = *mut ffi::sqlite3_file;

#[repr(C)]
pub struct Handle {
    base: ffi::sqlite3_file,
    file: File,
    path: String,
    role: Role,
}

pub enum Role {
    Database {
        lock: Lock,
        /// The change counter that an unprotected reader has seen first.
        counter: Option<[u8; 4]>,
    },
    /// A journal whose name is not durable yet.
    NewJournal,
    Journal,
    Temporary,
}

/// Version 1 has no shared memory, so SQLite keeps its rollback journal when it is asked for a WAL.
static METHODS: ffi::sqlite3_io_methods = ffi::sqlite3_io_methods {
    iVersion: 1,
    xClose: Some(close),
    xRead: Some(read),
    xWrite: Some(write),
    xTruncate: Some(truncate),
    xSync: Some(sync),
    xFileSize: Some(file_size),
    xLock: Some(lock),
    xUnlock: Some(unlock),
    xCheckReservedLock: Some(check_reserved_lock),
    xFileControl: Some(file_control),
    xSectorSize: Some(sector_size),
    xDeviceCharacteristics: Some(characteristics),
    xShmMap: None,
    xShmLock: None,
    xShmBarrier: None,
    xShmUnmap: None,
    xFetch: None,
    xUnfetch: None,
};

impl Handle {
    pub fn new(file: File, path: String, role: Role) -> Self {
        Self {
            base: ffi::sqlite3_file { pMethods: &METHODS },
            file,
            path,
            role,
        }
    }

    unsafe fn of<'a>(raw: Raw) -> &'a mut Self {
        unsafe { &mut *raw.cast() }
    }

    /// Whether another task may have changed the file during a transaction that could not lock it.
    fn is_disturbed(&mut self) -> bool {
        let Role::Database { lock, counter } = &mut self.role else {
            return false;
        };
        if !lock.is_unprotected() {
            return false;
        }

        let mut current = [0; 4];
        lock.folder_exists()
            || self.file.read(CHANGE_COUNTER_OFFSET, &mut current).is_err()
            || *counter.get_or_insert(current) != current
    }
}

pub fn code(result: disk::Result<()>, failure: c_int) -> c_int {
    match result {
        Ok(()) => ffi::SQLITE_OK,
        Err(code) if disk::is_full(code) => ffi::SQLITE_FULL,
        Err(_) => failure,
    }
}

unsafe extern "C" fn close(raw: Raw) -> c_int {
    let handle = unsafe { raw.cast::<Handle>().read() };
    if let Role::Temporary = handle.role {
        disk::remove_file(&handle.path).ok();
    }
    ffi::SQLITE_OK
}

unsafe extern "C" fn read(raw: Raw, out: *mut c_void, count: c_int, offset: i64) -> c_int {
    // SQLite needs zeros beyond the end of the file.
    let (handle, buffer) = unsafe {
        out.write_bytes(0, count as usize);
        let buffer = std::slice::from_raw_parts_mut(out.cast(), count as usize);
        (Handle::of(raw), buffer)
    };

    match handle.file.read(offset as u64, buffer) {
        _ if handle.is_disturbed() => ffi::SQLITE_BUSY,
        Ok(count) if count < buffer.len() => ffi::SQLITE_IOERR_SHORT_READ,
        result => code(result.map(drop), ffi::SQLITE_IOERR_READ),
    }
}

unsafe extern "C" fn write(raw: Raw, bytes: *const c_void, count: c_int, offset: i64) -> c_int {
    let bytes = unsafe { std::slice::from_raw_parts(bytes.cast(), count as usize) };
    let result = unsafe { Handle::of(raw) }.file.write(offset as u64, bytes);
    code(result, ffi::SQLITE_IOERR_WRITE)
}

unsafe extern "C" fn truncate(raw: Raw, length: i64) -> c_int {
    let result = unsafe { Handle::of(raw) }.file.set_length(length as u64);
    code(result, ffi::SQLITE_IOERR_TRUNCATE)
}

unsafe extern "C" fn sync(raw: Raw, _flags: c_int) -> c_int {
    let handle = unsafe { Handle::of(raw) };
    let mut result = handle.file.sync();
    if result.is_ok() && matches!(handle.role, Role::NewJournal) {
        result = disk::sync_parent(&handle.path).map(|()| handle.role = Role::Journal);
    }
    code(result, ffi::SQLITE_IOERR_FSYNC)
}

unsafe extern "C" fn file_size(raw: Raw, out: *mut i64) -> c_int {
    let length = unsafe { Handle::of(raw) }.file.length();
    let result = length.map(|length| unsafe { *out = length as i64 });
    code(result, ffi::SQLITE_IOERR_FSTAT)
}

unsafe extern "C" fn lock(raw: Raw, level: c_int) -> c_int {
    match &mut unsafe { Handle::of(raw) }.role {
        Role::Database { lock, .. } => lock.raise(level).err().unwrap_or(ffi::SQLITE_OK),
        _ => ffi::SQLITE_OK,
    }
}

unsafe extern "C" fn unlock(raw: Raw, level: c_int) -> c_int {
    let Role::Database { lock, counter } = &mut unsafe { Handle::of(raw) }.role else {
        return ffi::SQLITE_OK;
    };
    if level == ffi::SQLITE_LOCK_NONE {
        *counter = None;
    }
    code(lock.lower(level), ffi::SQLITE_IOERR_UNLOCK)
}

unsafe extern "C" fn check_reserved_lock(raw: Raw, out: *mut c_int) -> c_int {
    let role = &unsafe { Handle::of(raw) }.role;
    let is_reserved = matches!(role, Role::Database { lock, .. } if lock.is_reserved());
    unsafe { *out = c_int::from(is_reserved) };
    ffi::SQLITE_OK
}

extern "C" fn file_control(_: Raw, _operation: c_int, _argument: *mut c_void) -> c_int {
    ffi::SQLITE_NOTFOUND
}

extern "C" fn sector_size(_: Raw) -> c_int {
    SECTOR_BYTES
}

/// SQLite assumes the same on Linux.
extern "C" fn characteristics(_: Raw) -> c_int {
    ffi::SQLITE_IOCAP_POWERSAFE_OVERWRITE
}
