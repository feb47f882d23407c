//! Builds a folder from a tree, the content of its files, and later entries. Snapshots and restores use it.
//!
//! The content may be newer than the entries so far, as in `sender::repair`. All methods block.
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use minicloud_core::id::VolumeId;
use minicloud_core::preview;
use minicloud_node_base::disk::remove_tree;
use tracing::warn;

use crate::disk::{Content, Disk, DiskFile, RealDisk, UsedVolumes};
use crate::limits::{PIECE_BYTES, STAGE_RESERVED_BYTES_MAX};
use crate::record::{FileId, Record, decode};
use crate::store::DataFiles;
use crate::tree::Tree;

const PREFIX: &str = ".stage-";

/// Creates the stages of one process.
pub(crate) struct Stages {
    volumes: PathBuf,
    own_prefix: String,
    count: AtomicU64,
}

pub(crate) struct Stage {
    pub tree: Tree,
    /// Whether it becomes a volume of a preview.
    pub spares_disk: bool,
    top: File,
    disk: Arc<dyn Disk>,
    data: DataFiles,
    staged: Staged,
}

/// A temporary folder. Dropping it removes it, and blocks.
pub struct Staged {
    top: PathBuf,
}

impl Stages {
    pub(crate) fn new(volumes: PathBuf, process: u64) -> Stages {
        Stages {
            volumes,
            own_prefix: format!("{PREFIX}{process:x}-"),
            count: AtomicU64::new(0),
        }
    }

    /// Removes the stages of earlier processes.
    pub(crate) fn remove_abandoned(&self) {
        for entry in fs::read_dir(&self.volumes).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with(PREFIX) && !name.starts_with(&self.own_prefix) {
                drop(Staged { top: entry.path() });
            }
        }
    }

    pub(crate) fn create(&self, tree: Tree) -> io::Result<Stage> {
        let number = self.count.fetch_add(1, Ordering::Relaxed);
        let top = self.volumes.join(format!("{}{number}", self.own_prefix));
        let staged = Staged { top };
        let disk = RealDisk::for_stage(&staged.top, staged.folder());
        disk.create_store()?;

        let disk: Arc<dyn Disk> = Arc::new(disk);
        Ok(Stage {
            tree,
            spares_disk: false,
            top: File::open(&staged.top)?,
            data: DataFiles::new(&disk, 0),
            disk,
            staged,
        })
    }
}

impl Stage {
    /// Returns a file to which the caller writes so many bytes.
    pub(crate) fn file(&mut self, id: FileId, bytes: u64) -> io::Result<Arc<dyn DiskFile>> {
        self.check_space()?;
        self.data.count(bytes, &self.tree)?;
        self.data.file(id)
    }

    /// Applies an entry. `has_content` says whether the stage keeps the content of a file.
    pub(crate) fn apply(
        &mut self,
        entry: &[u8],
        has_content: impl Fn(FileId) -> bool,
    ) -> io::Result<()> {
        self.data.count(entry.len() as u64, &self.tree)?;
        for record in decode(entry)? {
            let (changed, unlinked) = match &record {
                Record::Write { id, .. } | Record::SetLength { id, .. } => (Some(*id), None),
                Record::Remove { at } | Record::Rename { to: at, .. } => (None, self.tree.at(at)),
                _ => (None, None),
            };
            self.tree.apply(&record)?;

            if changed.is_some_and(&has_content) {
                self.check_space()?;
                self.data.apply(&record)?;
            }
            if let Some(id) = unlinked.filter(|id| self.tree.node(*id).is_none()) {
                self.disk.remove(Content::Data(id).of(0))?;
            }
        }
        Ok(())
    }

    /// A stage fails before the writes of tasks would, which leave half as much space.
    fn check_space(&self) -> io::Result<()> {
        let disk = rustix::fs::fstatvfs(&self.top)?;
        let [free, total] =
            [disk.f_bavail, disk.f_blocks].map(|blocks| blocks.saturating_mul(disk.f_frsize));
        let reserve = match self.spares_disk {
            true => preview::disk_reserve(total),
            false => STAGE_RESERVED_BYTES_MAX.min(total / 4),
        };
        if total > 0 && free < reserve + PIECE_BYTES {
            let reason = "its disk has no room for another copy of the data";
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }
        Ok(())
    }

    /// Builds the folder with these entries of the tree.
    pub(crate) fn finish(mut self, tree: &Tree) -> io::Result<Staged> {
        for (id, length) in tree.files() {
            self.data.file(id)?.set_length(length)?;
        }
        self.disk.build_folder(tree, 0)?;

        // Each file of the folder has a second name here.
        for file in self.disk.list()? {
            self.disk.remove(file)?;
        }
        Ok(self.staged)
    }
}

impl Staged {
    pub fn folder(&self) -> PathBuf {
        self.top.join("folder")
    }

    /// Durably makes the folder that of a new volume.
    pub fn keep_as(self, volume: VolumeId) -> io::Result<()> {
        let volumes = self.top.parent().unwrap_or(Path::new("."));
        let open = File::open(volumes)?;
        rustix::fs::syncfs(&open)?;
        fs::rename(self.folder(), volumes.join(volume.to_string()))?;
        open.sync_all()?;
        UsedVolumes::beside(volumes).add(volume);
        Ok(())
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        match remove_tree(&self.top) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                warn!(%error, folder = %self.top.display(), "cannot remove a temporary folder");
            }
            _ => {}
        }
    }
}
