//! Measures the disk space of a volume, however deeply its folders are nested.
use std::collections::BTreeSet;
use std::ffi::{CStr, CString};
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::Path;
use std::sync::Arc;

use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, Stat, fstat, openat, statat};
use rustix::io::Errno;

/// Each file, folder and link counts as at least this many bytes, which limits their number too.
pub const ENTRY_BYTES: u64 = 4 << 10;
/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;
/// The maximum memory for the names of the folders that still have to be measured.
const STEPS_BYTES_MAX: usize = 64 << 20;

/// The walk keeps only one folder open, and returns to its parent through `..`.
enum Step {
    Enter(CString),
    Leave,
}

struct Walk {
    folder: OwnedFd,
    steps: Vec<Step>,
    steps_bytes: usize,
    used_bytes: u64,
    /// The files with several names that were counted already.
    linked: BTreeSet<u64>,
}

/// Returns the space that the content of a folder uses. Nothing may move in it meanwhile.
pub(super) fn of_folder(path: &Path) -> io::Result<u64> {
    let mut walk = Walk {
        folder: File::open(path)?.into(),
        steps: Vec::new(),
        steps_bytes: 0,
        used_bytes: 0,
        linked: BTreeSet::new(),
    };
    walk.count_entries()?;

    while let Some(step) = walk.steps.pop() {
        match step {
            Step::Enter(name) => walk.enter(&name)?,
            Step::Leave => walk.folder = open_folder(&walk.folder, c"..")?,
        }
    }
    Ok(walk.used_bytes)
}

/// Returns the space of those files that no longer have a name.
pub(super) fn of_removed_files(files: impl Iterator<Item = Arc<File>>) -> u64 {
    let mut counted = BTreeSet::new();
    let mut used_bytes = 0;
    for file in files {
        if let Ok(status) = fstat(&*file)
            && status.st_nlink == 0
            && counted.insert(status.st_ino)
        {
            used_bytes = bytes_of(&status).saturating_add(used_bytes);
        }
    }
    used_bytes
}

impl Walk {
    fn enter(&mut self, name: &CStr) -> io::Result<()> {
        self.steps_bytes -= step_bytes(name);
        match open_folder(&self.folder, name) {
            Ok(folder) => self.folder = folder,
            // The folder was removed in the meantime, or the task cannot write to it either.
            Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP | Errno::ACCESS) => return Ok(()),
            Err(error) => return Err(error.into()),
        }

        self.steps.push(Step::Leave);
        self.count_entries()
    }

    fn count_entries(&mut self) -> io::Result<()> {
        for entry in Dir::read_from(&self.folder)? {
            let entry = entry?;
            let name = entry.file_name();
            if name == c"." || name == c".." {
                continue;
            }
            let Ok(status) = statat(&self.folder, name, AtFlags::SYMLINK_NOFOLLOW) else {
                continue;
            };

            let is_linked = status.st_nlink > 1 && !is_folder(&status);
            let is_counted = is_linked && !self.linked.insert(status.st_ino);
            let bytes = if is_counted {
                ENTRY_BYTES
            } else {
                bytes_of(&status)
            };
            self.used_bytes = self.used_bytes.saturating_add(bytes);

            if is_folder(&status) {
                self.steps.push(Step::Enter(name.to_owned()));
                self.steps_bytes += step_bytes(name);
            }
            if self.steps_bytes > STEPS_BYTES_MAX {
                return Err(io::Error::other("it has too many folders"));
            }
        }
        Ok(())
    }
}

/// The holes of a sparse file count, because a backup contains them.
fn bytes_of(status: &Stat) -> u64 {
    let on_disk = status.st_blocks.unsigned_abs() * BLOCK_BYTES;
    on_disk.max(status.st_size.unsigned_abs()).max(ENTRY_BYTES)
}

fn step_bytes(name: &CStr) -> usize {
    size_of::<Step>() + name.count_bytes()
}

fn is_folder(status: &Stat) -> bool {
    FileType::from_raw_mode(status.st_mode) == FileType::Directory
}

fn open_folder(parent: impl AsFd, name: &CStr) -> Result<OwnedFd, Errno> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    openat(parent, name, flags, Mode::empty())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const MIB: u64 = 1 << 20;

    /// Bytes that no file system can compress.
    fn noise() -> Vec<u8> {
        let mut number = 1_u64;
        let mut next = || {
            number = number
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (number >> 56) as u8
        };
        (0..MIB).map(|_| next()).collect()
    }

    #[test]
    fn data_counts_once_and_only_inside_the_folder() {
        let top = tempfile::tempdir().unwrap();
        let path = |name| top.path().join(name);
        for folder in ["volume/a/b", "volume/c", "outside"] {
            fs::create_dir_all(path(folder)).unwrap();
        }
        for file in ["volume/a/b/file", "volume/c/file", "outside/file"] {
            fs::write(path(file), noise()).unwrap();
        }

        fs::hard_link(path("volume/c/file"), path("volume/again")).unwrap();
        std::os::unix::fs::symlink(path("outside"), path("volume/link")).unwrap();
        let sparse = File::create(path("volume/sparse")).unwrap();
        sparse.set_len(100 * MIB).unwrap();

        assert_eq!(of_folder(&path("volume")).unwrap() / MIB, 102);
    }

    #[test]
    fn a_removed_file_counts_once_while_it_is_open() {
        let top = tempfile::tempdir().unwrap();
        let path = top.path().join("file");
        fs::write(&path, noise()).unwrap();
        let files = [(); 2].map(|()| Arc::new(File::open(&path).unwrap()));
        assert_eq!(of_removed_files(files.iter().cloned()), 0);

        fs::remove_file(&path).unwrap();
        assert_eq!(of_removed_files(files.into_iter()) / MIB, 1);
    }
}
