//! The file system that SQLite sees. `file` has the callbacks of an open file, and `locks` the rules between tasks.
//!
//! WAL mode needs memory that all tasks share, so a database has a rollback journal. A file that arrives in WAL mode
//! is converted when it is opened.
//!
//! Source: <https://sqlite.org/c3ref/vfs.html>. SQLite calls each function here with valid pointers.
use std::cell::{Cell, RefCell};
use std::ffi::{CStr, c_char, c_int};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};
use std::{fs, ptr};

use libsqlite3_sys as ffi;
use wasip2::filesystem::types::{DescriptorFlags, ErrorCode, OpenFlags};

use super::disk::{self, File};
use super::file::{Handle, Role, code};
use super::locks::{self, Lock};
use crate::process::random_bytes;

const PATH_BYTES_MAX: c_int = 1024;
/// The Unix epoch as a Julian day, in milliseconds.
const UNIX_EPOCH_MS: i64 = 210_866_760_000_000;
/// With an exclusive lock, SQLite reads a WAL without shared memory.
const LEAVE_WAL_MODE: &CStr =
    c"PRAGMA busy_timeout = 5000; PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = DELETE";

type Vfs = *mut ffi::sqlite3_vfs;

thread_local! {
    /// Where relative paths start.
    pub static WORKING_FOLDER: RefCell<PathBuf> = RefCell::default();
    static IS_CONVERTING: Cell<bool> = const { Cell::new(false) };
}

/// SQLite calls this before it opens its first database.
#[unsafe(no_mangle)]
extern "C" fn sqlite3_os_init() -> c_int {
    let vfs = Box::leak(Box::new(ffi::sqlite3_vfs {
        iVersion: 2,
        szOsFile: size_of::<Handle>() as c_int,
        mxPathname: PATH_BYTES_MAX,
        zName: c"task".as_ptr(),
        xOpen: Some(open),
        xDelete: Some(delete),
        xAccess: Some(access),
        xFullPathname: Some(full_pathname),
        xRandomness: Some(randomness),
        xSleep: Some(sleep),
        xCurrentTimeInt64: Some(current_time),
        // SAFETY: Null is valid for each other field.
        ..unsafe { std::mem::zeroed() }
    }));
    unsafe { ffi::sqlite3_vfs_register(vfs, 1) }
}

#[unsafe(no_mangle)]
extern "C" fn sqlite3_os_end() -> c_int {
    ffi::SQLITE_OK
}

unsafe extern "C" fn open(
    _: Vfs,
    name: ffi::sqlite3_filename,
    out: *mut ffi::sqlite3_file,
    mut flags: c_int,
    opened_flags: *mut c_int,
) -> c_int {
    // Without methods, SQLite does not close a file that has failed to open.
    unsafe { (*out).pMethods = ptr::null() };

    let path = unsafe { super::text(name) }.unwrap_or_else(temporary_path);
    let file = match open_file(&path, &mut flags) {
        Ok(file) => file,
        Err(error) => return code(Err(error), ffi::SQLITE_CANTOPEN),
    };

    let role = if name.is_null() || flags & ffi::SQLITE_OPEN_DELETEONCLOSE != 0 {
        Role::Temporary
    } else if flags & ffi::SQLITE_OPEN_MAIN_DB != 0 {
        if is_in_wal_mode(&file) && !IS_CONVERTING.get() {
            let code = unsafe { leave_wal_mode(name) };
            if code != ffi::SQLITE_OK {
                return code;
            }
        }
        let (lock, counter) = (Lock::new(&path), None);
        Role::Database { lock, counter }
    } else if flags & ffi::SQLITE_OPEN_CREATE != 0 {
        Role::NewJournal
    } else {
        Role::Journal
    };

    unsafe {
        out.cast::<Handle>().write(Handle::new(file, path, role));
        if let Some(opened_flags) = opened_flags.as_mut() {
            *opened_flags = flags;
        }
    }
    ffi::SQLITE_OK
}

/// Changes the flags if the file can only be read.
fn open_file(path: &str, flags: &mut c_int) -> disk::Result<File> {
    if *flags & ffi::SQLITE_OPEN_READWRITE != 0 {
        let access = DescriptorFlags::READ | DescriptorFlags::WRITE;
        // A full volume refuses CREATE, even for a file that exists.
        match File::open(path, OpenFlags::empty(), access) {
            Err(ErrorCode::NoEntry) if *flags & ffi::SQLITE_OPEN_CREATE != 0 => {
                return File::open(path, OpenFlags::CREATE, access);
            }
            Err(code) if disk::is_read_only(code) => {}
            result => return result,
        }
        *flags &= !(ffi::SQLITE_OPEN_READWRITE | ffi::SQLITE_OPEN_CREATE);
        *flags |= ffi::SQLITE_OPEN_READONLY;
    }
    File::open(path, OpenFlags::empty(), DescriptorFlags::READ)
}

fn temporary_path() -> String {
    let digits = String::from_iter(random_bytes(16).iter().map(|byte| format!("{byte:02x}")));
    format!("/tmp/sqlite-{digits}")
}

/// Source: <https://sqlite.org/fileformat2.html#the_database_header>.
fn is_in_wal_mode(file: &File) -> bool {
    let mut header = [0; 20];
    file.read(0, &mut header).is_ok() && header.starts_with(b"SQLite format 3\0") && header[19] == 2
}

/// SQLite moves all commits of the WAL into the database before it changes the header, so a crash loses nothing.
unsafe fn leave_wal_mode(name: *const c_char) -> c_int {
    let mut raw = ptr::null_mut();
    IS_CONVERTING.set(true);
    unsafe {
        let mut code =
            ffi::sqlite3_open_v2(name, &mut raw, ffi::SQLITE_OPEN_READWRITE, ptr::null());
        IS_CONVERTING.set(false);
        if code == ffi::SQLITE_OK {
            let sql = LEAVE_WAL_MODE.as_ptr();
            code = ffi::sqlite3_exec(raw, sql, None, ptr::null_mut(), ptr::null_mut());
        }
        ffi::sqlite3_close(raw);
        code
    }
}

unsafe extern "C" fn delete(_: Vfs, name: *const c_char, must_sync: c_int) -> c_int {
    let path = unsafe { super::text(name) }.unwrap_or_default();
    match disk::remove_file(&path) {
        Err(ErrorCode::NoEntry) => ffi::SQLITE_IOERR_DELETE_NOENT,
        Ok(()) if must_sync != 0 => code(disk::sync_parent(&path), ffi::SQLITE_IOERR_DIR_FSYNC),
        result => code(result, ffi::SQLITE_IOERR_DELETE),
    }
}

/// As on Unix, an empty file counts as missing.
unsafe extern "C" fn access(_: Vfs, name: *const c_char, _: c_int, out: *mut c_int) -> c_int {
    let length = disk::length(&unsafe { super::text(name) }.unwrap_or_default());
    let result = length.map(|length| unsafe { *out = c_int::from(length.unwrap_or(0) > 0) });
    code(result, ffi::SQLITE_IOERR_ACCESS)
}

/// All names of a file must lead to the same lock and the same journal, so this follows symbolic links.
unsafe extern "C" fn full_pathname(
    _: Vfs,
    name: *const c_char,
    capacity: c_int,
    out: *mut c_char,
) -> c_int {
    let name = unsafe { super::text(name) }.unwrap_or_default();
    let real = real_path(WORKING_FOLDER.with_borrow(|folder| folder.join(name)));
    let Some(path) = real.filter(|path| path.len() < capacity as usize) else {
        return ffi::SQLITE_CANTOPEN;
    };

    unsafe {
        out.copy_from(path.as_ptr().cast(), path.len());
        out.add(path.len()).write(0);
    }
    ffi::SQLITE_OK
}

/// The file itself need not exist.
fn real_path(mut path: PathBuf) -> Option<String> {
    const LINKS_FOLLOWED_MAX: usize = 40;

    for _ in 0..LINKS_FOLLOWED_MAX {
        let folder = fs::canonicalize(path.parent()?).ok()?;
        path = folder.join(path.file_name()?);
        match fs::read_link(&path) {
            Ok(target) => path = folder.join(target),
            Err(_) => return path.into_os_string().into_string().ok(),
        }
    }
    None
}

unsafe extern "C" fn randomness(_: Vfs, count: c_int, out: *mut c_char) -> c_int {
    let bytes = random_bytes(count as usize);
    unsafe { out.copy_from(bytes.as_ptr().cast(), bytes.len()) };
    count
}

extern "C" fn sleep(_: Vfs, microseconds: c_int) -> c_int {
    locks::allow_waiting(Duration::from_micros(microseconds as u64));
    microseconds
}

unsafe extern "C" fn current_time(_: Vfs, julian_ms: *mut i64) -> c_int {
    let unix = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    unsafe { *julian_ms = UNIX_EPOCH_MS + unix.as_millis() as i64 };
    ffi::SQLITE_OK
}
