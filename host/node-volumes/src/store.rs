//! The copy of a volume on the disk of this node, and its changes between leading and following.
//!
//! A follower stores the content of each file under its id, and the names in a tree. Writes by id can be
//! repeated, so after a crash it applies its journal again from the last tree. Renames in a real folder
//! could not be repeated. Every change of form takes effect with one atomic write of [`State`].
//!
//! All methods block.
mod data_files;
mod journal;
mod reader;
mod repair;
mod segments;

use std::io;
use std::sync::Arc;

use minicloud_core::copies::protocol::{CopyState, Data, Origin};
use serde::{Deserialize, Serialize};
use tracing::warn;

use crate::blob::Blob;
use crate::disk::{Content, Disk, Inodes};
use crate::limits::SEGMENTS_MAX;
use crate::record::{Record, decode, invalid};
use crate::tree::Tree;
pub use data_files::DataFiles;
use journal::Journal;
pub use reader::Reader;
pub use repair::Repair;
pub use segments::Applying;

pub struct Store {
    disk: Arc<dyn Disk>,
    /// `None` until the disk was read, and after an error.
    loaded: Option<Loaded>,
    /// Whether the state on the disk has yet to say that the data is damaged.
    is_damaged: bool,
}

#[derive(Default)]
struct Loaded {
    state: State,
    has_folder: bool,
    /// The tree at the end of the journal.
    head: Tree,
    journal: Journal,
    /// The highest position that a leader has called committed.
    committed: u64,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct State {
    epoch: u64,
    /// `None` if the data is the folder.
    files: Option<Files>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Files {
    generation: u64,
    /// The position of the stored tree. The data files have all entries up to it.
    checkpoint: u64,
    /// The data files may have entries up to this position.
    applied: u64,
    is_complete: bool,
}

/// A follower that has become a folder.
pub struct Promoted {
    pub tree: Tree,
    pub inodes: Inodes,
    pub origin: Origin,
    /// The entries after the base of `origin`.
    pub entries: Vec<Blob>,
}

impl Store {
    pub fn new(disk: Arc<dyn Disk>) -> Store {
        Store {
            disk,
            loaded: None,
            is_damaged: false,
        }
    }

    /// Runs an operation. If it fails, the next one reads the disk again.
    pub fn attempt<T>(&mut self, work: impl FnOnce(&mut Store) -> io::Result<T>) -> io::Result<T> {
        let result = work(self);
        if let Err(error) = &result {
            self.loaded = None;
            if is_damage(error) {
                self.is_damaged = true;
                self.load().ok();
            }
        }
        result
    }

    pub fn state(&mut self) -> io::Result<CopyState> {
        let loaded = self.load()?;
        let data = match loaded.state.files {
            None if loaded.has_folder => Data::Folder,
            None => Data::Missing,
            Some(files) if files.is_complete => Data::Complete {
                committed: loaded.committed.max(files.applied),
                position: loaded.journal.end(),
            },
            Some(_) => Data::Incomplete,
        };
        let epoch = loaded.state.epoch;
        Ok(CopyState::new(epoch, data))
    }

    /// Like [`Store::state`], for a folder that can have been created since the last call.
    pub fn current_state(&mut self) -> io::Result<CopyState> {
        self.load()?.has_folder = self.disk.has_folder()?;
        self.state()
    }

    /// Drops the entries after a position, and follows the leader of an epoch.
    pub fn resume(&mut self, epoch: u64, position: u64) -> io::Result<()> {
        let (disk, files) = (self.disk.clone(), self.complete_files()?);
        let journal = &mut self.load()?.journal;
        if !(files.applied..=journal.end()).contains(&position) {
            return Err(invalid(
                "the leader continues at a position that is missing",
            ));
        }

        if position < journal.end() {
            journal.cut(&*disk, position)?;
            self.loaded = None;
        }
        if self.load()?.state.epoch != epoch {
            self.write_state(epoch, Some(files))?;
        }
        Ok(())
    }

    /// Adds entries durably, and returns the new position. `after` is the position before them.
    pub fn append(&mut self, after: u64, entries: &[Blob], limit_bytes: u64) -> io::Result<u64> {
        let disk = self.disk.clone();
        self.complete_files()?;
        check_space(&*disk)?;
        let Loaded { head, journal, .. } = self.load()?;
        if after != journal.end() || journal.segments().len() >= SEGMENTS_MAX {
            return Err(io::Error::other("the changes do not continue the journal"));
        }

        for entry in entries {
            for record in decode(entry)? {
                apply_within(head, &record, limit_bytes)?;
            }
        }
        journal.append(&*disk, entries)?;
        Ok(journal.end())
    }

    /// Stores that this copy leads in an epoch with its folder.
    pub fn lead(&mut self, epoch: u64) -> io::Result<()> {
        self.write_state(epoch, None)?;
        self.remove_unused()
    }

    /// Turns the files of a follower into a folder, with everything in the journal.
    pub fn promote(&mut self, epoch: u64) -> io::Result<Promoted> {
        let disk = self.disk.clone();
        let loaded = self.load()?;
        let (old_epoch, position) = (loaded.state.epoch, loaded.journal.end());
        let files = loaded
            .state
            .files
            .ok_or_else(|| invalid("the copy has no data"))?;

        let entries = self.apply_journal(files)?;
        let tree = std::mem::take(&mut self.load()?.head);
        let inodes = disk.build_folder(&tree, files.generation)?;
        self.lead(epoch)?;
        self.loaded = None;

        // No other copy can continue from an incomplete one.
        let origin_epoch = if files.is_complete { old_epoch } else { epoch };
        let origin = Origin::new(origin_epoch, files.checkpoint, position);
        Ok(Promoted {
            tree,
            inodes,
            origin,
            entries,
        })
    }

    /// Gives the data files all entries of the journal, and returns them. They can then no longer be dropped.
    fn apply_journal(&mut self, files: Files) -> io::Result<Vec<Blob>> {
        let disk = self.disk.clone();
        let loaded = self.load()?;
        let (epoch, applied) = (loaded.state.epoch, loaded.journal.end());
        let entries = loaded.journal.read(&*disk, applied)?;

        self.write_state(epoch, Some(Files { applied, ..files }))?;
        segments::complete_data(&disk, files, &entries, &self.load()?.head)?;
        Ok(entries)
    }

    fn load(&mut self) -> io::Result<&mut Loaded> {
        let loaded = match self.loaded.take() {
            Some(loaded) => loaded,
            None => self.read_disk()?,
        };
        Ok(self.loaded.insert(loaded))
    }

    fn read_disk(&mut self) -> io::Result<Loaded> {
        let has_folder = self.disk.has_folder()?;
        let bytes = self.disk.read_state()?;
        let state = bytes.map_or(Ok(State::default()), |bytes| serde_json::from_slice(&bytes));
        let mut loaded = Loaded {
            // Without its state, a copy is a folder or missing. No leader counts on either.
            state: state
                .inspect_err(|error| warn!(%error, "the state of the copy is damaged"))
                .unwrap_or_default(),
            has_folder,
            ..Loaded::default()
        };
        let Some(files) = &mut loaded.state.files else {
            self.is_damaged = false;
            return Ok(loaded);
        };

        match segments::read_head(&*self.disk, *files) {
            Ok((head, journal)) => (loaded.head, loaded.journal) = (head, journal),
            Err(error) if is_damage(&error) => {
                warn!(%error, "the copy is damaged");
                loaded.journal = Journal::empty(files.generation, files.checkpoint);
                loaded.head = segments::read_tree(&*self.disk, *files).unwrap_or_default();
                self.is_damaged = true;
            }
            Err(error) => return Err(error),
        }

        if self.is_damaged && files.is_complete {
            files.is_complete = false;
            self.disk.write_state(&serde_json::to_vec(&loaded.state)?)?;
        }
        self.is_damaged = false;
        Ok(loaded)
    }

    fn complete_files(&mut self) -> io::Result<Files> {
        let files = self.load()?.state.files.filter(|files| files.is_complete);
        files.ok_or_else(|| io::Error::other("the copy needs a repair"))
    }

    fn write_state(&mut self, epoch: u64, files: Option<Files>) -> io::Result<()> {
        let state = State { epoch, files };
        self.disk.write_state(&serde_json::to_vec(&state)?)?;
        if let Some(loaded) = &mut self.loaded {
            loaded.state = state;
        }
        Ok(())
    }

    /// Removes the files of other generations, and older trees and journals.
    fn remove_unused(&mut self) -> io::Result<()> {
        let files = self.load()?.state.files;
        for file in self.disk.list()? {
            let current = files.filter(|files| files.generation == file.generation);
            let is_used = current.is_some_and(|files| match file.content {
                Content::Tree(position) => position == files.checkpoint,
                Content::Journal(position) => position >= files.checkpoint,
                Content::Data(_) => true,
            });
            if !is_used {
                self.disk.remove(file)?;
            }
        }
        Ok(())
    }
}

/// Applies a record, unless the volume would grow beyond its limit.
fn apply_within(tree: &mut Tree, record: &Record, limit_bytes: u64) -> io::Result<()> {
    let before = tree.used_bytes();
    tree.apply(record)?;
    if tree.used_bytes() > before.max(limit_bytes) {
        let message = "the volume is larger than its size limit";
        return Err(io::Error::new(io::ErrorKind::QuotaExceeded, message));
    }
    Ok(())
}

pub fn check_space(disk: &dyn Disk) -> io::Result<()> {
    if !disk.has_space() {
        return Err(io::Error::new(
            io::ErrorKind::StorageFull,
            "its disk is full",
        ));
    }
    Ok(())
}

/// Whether the data on the disk can no longer be trusted.
fn is_damage(error: &io::Error) -> bool {
    let is_hardware = rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::IO);
    error.kind() == io::ErrorKind::InvalidData || is_hardware
}
