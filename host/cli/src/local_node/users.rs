//! Notes which projects have a command that works with the node of a project.
//!
//! A project that still builds has no object on the node, and the `down` of another one would remove the node with its
//! images. So each such command holds a shared lock on a file with the name of its project, until its process ends.
use std::fs::{self, File, TryLockError};
use std::io;
use std::path::Path;

/// The folder in the data directory that has these files.
pub(crate) const USERS: &str = "compose-users";

/// Marks the node as used by the project until this process ends.
pub(crate) fn enter(folder: &Path, project: &str) -> io::Result<()> {
    let users = folder.join(USERS);
    fs::create_dir_all(&users)?;
    let file = File::create(users.join(file_name(project)))?;
    file.lock_shared()?;

    // The system releases the lock, however the process ends.
    std::mem::forget(file);
    Ok(())
}

/// Returns another project of which a command uses the node.
pub(crate) fn other(folder: &Path, project: &str) -> io::Result<Option<String>> {
    let entries = match folder.join(USERS).read_dir() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name == file_name(project) {
            continue;
        }
        match File::open(entry.path())?.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(Some(name)),
            Err(TryLockError::Error(error)) => return Err(error),
        }
    }
    Ok(None)
}

/// `compose down` accepts any text as the name of a project.
fn file_name(project: &str) -> String {
    project.replace(['/', '.'], "_")
}
