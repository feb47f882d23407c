//! Copies the data of a volume into a tar archive, for backups and exports.
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use minicloud_core::id::VolumeId;
use minicloud_node_base::disk::folders::open_path;
use minicloud_node_volumes::Access;
use rustix::fs::{FileType, Mode, OFlags, openat, readlinkat};
use tar::{Builder, EntryType, Header};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::LocalVolumes;
use super::folder::{Found, INCOMING, find, if_exists, refusal, walk};
use super::hard_links::HardLinks;

/// What an archive gets.
#[derive(Clone, Copy)]
pub(super) struct Selection<'a> {
    /// A relative path in the volume.
    pub(super) path: &'a Path,
    /// The path that it has in the archive.
    pub(super) name: &'a Path,
    /// Whether a folder gets an entry of its own, besides its content.
    pub(super) has_own_entry: bool,
}

impl LocalVolumes {
    /// Adds the data of a volume to an archive, in the folder `name`, as it is at one instant.
    ///
    /// Symbolic links are copied as links. The caller must be a blocking thread of Tokio.
    pub fn copy_to(
        &self,
        volume: VolumeId,
        archive: &mut Builder<impl Write>,
        name: &Path,
    ) -> io::Result<()> {
        let top = self.path(volume);
        let all = Selection {
            path: Path::new(""),
            name,
            has_own_entry: false,
        };
        let may_be_unused = match self.copies() {
            Some(copies) => copies.is_in_folder(volume) && !copies.was_used(volume)?,
            None => true,
        };
        if may_be_unused && !top.try_exists()? {
            return Ok(());
        }

        let Some(copies) = self.copies() else {
            return pack(&top, all, archive);
        };
        let access = Handle::current().block_on(copies.access(volume, None))?;
        pack_instant(&access, &top, all, archive, &CancellationToken::new())
    }
}

/// Packs a snapshot. If the node cannot take one, this reads the folder itself, and fails if it changes.
pub(super) fn pack_instant(
    access: &Access,
    top: &Path,
    selection: Selection<'_>,
    archive: &mut Builder<impl Write>,
    cancelled: &CancellationToken,
) -> io::Result<()> {
    let obstacle = match access.snapshot(selection.path, cancelled) {
        Ok(snapshot) => return pack(&snapshot.folder(), selection, archive),
        Err(error) if cancelled.is_cancelled() => return Err(error),
        Err(error) => error,
    };

    let changes = access.change_count()?;
    pack(top, selection, archive)?;
    if access.change_count()? != changes {
        return Err(io::Error::other(format!(
            "it has changed while it was read, and its node cannot take a snapshot: {obstacle}; correct that, or stop its service first"
        )));
    }
    Ok(())
}

fn pack(top: &Path, selection: Selection<'_>, archive: &mut Builder<impl Write>) -> io::Result<()> {
    let Selection { path, name, .. } = selection;
    let (top, mut links) = (File::open(top)?, HardLinks::default());
    let is_folder = find(&top, path, |found| {
        let is_folder = found.kind() == FileType::Directory;
        if selection.has_own_entry {
            copy_entry(archive, name, found, &mut links)?;
        } else if !is_folder {
            return Err(refusal("the path is not a folder"));
        }
        Ok(is_folder)
    })?;

    if is_folder {
        walk(&open_path(&top, path)?, usize::MAX, |below, found| {
            if path.join(below) == Path::new(INCOMING) {
                return Ok(());
            }
            copy_entry(archive, &name.join(below), found, &mut links)
        })?;
    }
    Ok(())
}

/// Adds a file, a symbolic link, or a folder without its content. Ignores other types, such as
/// sockets, and files that a task has removed.
fn copy_entry(
    archive: &mut Builder<impl Write>,
    name: &Path,
    found: Found<'_>,
    links: &mut HardLinks,
) -> io::Result<()> {
    let (folder, file_name, status) = (found.folder, found.name, found.status);
    let mut header = Header::new_gnu();
    header.set_uid(0);
    header.set_gid(0);
    header.set_mode(status.st_mode & 0o777);
    header.set_mtime(u64::try_from(status.st_mtime).unwrap_or_default());

    match found.kind() {
        FileType::Directory => {
            // Without these permissions, a restore could not create files in the folder.
            header.set_mode(status.st_mode & 0o777 | 0o700);
            header.set_entry_type(EntryType::Directory);
            header.set_size(0);
            archive.append_data(&mut header, name, io::empty())?;
        }
        FileType::Symlink => {
            if let Some(target) = if_exists(readlinkat(folder, file_name, Vec::new()))? {
                header.set_entry_type(EntryType::Symlink);
                header.set_size(0);
                archive.append_link(&mut header, name, OsStr::from_bytes(target.to_bytes()))?;
            }
        }
        FileType::RegularFile => {
            let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
            if let Some(file) = if_exists(openat(folder, file_name, flags, Mode::empty()))? {
                copy_file(archive, header, name, file.into(), links)?;
            }
        }
        _ => {}
    }
    Ok(())
}

fn copy_file(
    archive: &mut Builder<impl Write>,
    mut header: Header,
    name: &Path,
    file: File,
    links: &mut HardLinks,
) -> io::Result<()> {
    let metadata = file.metadata()?;
    if let Some(first) = links.earlier_name(&metadata, name)? {
        header.set_entry_type(EntryType::Link);
        header.set_size(0);
        return archive.append_link(&mut header, name, first);
    }

    header.set_size(metadata.len());
    archive.append_data(&mut header, name, exactly(metadata.len(), file))
}

/// Reads `length` bytes. If the file has become shorter, zeros follow.
fn exactly(length: u64, file: File) -> impl Read {
    file.take(length).chain(io::repeat(0)).take(length)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::fs;

    use super::*;
    use crate::limits::BACKUP_FOLDER_DEPTH_MAX;

    const VOLUME: VolumeId = VolumeId(7);

    fn names_and_sizes(archive: &[u8]) -> BTreeMap<String, u64> {
        let mut archive = tar::Archive::new(archive);
        let mut found = BTreeMap::new();
        for entry in archive.entries().unwrap() {
            let entry = entry.unwrap();
            let name = entry.path().unwrap().display().to_string();
            found.insert(name, entry.size());
        }
        found
    }

    #[test]
    fn the_archive_contains_files_folders_and_links() {
        let folder = tempfile::tempdir().unwrap();
        let volumes = LocalVolumes::new(folder.path().to_owned());
        let top = volumes.path(VOLUME);
        let long_name = "n".repeat(200);
        fs::create_dir_all(top.join("empty")).unwrap();
        fs::create_dir_all(top.join("a/b")).unwrap();
        fs::write(top.join("a/b").join(&long_name), "12345").unwrap();
        fs::write(folder.path().join("key"), "the key of the node").unwrap();
        std::os::unix::fs::symlink("../..", top.join("link")).unwrap();
        std::os::unix::net::UnixListener::bind(top.join("socket")).unwrap();

        let mut archive = Builder::new(Vec::new());
        volumes
            .copy_to(VOLUME, &mut archive, Path::new("data"))
            .unwrap();
        volumes
            .copy_to(VolumeId(8), &mut archive, Path::new("never-used"))
            .unwrap();
        let archive = archive.into_inner().unwrap();

        let expected = [
            ("data/a".to_owned(), 0),
            ("data/a/b".to_owned(), 0),
            (format!("data/a/b/{long_name}"), 5),
            ("data/empty".to_owned(), 0),
            ("data/link".to_owned(), 0),
        ];
        assert_eq!(names_and_sizes(&archive), BTreeMap::from(expected));
    }

    #[test]
    fn the_data_of_a_file_with_several_names_is_copied_once() {
        let folder = tempfile::tempdir().unwrap();
        let volumes = LocalVolumes::new(folder.path().to_owned());
        let top = volumes.path(VOLUME);
        fs::create_dir_all(top.join("a")).unwrap();
        fs::write(top.join("file"), "12345").unwrap();
        fs::hard_link(top.join("file"), top.join("a/again")).unwrap();

        let mut archive = Builder::new(Vec::new());
        volumes
            .copy_to(VOLUME, &mut archive, Path::new("data"))
            .unwrap();
        let sizes = names_and_sizes(&archive.into_inner().unwrap());
        assert_eq!((sizes["data/file"], sizes["data/a/again"]), (5, 0));
    }

    #[test]
    fn folders_that_are_nested_too_deeply_are_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let volumes = LocalVolumes::new(folder.path().to_owned());
        let copy = || volumes.copy_to(VOLUME, &mut Builder::new(io::sink()), Path::new(""));

        let deepest = volumes
            .path(VOLUME)
            .join("a/".repeat(BACKUP_FOLDER_DEPTH_MAX));
        fs::create_dir_all(&deepest).unwrap();
        copy().unwrap();

        fs::create_dir(deepest.join("a")).unwrap();
        assert!(copy().unwrap_err().to_string().contains("nested"));
    }

    #[test]
    fn a_file_that_shrinks_keeps_its_length_in_the_archive() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        fs::write(&path, "12345").unwrap();
        let reader = exactly(5, File::open(&path).unwrap());
        fs::write(&path, "ab").unwrap();

        let mut content = Vec::new();
        { reader }.read_to_end(&mut content).unwrap();
        assert_eq!(content, b"ab\0\0\0");
    }
}
