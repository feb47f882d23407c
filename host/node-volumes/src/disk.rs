//! Where one node keeps one volume: the folder of a leader, or the files of a follower.
//!
//! A simulation replaces this with a disk that loses what was not synced. All methods block.
mod folder;
mod real;
mod used;
mod writeback;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::sync::Arc;

use minicloud_core::copies::protocol::Loss;
use minicloud_core::id::VolumeId;

use crate::blob::Blob;
use crate::message::Block;
use crate::record::{FileId, Kind, Times};
use crate::tree::Tree;
pub(crate) use folder::status_of_file;
pub(crate) use real::RealDisk;
pub(crate) use used::UsedVolumes;
pub(crate) use writeback::start_writeback;

/// More files than this are synced together with their whole file system.
pub(crate) const SYNCS_MAX: usize = 64;

/// A file of a follower. Each repair starts a new generation, because it changes the ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StoreFile {
    pub generation: u64,
    pub content: Content,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Content {
    /// The tree at a position.
    Tree(u64),
    /// The entries after a position.
    Journal(u64),
    Data(FileId),
}

/// The id of each inode of a folder.
pub(crate) type Inodes = BTreeMap<u64, FileId>;

/// What the file system knows about an entry of a folder.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    pub inode: u64,
    pub has_name: bool,
    pub kind: Kind,
    pub mode: u32,
    pub length: u64,
    pub times: Times,
}

pub(crate) trait Disk: Send + Sync + 'static {
    fn read_state(&self) -> io::Result<Option<Vec<u8>>>;
    /// Replaces the state atomically and durably.
    fn write_state(&self, state: &[u8]) -> io::Result<()>;

    fn list(&self) -> io::Result<Vec<StoreFile>>;
    /// Creates the file if it is missing.
    fn open(&self, file: StoreFile) -> io::Result<Arc<dyn DiskFile>>;
    /// Does not create the file.
    fn read(&self, file: StoreFile, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        self.open(file)?.read(offset, count)
    }
    /// Returns `None` if the file is missing.
    fn length(&self, file: StoreFile) -> io::Result<Option<u64>>;
    fn link(&self, from: StoreFile, to: StoreFile) -> io::Result<()>;
    fn remove(&self, file: StoreFile) -> io::Result<()>;
    /// Makes the creation and the removal of files durable.
    fn sync_names(&self) -> io::Result<()>;
    fn sync_all(&self) -> io::Result<()>;
    /// Whether the disk has more than its reserve.
    fn has_space(&self) -> bool;
    /// Whether the data of deleted volumes should make room, before tasks or snapshots lack it.
    fn is_nearly_full(&self) -> io::Result<bool> {
        Ok(false)
    }
    fn segment_bytes(&self) -> u64;

    fn has_folder(&self) -> io::Result<bool>;
    /// Whether the volume has ever had a folder here. This survives the loss of all volumes.
    fn had_folder(&self) -> io::Result<bool>;
    /// Creates the folder on the first use of the volume. Afterwards, fails with `NotFound` if it is missing.
    fn use_folder(&self) -> io::Result<()>;
    /// Uses the folder, and lists it. Nothing may change it meanwhile.
    fn scan(&self) -> io::Result<(Tree, Inodes)>;
    fn status(&self, path: &[Blob]) -> io::Result<Status>;
    fn open_in_folder(&self, path: &[Blob]) -> io::Result<Arc<dyn DiskFile>>;
    /// Durably overwrites blocks of a file, and gives it these times again.
    fn mend_in_folder(&self, _: &[Blob], _: &[Block], _: Times) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    fn link_from_folder(&self, path: &[Blob], to: StoreFile) -> io::Result<()>;
    /// Durably replaces the folder with one whose files are links to the data of a generation.
    fn build_folder(&self, tree: &Tree, generation: u64) -> io::Result<Inodes>;
    /// Durably makes the folder that of another volume.
    fn give_folder_to(&self, volume: VolumeId) -> io::Result<()>;
    fn remove_folder(&self) -> io::Result<()>;
    /// Removes the folder, all files and the state.
    fn remove_all(&self) -> io::Result<()>;
}

pub(crate) trait DiskFile: Send + Sync {
    /// Returns fewer bytes only at the end of the file.
    fn read(&self, offset: u64, count: usize) -> io::Result<Vec<u8>>;
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    fn length(&self) -> io::Result<u64>;
    fn set_length(&self, length: u64) -> io::Result<()>;
    /// A failure has the kind `InvalidData`, because the file may have lost data.
    fn sync(&self) -> io::Result<()>;

    fn as_file(&self) -> Option<&File> {
        None
    }

    fn read_all(&self) -> io::Result<Vec<u8>> {
        let length = usize::try_from(self.length()?).map_err(io::Error::other)?;
        self.read(0, length)
    }
}

impl Content {
    pub(crate) fn of(self, generation: u64) -> StoreFile {
        StoreFile {
            generation,
            content: self,
        }
    }
}

pub(crate) fn missing_folder() -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, Loss::Missing.to_string())
}
