//! Unpacks entries of a backup into a folder.
use std::ffi::OsStr;
use std::fs::{File, Permissions};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Component, Path};
use std::sync::Arc;

use minicloud_node_base::disk::folders::{Folders, open_folder};
use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, Timespec, Timestamps, UTIME_OMIT, linkat, mkdirat, openat,
    renameat, statat, symlinkat, unlinkat, utimensat,
};
use rustix::io::Errno;
use tar::{Entry, EntryType};

use crate::invalid;

/// Blocks of this size that contain only zeros become holes in the file.
const BLOCK_BYTES: usize = 64 << 10;
/// A file has this name until it is complete, so that a failure leaves an older file as it was.
const PARTIAL: &str = ".minicloud-partial";

/// A folder into which entries are unpacked. Links are never followed, so no entry leaves the folder.
pub struct Unpacker {
    top: File,
    folders: Folders,
}

impl Unpacker {
    pub fn new(folder: &Path) -> io::Result<Unpacker> {
        Ok(Unpacker {
            // The user may have chosen a link to a folder.
            top: File::open(folder)?,
            folders: Folders::default(),
        })
    }

    /// Creates the file, folder or link of an entry, and the folders that contain it.
    pub fn unpack(&mut self, entry: &mut Entry<'_, impl Read>) -> io::Result<()> {
        let path = entry.path()?.into_owned();
        let (parent, name) = split(&path)?;
        // The whole path could be very long.
        let failed = |error: Errno| cannot_create(name, error.into());

        let folder = &*self.folder(parent)?;
        check_replaceable(folder, name)?;
        if entry.header().entry_type().is_hard_link() {
            let first = entry.link_name()?.unwrap_or_default();
            let (first_parent, first_name) = split(&first)?;
            let first_folder = self.folder(first_parent)?;
            if first != path {
                remove(folder, name).map_err(failed)?;
                linkat(first_folder, first_name, folder, name, AtFlags::empty()).map_err(failed)?;
            }
            return Ok(());
        }

        let permissions = entry.header().mode()? & 0o777;
        match entry.header().entry_type() {
            EntryType::Directory => {
                let created = create_folder(folder, name).map_err(failed)?;
                created.set_permissions(Permissions::from_mode(permissions))?;
            }
            EntryType::Symlink => {
                let target = entry.link_name_bytes().unwrap_or_default();
                remove(folder, name).map_err(failed)?;
                symlinkat(&*target, folder, name).map_err(failed)?;
            }
            EntryType::Regular => {
                remove(folder, PARTIAL.as_ref()).map_err(failed)?;
                let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
                let file = openat(folder, PARTIAL, flags, Mode::RUSR | Mode::WUSR);
                let file = File::from(file.map_err(failed)?);

                let created = copy(entry, &file, name)
                    .and_then(|()| file.set_permissions(Permissions::from_mode(permissions)))
                    .and_then(|()| renameat(folder, PARTIAL, folder, name).map_err(failed));
                created.inspect_err(|_| _ = remove(folder, PARTIAL.as_ref()))?;
            }
            _ => return Err(invalid("it contains a file of an unknown type")),
        }

        let modified = i64::try_from(entry.header().mtime()?).unwrap_or(i64::MAX);
        set_modified(folder, name, modified).map_err(failed)
    }

    /// Opens a folder. Creates it if it does not exist.
    fn folder(&mut self, path: &Path) -> io::Result<Arc<File>> {
        self.folders.open(&self.top, path, |parent, name| {
            create_folder(parent, name).map_err(|error| cannot_create(name, error.into()))
        })
    }
}

/// Returns the folder and the name in a path. Fails if the path could lead out of the top folder.
fn split(path: &Path) -> io::Result<(&Path, &OsStr)> {
    let is_inside = path
        .components()
        .all(|part| matches!(part, Component::Normal(_)));

    match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) if is_inside => Ok((parent, name)),
        _ => Err(invalid("it contains a file with an invalid path")),
    }
}

fn check_replaceable(folder: &File, name: &OsStr) -> io::Result<()> {
    use FileType::{BlockDevice, CharacterDevice, Fifo, Socket};

    let status = statat(folder, name, AtFlags::SYMLINK_NOFOLLOW);
    match status.map(|status| FileType::from_raw_mode(status.st_mode)) {
        Ok(BlockDevice | CharacterDevice | Fifo | Socket) => {
            let reason = io::Error::other("a device, a pipe or a socket has this name");
            Err(cannot_create(name, reason))
        }
        _ => Ok(()),
    }
}

fn create_folder(parent: &File, name: &OsStr) -> rustix::io::Result<File> {
    match mkdirat(parent, name, Mode::from_raw_mode(0o777)) {
        Ok(()) | Err(Errno::EXIST) => open_folder(parent, name),
        Err(error) => Err(error),
    }
}

/// Removes a file if it exists. A task may have replaced it while the backup was created, and then
/// the backup can contain both.
fn remove(folder: &File, name: &OsStr) -> rustix::io::Result<()> {
    match unlinkat(folder, name, AtFlags::empty()) {
        Err(Errno::NOENT) => Ok(()),
        removed => removed,
    }
}

/// Copies the content of a file. Only errors of the new file name it.
fn copy(content: &mut impl Read, file: &File, name: &OsStr) -> io::Result<()> {
    let mut block = Vec::with_capacity(BLOCK_BYTES);
    let mut length = 0;
    loop {
        block.clear();
        content.take(BLOCK_BYTES as u64).read_to_end(&mut block)?;
        if block.is_empty() {
            break;
        }

        if block.iter().any(|byte| *byte != 0) {
            let written = file.write_all_at(&block, length);
            written.map_err(|error| cannot_create(name, error))?;
        }
        length += block.len() as u64;
    }
    file.set_len(length)
        .map_err(|error| cannot_create(name, error))
}

fn set_modified(folder: &File, name: &OsStr, seconds: i64) -> rustix::io::Result<()> {
    let times = Timestamps {
        last_access: Timespec {
            tv_sec: 0,
            tv_nsec: UTIME_OMIT,
        },
        last_modification: Timespec {
            tv_sec: seconds,
            tv_nsec: 0,
        },
    };
    utimensat(folder, name, &times, AtFlags::SYMLINK_NOFOLLOW)
}

fn cannot_create(name: &OsStr, error: io::Error) -> io::Error {
    let name = String::from_utf8_lossy(name.as_bytes());
    io::Error::new(error.kind(), format!("cannot create {name}: {error}"))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::MetadataExt;
    use std::path::PathBuf;

    use tar::{Archive, Builder, Header};

    use super::*;

    fn header(kind: EntryType, mode: u32) -> Header {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_mtime(1_000_000_000);
        header.set_size(0);
        header
    }

    fn add_file(archive: &mut Builder<Vec<u8>>, path: &Path, content: &[u8]) {
        let mut header = header(EntryType::Regular, 0o640);
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, path, content).unwrap();
    }

    fn unpack(archive: Builder<Vec<u8>>, folder: &Path) -> io::Result<()> {
        let archive = archive.into_inner().unwrap();
        let mut unpacker = Unpacker::new(folder).unwrap();
        for entry in Archive::new(&archive[..]).entries().unwrap() {
            unpacker.unpack(&mut entry.unwrap())?;
        }
        Ok(())
    }

    #[test]
    fn the_folder_can_be_a_link() {
        let target = tempfile::tempdir().unwrap();
        let link = target.path().join("link");
        std::os::unix::fs::symlink(".", &link).unwrap();
        let mut archive = Builder::new(Vec::new());
        add_file(&mut archive, Path::new("file"), b"content");
        unpack(archive, &link).unwrap();
        assert!(target.path().join("file").exists());
    }

    #[test]
    fn folders_can_be_nested_more_deeply_than_a_path_can_be_long() {
        let name = "n".repeat(200);
        let path: PathBuf = std::iter::repeat_n(&name, 30).collect();
        let mut archive = Builder::new(Vec::new());
        let mut folder = header(EntryType::Directory, 0o700);
        archive
            .append_data(&mut folder, &path, io::empty())
            .unwrap();
        add_file(&mut archive, &path.join("file"), b"content");
        let target = tempfile::tempdir().unwrap();
        unpack(archive, target.path()).unwrap();

        let mut folder = File::open(target.path()).unwrap();
        for name in &path {
            folder = open_folder(&folder, name).unwrap();
        }
        let file = openat(&folder, "file", OFlags::RDONLY, Mode::empty()).unwrap();
        assert_eq!(io::read_to_string(File::from(file)).unwrap(), "content");
    }

    #[test]
    fn types_permissions_and_times_are_restored() {
        let mut archive = Builder::new(Vec::new());
        add_file(&mut archive, Path::new("a/file"), b"old");
        add_file(&mut archive, Path::new("a/file"), b"new");
        let mut folder = header(EntryType::Directory, 0o750);
        archive.append_data(&mut folder, "b", io::empty()).unwrap();
        for (name, target) in [
            ("link", "/"),
            ("up", "../.."),
            ("long", &*"t".repeat(3_000)),
        ] {
            let mut link = header(EntryType::Symlink, 0o777);
            archive.append_link(&mut link, name, target).unwrap();
        }
        let target = tempfile::tempdir().unwrap();
        unpack(archive, target.path()).unwrap();

        let path = |name: &str| target.path().join(name);
        assert_eq!(fs::read(path("a/file")).unwrap(), b"new");
        let (file, folder) = (path("a/file").metadata(), path("b").metadata());
        assert_eq!(file.as_ref().unwrap().mode() & 0o777, 0o640);
        assert_eq!(folder.unwrap().mode() & 0o777, 0o750);
        assert_eq!(file.unwrap().mtime(), 1_000_000_000);
        assert_eq!(fs::read_link(path("link")).unwrap(), Path::new("/"));
        assert_eq!(fs::read_link(path("up")).unwrap(), Path::new("../.."));
        assert_eq!(
            fs::read_link(path("long")).unwrap().as_os_str().len(),
            3_000
        );
    }

    #[test]
    fn hard_links_are_restored_but_cannot_lead_out_of_the_folder() {
        let target = tempfile::tempdir().unwrap();
        let inside = target.path().join("inside");
        fs::create_dir(&inside).unwrap();
        fs::write(target.path().join("key"), "secret").unwrap();
        std::os::unix::fs::symlink("..", inside.join("up")).unwrap();

        let link_to = |first: &str| {
            let mut archive = Builder::new(Vec::new());
            add_file(&mut archive, Path::new("a/file"), b"content");
            let mut link = header(EntryType::Link, 0o640);
            archive.append_link(&mut link, "b/link", first).unwrap();
            unpack(archive, &inside)
        };
        assert!(link_to("../key").is_err() && link_to("up/key").is_err());

        link_to("a/file").unwrap();
        assert_eq!(inside.join("b/link").metadata().unwrap().nlink(), 2);
    }

    #[test]
    fn zeros_use_no_space() {
        let mut content = vec![0; 16 * BLOCK_BYTES];
        content[5 * BLOCK_BYTES] = 1;
        let mut archive = Builder::new(Vec::new());
        add_file(&mut archive, Path::new("file"), &content);
        let target = tempfile::tempdir().unwrap();
        unpack(archive, target.path()).unwrap();

        let file = target.path().join("file");
        assert!(fs::read(&file).unwrap() == content);
        let used_bytes = file.metadata().unwrap().blocks() * 512;
        assert!(used_bytes <= 2 * BLOCK_BYTES as u64, "{used_bytes}");
    }

    #[test]
    fn entries_cannot_leave_the_folder() {
        let target = tempfile::tempdir().unwrap();
        let inside = target.path().join("inside");
        fs::create_dir(&inside).unwrap();

        let mut archive = Builder::new(Vec::new());
        let mut link = header(EntryType::Symlink, 0o777);
        archive.append_link(&mut link, "link", "..").unwrap();
        add_file(&mut archive, Path::new("link/file"), b"outside");
        let error = unpack(archive, &inside).unwrap_err();
        assert!(
            error.to_string().starts_with("cannot create link"),
            "{error}"
        );
        assert_eq!(fs::read_dir(target.path()).unwrap().count(), 1);
    }
}
