//! Takes the lock that SQLite uses on Linux, so that a task and a program of the machine exclude each other.
//!
//! There, a connection locks bytes at 1 GiB of the database file while it reads or writes. In WAL mode, it holds such
//! a lock until it closes the file. See <https://sqlite.org/lockingv3.html>.
use std::fs::File;
use std::os::fd::AsRawFd;

use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemCtxView};
use wasmtime_wasi::p2::FsResult;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    DescriptorFlags, ErrorCode, HostDescriptor, OpenFlags, PathFlags,
};

use super::super::tree::{Entry, OpenRequest};
use super::super::{Fd, FilesView, file_of};
use super::SUFFIX;

#[derive(Clone, Copy)]
pub(crate) enum RangeLock {
    Shared,
    Exclusive,
    Released,
}

/// The database that a lock folder belongs to, if a program of the machine can have it open.
pub(crate) enum Database {
    /// It is mounted as a single file.
    Mounted(Descriptor),
    /// Its path in a mounted folder of the machine.
    At(String),
}

impl Database {
    /// `path` is that of the lock folder.
    pub(crate) fn of_lock(files: &FilesView<'_>, fd: &Fd, path: &str) -> Option<Database> {
        let path = path.strip_suffix(SUFFIX)?;
        let (start, located) = files.locate(Fd::new_borrow(fd.rep()), path.to_owned());
        if let Ok(Some(Entry::HostFile { file, .. })) = files.find(&start, &located) {
            return Some(Database::Mounted(file.descriptor(OpenRequest::default())));
        }

        let is_of_node =
            files.mount_tags.quota(fd).is_some() || files.mount_tags.recorder(fd).is_some();
        (!is_of_node).then(|| Database::At(path.to_owned()))
    }

    /// Blocks. The lock ends when the result is closed. If another program has it, the folder seems to exist, which
    /// SQLite takes for a busy database.
    pub(crate) async fn lock(
        self,
        wasi: &mut WasiFilesystemCtxView<'_>,
        start: &Fd,
    ) -> FsResult<Option<File>> {
        let descriptor = match self {
            Database::Mounted(descriptor) => descriptor,
            Database::At(path) => {
                let (start, follow) = (Fd::new_borrow(start.rep()), PathFlags::SYMLINK_FOLLOW);
                match wasi
                    .open_at(
                        start,
                        follow,
                        path,
                        OpenFlags::empty(),
                        DescriptorFlags::READ,
                    )
                    .await
                {
                    Ok(fd) => wasi.table.delete(fd)?,
                    // A folder with this suffix need not be a lock of SQLite.
                    Err(_) => return Ok(None),
                }
            }
        };

        // The lock belongs to one opening of the file, so it needs its own. A file that nobody here may write needs none.
        let file = file_of(&descriptor);
        if !file.metadata()?.is_file() {
            return Ok(None);
        }
        let path = format!("/proc/self/fd/{}", file.as_raw_fd());
        match File::options().read(true).write(true).open(path) {
            Ok(file) if try_lock_range(&file, RangeLock::Exclusive, 1 << 30, 512)? => {
                Ok(Some(file))
            }
            Ok(_) => Err(ErrorCode::Exist.into()),
            Err(error) if matches!(error.raw_os_error(), Some(libc::EACCES | libc::EROFS)) => {
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Returns `false` if another program has a lock. The length 0 means all bytes from the start on.
#[cfg(target_os = "linux")]
pub(crate) fn try_lock_range(
    file: &File,
    kind: RangeLock,
    start: u64,
    length: u64,
) -> std::io::Result<bool> {
    use nix::errno::Errno;
    use nix::fcntl::{FcntlArg, fcntl};

    let kind = match kind {
        RangeLock::Shared => libc::F_RDLCK,
        RangeLock::Exclusive => libc::F_WRLCK,
        RangeLock::Released => libc::F_UNLCK,
    };
    let range = libc::flock {
        l_type: kind as i16,
        l_whence: libc::SEEK_SET as i16,
        l_start: start.cast_signed(),
        l_len: length.cast_signed(),
        l_pid: 0,
    };
    match fcntl(file, FcntlArg::F_OFD_SETLK(&range)) {
        Ok(_) => Ok(true),
        Err(Errno::EAGAIN | Errno::EACCES) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// No node runs on other systems.
#[cfg(not(target_os = "linux"))]
pub(crate) fn try_lock_range(_: &File, _: RangeLock, _: u64, _: u64) -> std::io::Result<bool> {
    Ok(true)
}
