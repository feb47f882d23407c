//! Removes a folder with all of its content, however deeply it is nested.
//!
//! A task can nest the folders of its volume to any depth. `std::fs::remove_dir_all` needs a stack
//! frame and a file descriptor for each level, and a stack overflow aborts the process. This code
//! moves each nested folder to the top before it empties it, so it never descends more than one level.
use std::ffi::{CStr, CString};
use std::fs::File;
use std::io;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, Dir, FileType, renameat, statat, unlinkat};
use rustix::io::Errno;

use super::folders::open_folder;

/// Removes a folder with its content. Symbolic links are removed, and never followed.
pub fn remove_tree(path: &Path) -> io::Result<()> {
    if path.symlink_metadata()?.is_symlink() {
        return std::fs::remove_file(path);
    }

    let mut top = Top {
        folder: open_folder(CWD, path)?,
        last_name: 0,
    };
    let mut remaining = remove_files(&top.folder)?;

    while let Some(name) = remaining.pop() {
        let folder = open_folder(&top.folder, &name)?;
        for nested in remove_files(&folder)? {
            // An empty folder is not moved, because a new name can need space on a full disk.
            if unlinkat(&folder, &nested, AtFlags::REMOVEDIR).is_err() {
                remaining.push(top.move_here(&folder, &nested)?);
            }
        }
        unlinkat(&top.folder, &name, AtFlags::REMOVEDIR)?;
    }

    std::fs::remove_dir(path)
}

/// The folder that is being removed.
struct Top {
    folder: File,
    /// The folders that are moved here get numbers as names.
    last_name: u64,
}

impl Top {
    /// Moves a folder to the top, and returns its new name.
    fn move_here(&mut self, parent: &File, name: &CStr) -> io::Result<CString> {
        loop {
            self.last_name += 1;
            let new_name = CString::new(self.last_name.to_string())?;

            match statat(&self.folder, &new_name, AtFlags::SYMLINK_NOFOLLOW) {
                Ok(_) => {}
                Err(Errno::NOENT) => {
                    renameat(parent, name, &self.folder, &new_name)?;
                    return Ok(new_name);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
}

/// Removes everything in a folder except other folders, and returns the names of those.
fn remove_files(folder: &File) -> io::Result<Vec<CString>> {
    let mut nested = Vec::new();
    for entry in Dir::read_from(folder)? {
        let entry = entry?;
        let name = entry.file_name();
        if name == c"." || name == c".." {
            continue;
        }

        let status = statat(folder, name, AtFlags::SYMLINK_NOFOLLOW)?;
        if FileType::from_raw_mode(status.st_mode) == FileType::Directory {
            nested.push(name.to_owned());
        } else {
            unlinkat(folder, name, AtFlags::empty())?;
        }
    }
    Ok(nested)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_deep_tree_is_removed_with_a_small_stack() {
        let top = tempfile::tempdir().unwrap().keep();
        let mut folder = open_folder(CWD, &top).unwrap();
        for _ in 0..5_000 {
            rustix::fs::mkdirat(&folder, "a", rustix::fs::Mode::RWXU).unwrap();
            folder = open_folder(&folder, "a").unwrap();
        }
        drop(folder);

        let thread = std::thread::Builder::new().stack_size(128 << 10);
        let removal = thread.spawn(move || remove_tree(&top).map(|()| top.exists()));
        assert!(!removal.unwrap().join().unwrap().unwrap());
    }

    #[test]
    fn folders_with_numbers_as_names_are_removed() {
        let folder = tempfile::tempdir().unwrap();
        let top = folder.path().join("top");
        for path in ["1", "2/1/1", "3/2/1/4", "5/a/b"] {
            fs::create_dir_all(top.join(path)).unwrap();
        }
        fs::write(top.join("3/2/file"), "").unwrap();

        remove_tree(&top).unwrap();
        assert!(!top.exists());
    }

    #[test]
    fn the_targets_of_links_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name| folder.path().join(name);
        fs::create_dir_all(path("top/nested")).unwrap();
        fs::create_dir_all(path("outside/data")).unwrap();
        for link in ["link", "top/link", "top/nested/link"] {
            symlink(path("outside"), path(link)).unwrap();
        }

        for name in ["top", "link"] {
            remove_tree(&path(name)).unwrap();
            assert!(!path(name).exists());
        }
        assert!(path("outside/data").exists());
    }
}
