//! Reads, replaces and removes the small files of a node. Every error names the path.
//!
//! `room` measures the free space for the databases. `database_file` waits until there is some.
pub mod database_file;
pub mod folders;
pub mod room;
mod tree;

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

pub use tree::remove_tree;

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An old copy of the file is no solution, because it can lack a promise to other managers.
    /// Acknowledged changes could then be lost.
    #[error(
        "{} is damaged ({reason}); if the cluster has other managers, remove the data directory except its folder 'volumes', and join this node again as a new one; otherwise, restore the cluster with 'minicloud init --from-backup'",
        path.display()
    )]
    Damaged { path: PathBuf, reason: String },
    #[error("cannot read or write {}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

/// Replaces a file atomically: after a crash, it has either the old or the new content. Only the
/// current user can read it.
pub fn write_atomic(path: &Path, content: &[u8]) -> Result<(), FileError> {
    let temporary = path.with_extension("new");
    let write = || -> io::Result<()> {
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&temporary)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&temporary, path)?;

        // The rename is durable only after the directory is synced.
        match path.parent() {
            Some(folder) => File::open(folder)?.sync_all(),
            None => Ok(()),
        }
    };
    write().map_err(at(path))
}

/// Replaces a file atomically with a copy of another. A program that runs from the old file continues.
pub fn copy_atomic(from: &Path, to: &Path, permissions: Permissions) -> io::Result<()> {
    let folder = to.parent().unwrap_or(to);
    let mut new = tempfile::NamedTempFile::with_prefix_in(".minicloud-", folder)?;
    io::copy(&mut File::open(from)?, new.as_file_mut())?;
    new.as_file().set_permissions(permissions)?;
    new.as_file().sync_all()?;

    new.into_temp_path().persist(to)?;
    File::open(folder)?.sync_all()
}

pub fn read_if_exists(path: &Path) -> Result<Option<Vec<u8>>, FileError> {
    match fs::read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(at(path)(error)),
    }
}

pub fn create_dir(path: &Path) -> Result<(), FileError> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(at(path))
}

/// Removes a file, if it exists.
pub fn remove_file(path: &Path) -> Result<(), FileError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path)(error)),
        _ => Ok(()),
    }
}

/// Removes a directory with its content, if it exists.
pub fn remove_dir(path: &Path) -> Result<(), FileError> {
    match remove_tree(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path)(error)),
        _ => Ok(()),
    }
}

/// Returns a function that adds the path to an error.
pub fn at(path: &Path) -> impl FnOnce(io::Error) -> FileError + use<> {
    let path = path.to_owned();
    move |error| FileError::Io { path, error }
}
