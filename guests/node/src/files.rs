//! The calls of the file system. Paths are absolute, and an error has only its code.
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{self, File, FileTimes, Metadata, OpenOptions};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::time::{Duration, SystemTime};

use rquickjs::convert::List;
use rquickjs::{Ctx, Result};

use crate::file_requests;
use crate::values::{Bytes, Functions, Owned, throw};

/// The host needs a buffer for each read, which counts as memory of the task.
const TRANSFER_BYTES_MAX: usize = 1 << 20;
/// The first descriptor after standard input, output and error.
const FIRST_DESCRIPTOR: u32 = 3;
// The flags of `open` on Linux.
const WRITE_ONLY: u32 = 1;
const READ_WRITE: u32 = 2;
const CREATE: u32 = 0o100;
const EXCLUSIVE: u32 = 0o200;
const TRUNCATE: u32 = 0o1000;
const APPEND: u32 = 0o2000;
/// The number of WASI for a descriptor that is not open.
const EBADF: i32 = 8;

/// The kind, the size, the times of the last access and change in milliseconds, and the mode.
type Facts = List<(&'static str, f64, f64, f64, Option<u32>)>;

thread_local! {
    static OPEN: RefCell<BTreeMap<u32, File>> = RefCell::default();
}

pub fn add(functions: &Functions<'_>) -> Result<()> {
    add_for_paths(functions)?;
    add_for_descriptors(functions)
}

fn add_for_paths(f: &Functions<'_>) -> Result<()> {
    // Most paths that the search for a module tries do not exist, and an exception is expensive.
    f.add("kind", |path: String| {
        fs::metadata(path).ok().map(|it| kind_of(it.file_type()))
    })?;
    f.add("stat", |c: Ctx<'_>, path: String| {
        check(&c, fs::metadata(path).map(facts))
    })?;
    f.add("lstat", |c: Ctx<'_>, path: String| {
        check(&c, fs::symlink_metadata(path).map(facts))
    })?;

    f.add("readFile", |c: Ctx<'_>, path: String| {
        check(&c, fs::read(path).map(Owned))
    })?;
    f.add("readFolder", |c: Ctx<'_>, path: String| {
        check(&c, read_folder(&path))
    })?;
    f.add("readLink", |c: Ctx<'_>, path: String| {
        check(&c, fs::read_link(path).map(|it| it.display().to_string()))
    })?;

    f.add("makeFolder", |c: Ctx<'_>, path: String| {
        check(&c, fs::create_dir(path))
    })?;
    f.add("removeFolder", |c: Ctx<'_>, path: String| {
        check(&c, fs::remove_dir(path))
    })?;
    f.add("removeFile", |c: Ctx<'_>, path: String| {
        check(&c, fs::remove_file(path))
    })?;
    f.add("rename", |c: Ctx<'_>, from: String, to: String| {
        check(&c, fs::rename(from, to))
    })?;
    f.add("link", |c: Ctx<'_>, from: String, to: String| {
        check(&c, fs::hard_link(from, to))
    })?;
    #[expect(deprecated, reason = "its successor for WASI is not stable")]
    f.add("symlink", |c: Ctx<'_>, target: String, path: String| {
        check(&c, fs::soft_link(target, path))
    })?;

    f.add("setMask", |mask: u32| {
        guest_modes::set_mask(mask);
        guest_modes::has_support()
    })?;
    f.add("setNextMode", |c: Ctx<'_>, mode: u32| {
        check(&c, guest_modes::set_next(mode))
    })?;
    f.add("open", |c: Ctx<'_>, path: String, flags: u32| {
        check(&c, open(&path, flags))
    })
}

fn add_for_descriptors(f: &Functions<'_>) -> Result<()> {
    f.add("closeFile", |c: Ctx<'_>, fd: u32| {
        let closed = OPEN.with_borrow_mut(|open| open.remove(&fd).map(drop));
        check(&c, closed.ok_or(io::Error::from_raw_os_error(EBADF)))
    })?;

    f.add(
        "readAt",
        |c: Ctx<'_>, fd: u32, length: usize, position: Option<u64>| {
            check(&c, read(fd, length, position).map(Owned))
        },
    )?;
    f.add(
        "writeAt",
        |c: Ctx<'_>, fd: u32, bytes: Bytes<'_>, position: Option<u64>| {
            check(&c, write(fd, bytes.get(), position))
        },
    )?;

    f.add("fstat", |c: Ctx<'_>, fd: u32| {
        check(&c, with(fd, |file| file.metadata().map(facts)))
    })?;
    f.add("sync", |c: Ctx<'_>, fd: u32| {
        check(&c, with(fd, |file| file.sync_all()))
    })?;
    f.add("setMode", |c: Ctx<'_>, fd: u32, mode: u32| {
        check(&c, with(fd, |file| guest_modes::change(file, mode)))
    })?;
    f.add("truncate", |c: Ctx<'_>, fd: u32, length: u64| {
        check(&c, with(fd, |file| file.set_len(length)))
    })?;
    f.add(
        "setTimes",
        |c: Ctx<'_>, fd: u32, accessed_s: f64, modified_s: f64| {
            check(
                &c,
                with(fd, |file| {
                    file.set_times(
                        FileTimes::new()
                            .set_accessed(time(accessed_s)?)
                            .set_modified(time(modified_s)?),
                    )
                }),
            )
        },
    )
}

fn open(path: &str, flags: u32) -> io::Result<u32> {
    let has = |flag: u32| flags & flag != 0;
    let mut options = OpenOptions::new();
    options
        .read(!has(WRITE_ONLY))
        .write(has(WRITE_ONLY | READ_WRITE))
        .append(has(APPEND));
    options
        .create(has(CREATE))
        .create_new(has(CREATE) && has(EXCLUSIVE))
        .truncate(has(TRUNCATE));
    let file = options.open(path)?;

    Ok(OPEN.with_borrow_mut(|open| {
        let fd = (FIRST_DESCRIPTOR..).find(|fd| !open.contains_key(fd));
        let fd = fd.expect("the host limits the open files");
        open.insert(fd, file);
        fd
    }))
}

fn read(fd: u32, length: usize, position: Option<u64>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if fd == 0 {
        bytes.resize(length.min(1 << 16), 0);
        let count = io::stdin().read(&mut bytes)?;
        bytes.truncate(count);
    } else {
        at(fd, position, |file| {
            if length > TRANSFER_BYTES_MAX {
                bytes.reserve_exact(file.metadata()?.len().min(length as u64) as usize);
            }
            let mut is_at_end = false;
            while !is_at_end && bytes.len() < length {
                let wanted = (length - bytes.len()).min(TRANSFER_BYTES_MAX);
                is_at_end = file.take(wanted as u64).read_to_end(&mut bytes)? < wanted;
            }

            if is_at_end {
                // Without a seek, the C library keeps reporting the end of a file that has grown.
                // A device has no position.
                if let Ok(end) = file.stream_position() {
                    file.rewind()?;
                    file.seek(SeekFrom::Start(end))?;
                }
            }
            Ok(())
        })?;
    }
    Ok(bytes)
}

fn write(fd: u32, bytes: &[u8], position: Option<u64>) -> io::Result<()> {
    match fd {
        1 => io::stdout()
            .write_all(bytes)
            .and_then(|()| io::stdout().flush()),
        2 => io::stderr().write_all(bytes),
        _ => at(fd, position, |file| {
            let written = file.write_all(bytes);
            written.map_err(|error| file_requests::explain_write(file, bytes.len(), error))
        }),
    }
}

/// A call with a position leaves that of the file as it is.
fn at(
    fd: u32,
    position: Option<u64>,
    call: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    with(fd, |file| {
        let Some(position) = position else {
            return call(file);
        };
        let before = file.stream_position()?;
        file.seek(SeekFrom::Start(position))?;
        let result = call(file);
        file.seek(SeekFrom::Start(before))?;
        result
    })
}

fn with<T>(fd: u32, call: impl FnOnce(&mut File) -> io::Result<T>) -> io::Result<T> {
    OPEN.with_borrow_mut(|open| {
        call(
            open.get_mut(&fd)
                .ok_or(io::Error::from_raw_os_error(EBADF))?,
        )
    })
}

fn read_folder(path: &str) -> io::Result<Vec<List<(String, &'static str)>>> {
    let entries = fs::read_dir(path)?.map(|entry| {
        let entry = entry?;
        Ok(List((
            entry.file_name().display().to_string(),
            kind_of(entry.file_type()?),
        )))
    });
    entries.collect()
}

fn facts(metadata: Metadata) -> Facts {
    let ms = |time: io::Result<SystemTime>| {
        let since = time
            .ok()
            .and_then(|it| it.duration_since(SystemTime::UNIX_EPOCH).ok());
        since.map_or(0.0, |it| it.as_secs_f64() * 1e3)
    };
    let kind = kind_of(metadata.file_type());
    List((
        kind,
        metadata.len() as f64,
        ms(metadata.accessed()),
        ms(metadata.modified()),
        guest_modes::of(&metadata),
    ))
}

fn kind_of(kind: fs::FileType) -> &'static str {
    match () {
        () if kind.is_file() => "file",
        () if kind.is_dir() => "directory",
        () if kind.is_symlink() => "symlink",
        () => "character",
    }
}

fn time(seconds: f64) -> io::Result<SystemTime> {
    let since = Duration::try_from_secs_f64(seconds).ok();
    since
        .and_then(|it| SystemTime::UNIX_EPOCH.checked_add(it))
        .ok_or(ErrorKind::InvalidInput.into())
}

fn check<T>(ctx: &Ctx<'_>, result: io::Result<T>) -> Result<T> {
    result.map_err(|error| {
        // The standard library knows only some numbers of WASI.
        let code = match error.raw_os_error() {
            Some(2) => "EACCES",
            Some(EBADF) => "EBADF",
            Some(19 | 51) => "ENOSPC",
            Some(20) => "EEXIST",
            Some(28) => "EINVAL",
            Some(31) => "EISDIR",
            Some(32) => "ELOOP",
            Some(33) => "EMFILE",
            Some(37) => "ENAMETOOLONG",
            Some(44) => "ENOENT",
            Some(54) => "ENOTDIR",
            Some(55) => "ENOTEMPTY",
            Some(63) => "EPERM",
            Some(69) => "EROFS",
            Some(75) => "EXDEV",
            None if error.kind() == ErrorKind::InvalidInput => "EINVAL",
            _ => "EIO",
        };
        throw(ctx, code, code)
    })
}
