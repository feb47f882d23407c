//! Single files of the host that are mounted into a task.
//!
//! Each is opened once, before the task starts. If a symbolic link or another file replaces it
//! later, the task still uses the original file.
use std::fs::{File as StdFile, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use rustix::fs::OFlags;
use wasmtime_wasi::FsPerms;
use wasmtime_wasi::filesystem::{Descriptor, File, OpenMode};

use super::tree::{FileError, OpenRequest};

/// Descriptors block the thread that uses them. The module `wasi` says why.
const BLOCKS: bool = true;

/// A file of the host, open for as long as the task exists.
pub struct HostFile {
    reading: File,
    /// `None` if the mount is read-only or the node's user may not write to the file.
    writing: Option<File>,
    read_only: bool,
}

impl HostFile {
    pub fn open(path: &Path, read_only: bool) -> io::Result<HostFile> {
        let permissions = if read_only {
            FsPerms::ReadOnly
        } else {
            FsPerms::ReadWrite
        };

        let file = open_regular(path, OpenOptions::new().read(true))?;
        let reading = File::new(file, permissions, OpenMode::READ, BLOCKS);

        let writable = if read_only {
            None
        } else {
            open_writable(path)?
        };
        let writing = writable.map(|file| File::new(file, permissions, OpenMode::WRITE, BLOCKS));

        Ok(HostFile {
            reading,
            writing,
            read_only,
        })
    }

    /// Checks whether the guest may open the file as requested.
    pub fn check_open(&self, request: OpenRequest) -> Result<(), FileError> {
        if !request.changes_file() || self.writing.is_some() {
            Ok(())
        } else if self.read_only {
            Err(FileError::ReadOnly)
        } else {
            Err(FileError::Access)
        }
    }

    /// Returns a descriptor that wasmtime-wasi serves.
    ///
    /// All descriptors share the open files of this value. They do not disturb each other, because
    /// wasmtime-wasi passes the offset with each access.
    pub fn descriptor(&self, request: OpenRequest) -> Descriptor {
        let mut file = match &self.writing {
            Some(writing) if request.changes_file() => writing.clone(),
            _ => self.reading.clone(),
        };
        file.open_mode = OpenMode::empty();
        file.open_mode
            .set(OpenMode::READ, request.read || !request.write);
        file.open_mode.set(OpenMode::WRITE, request.changes_file());
        Descriptor::File(file)
    }

    /// Truncates the file to 0 bytes if the task may write to it.
    pub fn truncate(&self) -> io::Result<()> {
        match &self.writing {
            Some(writing) => writing.file.set_len(0),
            None => Ok(()),
        }
    }
}

/// Opens a file for reading and writing. Returns `None` if the node's user may not write to it.
fn open_writable(path: &Path) -> io::Result<Option<StdFile>> {
    match open_regular(path, OpenOptions::new().read(true).write(true)) {
        Ok(file) => Ok(Some(file)),
        Err(error) => match error.kind() {
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => Ok(None),
            _ => Err(error),
        },
    }
}

/// Opens a regular file and rejects anything else. With `O_NONBLOCK`, the call does not wait for
/// the other end of a pipe.
fn open_regular(path: &Path, options: &mut OpenOptions) -> io::Result<StdFile> {
    let flags = OFlags::NONBLOCK.bits().cast_signed();
    let file = options.custom_flags(flags).open(path)?;
    if file.metadata()?.is_file() {
        Ok(file)
    } else {
        Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            "it is neither a folder nor a regular file",
        ))
    }
}
