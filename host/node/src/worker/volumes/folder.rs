//! Finds and lists the entries of a volume. No symbolic link is followed, because it could lead to other
//! files of the node. A task can change the folder meanwhile.
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use minicloud_node_base::disk::folders::open_path;
use rustix::fs::{AtFlags, Dir, FileType, Stat, statat};
use rustix::io::Errno;

use crate::limits::BACKUP_FOLDER_DEPTH_MAX;

/// An imported entry has this name in the top folder until it is complete.
pub(super) const INCOMING: &str = ".minicloud-import";

/// An entry of an open folder.
pub(super) struct Found<'a> {
    pub folder: &'a File,
    pub name: &'a OsStr,
    pub status: Stat,
}

impl Found<'_> {
    pub(super) fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.status.st_mode)
    }
}

/// Turns a path of a user or of an archive into one from the top of a volume.
pub(super) fn relative(path: &Path) -> io::Result<PathBuf> {
    let mut names = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) if !name.as_bytes().contains(&0) => names.push(name),
            Component::RootDir | Component::CurDir => {}
            _ => {
                return Err(refusal(format!(
                    "invalid path '{}': use one without '..'",
                    shown(path)
                )));
            }
        }
    }
    Ok(names)
}

/// Calls `visit` with the entry of a relative path. The top is the entry `.` of itself.
pub(super) fn find<T>(
    top: &File,
    path: &Path,
    visit: impl FnOnce(Found<'_>) -> io::Result<T>,
) -> io::Result<T> {
    let missing = || {
        let reason = format!("no such file or folder: {}", shown(path));
        io::Error::new(io::ErrorKind::NotFound, reason)
    };
    let folder = if_exists(open_path(top, path.parent().unwrap_or(path)))?.ok_or_else(missing)?;
    let name = path.file_name().unwrap_or(OsStr::new("."));
    let status = if_exists(statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW))?;

    visit(Found {
        folder: &folder,
        name,
        status: status.ok_or_else(missing)?,
    })
}

/// Calls `visit` with each entry in so many levels below a folder, and with its path from there.
pub(super) fn walk(
    start: &File,
    levels: usize,
    mut visit: impl FnMut(&Path, Found<'_>) -> io::Result<()>,
) -> io::Result<()> {
    // The list has only the depth and the name of each folder, because whole paths could fill the
    // memory. `path` always contains the parent of the next folder.
    let mut folders = vec![(0, OsString::new())];
    let mut path = PathBuf::new();

    while let Some((depth, name)) = folders.pop() {
        if depth > BACKUP_FOLDER_DEPTH_MAX {
            return Err(io::Error::other(format!(
                "its folders are nested more than {BACKUP_FOLDER_DEPTH_MAX} levels deep; remove them, or leave it out"
            )));
        }
        path = path.iter().take(depth.saturating_sub(1)).collect();
        path.push(name);
        let Some(folder) = &if_exists(open_path(start, &path))? else {
            continue;
        };

        for entry in Dir::read_from(folder)? {
            let entry = entry?;
            let name = OsStr::from_bytes(entry.file_name().to_bytes());
            let status = if_exists(statat(folder, name, AtFlags::SYMLINK_NOFOLLOW))?;
            let Some(status) = status.filter(|_| name != "." && name != "..") else {
                continue;
            };

            let found = Found {
                folder,
                name,
                status,
            };
            if found.kind() == FileType::Directory && depth + 1 < levels {
                folders.push((depth + 1, name.to_owned()));
            }
            visit(&path.join(name), found)?;
        }
    }
    Ok(())
}

/// Returns `None` if a task has removed the file, or has replaced it with something else.
pub(super) fn if_exists<T>(result: rustix::io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP | Errno::NAMETOOLONG) => Ok(None),
        result => Ok(result.map(Some)?),
    }
}

/// A path for a message of one line.
pub(super) fn shown(path: &Path) -> String {
    let text = path.to_string_lossy();
    let visible = |c: char| if c.is_control() { '?' } else { c };
    text.chars().take(200).map(visible).collect()
}

/// An error that the user can correct.
pub(super) fn refusal(reason: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, reason.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_was_replaced_by_a_link_is_not_opened() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(folder.path().join("a/b")).unwrap();
        std::os::unix::fs::symlink("a", folder.path().join("link")).unwrap();

        let top = File::open(folder.path()).unwrap();
        assert!(open_path(&top, Path::new("a/b")).is_ok());
        for path in ["link", "link/b"] {
            let opened = if_exists(open_path(&top, Path::new(path)));
            assert!(opened.unwrap().is_none(), "{path}");
        }
    }

    #[test]
    fn no_path_leaves_the_volume() {
        for path in ["/a/b", "./a//b/", "a/./b"] {
            assert_eq!(relative(Path::new(path)).unwrap(), Path::new("a/b"));
        }
        for path in ["..", "a/../../b", "a\0b"] {
            assert!(relative(Path::new(path)).is_err(), "{path}");
        }
    }
}
