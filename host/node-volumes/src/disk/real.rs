//! A volume in the data directory.
//!
//! ```text
//! volumes/ID/                     the folder of a leader
//! volumes/ID.copy/state           the epoch, and whether the data is the folder or the following files
//! volumes/ID.copy/G-tree-P        the names at position P, in generation G
//! volumes/ID.copy/G-journal-P     the entries after position P
//! volumes/ID.copy/G-data-N        the content of the file with the id N
//! volumes/.stage-N/               a snapshot or a restore in progress
//! volumes.used/ID                 an empty file, if the volume has ever had a folder
//! ```
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use minicloud_core::id::VolumeId;
use minicloud_node_base::disk::{self, FileError, remove_tree};
use rustix::buffer::spare_capacity;
use rustix::fs::{AtFlags, CWD, Mode, OFlags, futimens, linkat, openat};
use rustix::io::{pread, retry_on_intr};

use super::{
    Content, Disk, DiskFile, Inodes, Status, StoreFile, UsedVolumes, folder, missing_folder,
};
use crate::blob::Blob;
use crate::limits::{DELETED_FREE_BYTES_MIN, SEGMENT_BYTES};
use crate::message::Block;
use crate::record::{FileId, Times, invalid};
use crate::tree::Tree;

const STATE: &str = "state";
/// A new folder has this name until it is complete.
const NEW_FOLDER: &str = "folder";

pub(crate) struct RealDisk {
    volumes: PathBuf,
    folder: PathBuf,
    store: PathBuf,
    /// `None` for a stage.
    volume: Option<VolumeId>,
    has_space: fn(&File) -> bool,
}

impl RealDisk {
    pub(crate) fn new(volumes: &Path, volume: VolumeId, has_space: fn(&File) -> bool) -> RealDisk {
        RealDisk {
            volumes: volumes.to_owned(),
            folder: volumes.join(volume.to_string()),
            store: volumes.join(format!("{volume}.copy")),
            volume: Some(volume),
            has_space,
        }
    }

    /// A disk whose files are all inside `stage`.
    pub(crate) fn for_stage(stage: &Path, folder: PathBuf) -> RealDisk {
        RealDisk {
            volumes: stage.to_owned(),
            folder,
            store: stage.join("files"),
            volume: None,
            has_space: |_| true,
        }
    }

    fn path(&self, file: StoreFile) -> PathBuf {
        let (kind, number) = match file.content {
            Content::Tree(position) => ("tree", position),
            Content::Journal(position) => ("journal", position),
            Content::Data(id) => ("data", id.0),
        };
        self.store
            .join(format!("{}-{kind}-{number}", file.generation))
    }

    fn used(&self) -> UsedVolumes {
        UsedVolumes::beside(&self.volumes)
    }

    fn note_use(&self) {
        self.volume.inspect(|volume| self.used().add(*volume));
    }

    pub(crate) fn create_store(&self) -> io::Result<()> {
        if !self.store.try_exists()? {
            disk::create_dir(&self.store).map_err(cause)?;
            for folder in self.store.ancestors().skip(1).take(2) {
                sync_folder(folder)?;
            }
        }
        Ok(())
    }
}

impl Disk for RealDisk {
    fn read_state(&self) -> io::Result<Option<Vec<u8>>> {
        disk::read_if_exists(&self.store.join(STATE)).map_err(cause)
    }

    fn write_state(&self, state: &[u8]) -> io::Result<()> {
        self.create_store()?;
        disk::write_atomic(&self.store.join(STATE), state).map_err(cause)
    }

    fn list(&self) -> io::Result<Vec<StoreFile>> {
        let mut files = Vec::new();
        for entry in if_exists(fs::read_dir(&self.store))?.into_iter().flatten() {
            files.extend(entry?.file_name().to_str().and_then(parse));
        }
        Ok(files)
    }

    fn open(&self, file: StoreFile) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.path(file);
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);

        match options.open(&path).map_err(|error| (error.kind(), error)) {
            Ok(file) => return Ok(Arc::new(file)),
            Err((io::ErrorKind::NotFound, _)) => self.create_store()?,
            // The file has the mode that it had in a folder.
            Err((io::ErrorKind::PermissionDenied, _)) => {
                fs::set_permissions(&path, Permissions::from_mode(0o600))?;
            }
            Err((_, error)) => return Err(error),
        }
        Ok(Arc::new(options.open(&path)?))
    }

    fn read(&self, file: StoreFile, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        match if_exists(File::open(self.path(file)))? {
            Some(file) => DiskFile::read(&file, offset, count),
            None => Ok(Vec::new()),
        }
    }

    fn length(&self, file: StoreFile) -> io::Result<Option<u64>> {
        Ok(if_exists(fs::metadata(self.path(file)))?.map(|status| status.len()))
    }

    fn link(&self, from: StoreFile, to: StoreFile) -> io::Result<()> {
        fs::hard_link(self.path(from), self.path(to))
    }

    fn remove(&self, file: StoreFile) -> io::Result<()> {
        if_exists(fs::remove_file(self.path(file))).map(drop)
    }

    fn sync_names(&self) -> io::Result<()> {
        sync_folder(&self.store)
    }

    fn sync_all(&self) -> io::Result<()> {
        folder::sync_file_system(&File::open(&self.store)?)
    }

    fn has_space(&self) -> bool {
        let existing = self
            .volumes
            .ancestors()
            .find_map(|path| File::open(path).ok());
        existing.is_none_or(|folder| (self.has_space)(&folder))
    }

    fn is_nearly_full(&self) -> io::Result<bool> {
        let disk = rustix::fs::statvfs(&self.volumes)?;
        let [free, total] =
            [disk.f_bavail, disk.f_blocks].map(|blocks| blocks.saturating_mul(disk.f_frsize));
        Ok(free < DELETED_FREE_BYTES_MIN.min(total / 3))
    }

    fn segment_bytes(&self) -> u64 {
        SEGMENT_BYTES
    }

    fn has_folder(&self) -> io::Result<bool> {
        self.folder.try_exists()
    }

    fn had_folder(&self) -> io::Result<bool> {
        self.volume
            .map_or(Ok(false), |volume| self.used().contains(volume))
    }

    fn use_folder(&self) -> io::Result<()> {
        if !self.has_folder()? {
            if self.had_folder()? {
                return Err(missing_folder());
            }
            fs::create_dir_all(&self.folder)?;
            self.folder
                .ancestors()
                .skip(1)
                .take(2)
                .try_for_each(sync_folder)?;
        }
        self.note_use();
        Ok(())
    }

    fn scan(&self) -> io::Result<(Tree, Inodes)> {
        self.use_folder()?;
        folder::scan(&self.folder)
    }

    fn status(&self, path: &[Blob]) -> io::Result<Status> {
        let (parent, name) = folder::locate(&self.folder, path)?;
        folder::status(&parent, name)?.ok_or_else(|| invalid("a file has an unknown type"))
    }

    fn open_in_folder(&self, path: &[Blob]) -> io::Result<Arc<dyn DiskFile>> {
        let (parent, name) = folder::locate(&self.folder, path)?;
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = openat(parent, name, flags, Mode::empty())?;
        Ok(Arc::new(File::from(file)))
    }

    fn mend_in_folder(&self, path: &[Blob], blocks: &[Block], times: Times) -> io::Result<()> {
        let (parent, name) = folder::locate(&self.folder, path)?;
        let flags = OFlags::WRONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = File::from(openat(parent, name, flags, Mode::empty())?);
        for block in blocks {
            file.write_all_at(&block.bytes, block.offset)?;
        }

        futimens(&file, &folder::timestamps(times))?;
        file.sync_all()
    }

    fn link_from_folder(&self, path: &[Blob], to: StoreFile) -> io::Result<()> {
        self.create_store()?;
        let (parent, name) = folder::locate(&self.folder, path)?;
        Ok(linkat(parent, name, CWD, self.path(to), AtFlags::empty())?)
    }

    fn build_folder(&self, tree: &Tree, generation: u64) -> io::Result<Inodes> {
        let new = self.store.join(NEW_FOLDER);
        if_exists(remove_tree(&new))?;
        let data = |id| self.path(Content::Data(id).of(generation));
        let inodes = folder::build(&new, tree, data)?;

        if_exists(remove_tree(&self.folder))?;
        fs::rename(&new, &self.folder)?;
        sync_folder(&self.volumes)?;
        self.note_use();
        Ok(inodes)
    }

    fn give_folder_to(&self, volume: VolumeId) -> io::Result<()> {
        fs::rename(&self.folder, self.volumes.join(volume.to_string()))?;
        sync_folder(&self.volumes)?;
        self.used().add(volume);
        Ok(())
    }

    fn remove_folder(&self) -> io::Result<()> {
        if_exists(remove_tree(&self.store.join(NEW_FOLDER)))?;
        if_exists(remove_tree(&self.folder)).map(drop)
    }

    fn remove_all(&self) -> io::Result<()> {
        self.remove_folder()?;
        if if_exists(remove_tree(&self.store))?.is_some() {
            sync_folder(&self.volumes)?;
        }
        self.volume
            .map_or(Ok(()), |volume| self.used().remove(volume))
    }
}

impl DiskFile for File {
    fn read(&self, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(count);
        while bytes.len() < count {
            let next = offset + bytes.len() as u64;
            if retry_on_intr(|| pread(self, spare_capacity(&mut bytes), next))? == 0 {
                break;
            }
        }
        bytes.truncate(count);
        Ok(bytes)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data().map_err(invalid)
    }

    fn as_file(&self) -> Option<&File> {
        Some(self)
    }
}

fn parse(name: &str) -> Option<StoreFile> {
    let (generation, rest) = name.split_once('-')?;
    let (kind, number) = rest.split_once('-')?;
    let number = number.parse().ok()?;

    let content = match kind {
        "tree" => Content::Tree(number),
        "journal" => Content::Journal(number),
        "data" => Content::Data(FileId(number)),
        _ => return None,
    };
    Some(content.of(generation.parse().ok()?))
}

pub(super) fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all().map_err(invalid)
}

pub(super) fn if_exists<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

fn cause(error: FileError) -> io::Error {
    match error {
        FileError::Io { error, .. } => error,
        damaged => invalid(damaged),
    }
}
