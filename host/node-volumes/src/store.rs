//! The copy of a volume on the disk of this node, and its changes between leading and following.
//!
//! A follower stores the content of each file under its id, and the names in a tree. Writes by id can be
//! repeated, so after a crash it applies its journal again from the last tree. Renames in a real folder
//! could not be repeated. Every change of form takes effect with one atomic write of [`State`].
//!
//! All methods block.
mod data_files;
mod folder;
mod inventory;
mod journal;
mod reader;
mod repair;
mod segments;

use std::io;
use std::sync::Arc;

use minicloud_core::copies::protocol::{CopyState, Data};
use minicloud_core::id::VolumeId;
use serde::{Deserialize, Serialize};
use tracing::warn;

use crate::blob::Blob;
use crate::disk::{Content, Disk};
use crate::limits::{PATROL_FILES, PATROL_FILES_PER_WRITE, SEGMENTS_MAX};
use crate::record::{decode, invalid};
use crate::tree::Tree;
pub(crate) use data_files::DataFiles;
pub(crate) use folder::{Note, Promoted};
use inventory::Inventory;
use journal::Journal;
pub(crate) use reader::Reader;
pub(crate) use repair::Repair;
pub(crate) use segments::Applying;

pub(crate) struct Store {
    disk: Arc<dyn Disk>,
    /// `None` until the disk was read, and after an error.
    loaded: Option<Loaded>,
    /// Whether the state on the disk has yet to say that the data is damaged.
    is_damaged: bool,
    /// The same for a folder that has lost files.
    has_lost_files: bool,
    /// Whether a leader has accepted the position of this follower, and nothing has failed since.
    has_followed: bool,
}

#[derive(Default)]
struct Loaded {
    state: State,
    has_folder: bool,
    had_folder: bool,
    /// The tree at the end of the journal.
    head: Tree,
    journal: Journal,
    inventory: Inventory,
    /// The highest position that a leader has called committed.
    committed: u64,
}

/// Version 0.4 has only the first two fields. The others are about the folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct State {
    epoch: u64,
    /// `None` if the data is the folder.
    files: Option<Files>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    note: Option<Note>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_lost_files: bool,
    /// The snapshot that gets the folder, until the cluster knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    set_aside: Option<VolumeId>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Files {
    generation: u64,
    /// The position of the stored tree. The data files have all entries up to it.
    checkpoint: u64,
    /// The data files may have entries up to this position.
    applied: u64,
    is_complete: bool,
}

impl Store {
    pub(crate) fn new(disk: Arc<dyn Disk>) -> Store {
        Store {
            disk,
            loaded: None,
            is_damaged: false,
            has_lost_files: false,
            has_followed: false,
        }
    }

    /// Runs an operation. If it fails, the next one reads the disk again.
    pub(crate) fn attempt<T>(
        &mut self,
        work: impl FnOnce(&mut Store) -> io::Result<T>,
    ) -> io::Result<T> {
        let result = work(self);
        if let Err(error) = &result {
            (self.loaded, self.has_followed) = (None, false);
            if is_damage(error) {
                self.is_damaged = true;
                self.load().ok();
            }
        }
        result
    }

    pub(crate) fn state(&mut self) -> io::Result<CopyState> {
        let has_lost_files = self.has_lost_files;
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

        let mut copy = CopyState::new(loaded.state.epoch, data);
        if let Some(note) = loaded.state.note {
            (copy.noted, copy.is_confirmed) = (Some(note.mark), note.is_confirmed);
        }
        copy.has_lost_files = match data {
            Data::Missing => loaded.had_folder,
            Data::Folder => has_lost_files || loaded.state.has_lost_files,
            _ => false,
        };
        Ok(copy)
    }

    /// Like [`Store::state`], but first looks whether the disk still agrees.
    pub(crate) fn current_state(&mut self) -> io::Result<CopyState> {
        let files = self.loaded.as_ref().and_then(|loaded| loaded.state.files);
        match files {
            None => self.loaded = None,
            Some(files) if files.is_complete => match self.attempt(Store::patrol) {
                Err(error) if is_damage(&error) => warn!(%error, "the copy is damaged"),
                result => result?,
            },
            Some(_) => {}
        }
        self.state()
    }

    pub(crate) fn has_followed(&self) -> bool {
        self.has_followed
    }

    /// Checks that some more of the files of a follower are still there.
    pub(crate) fn patrol(&mut self) -> io::Result<()> {
        self.check_files(PATROL_FILES)
    }

    fn check_files(&mut self, count: usize) -> io::Result<()> {
        let disk = self.disk.clone();
        self.complete_files()?;
        let loaded = self.load()?;

        let stored = disk.read_state()?;
        if stored.and_then(|bytes| serde_json::from_slice(&bytes).ok()) != Some(loaded.state) {
            return Err(invalid("the files of the copy were removed or replaced"));
        }
        loaded.journal.check_end(&*disk)?;
        loaded.inventory.check(&*disk, count)
    }

    /// Drops the entries after a position, and follows the leader of an epoch.
    pub(crate) fn resume(&mut self, epoch: u64, position: u64) -> io::Result<()> {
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
        self.has_followed = true;
        Ok(())
    }

    /// Adds entries durably, and returns the new position. `after` is the position before them.
    pub(crate) fn append(
        &mut self,
        after: u64,
        entries: &[Blob],
        limit_bytes: u64,
    ) -> io::Result<u64> {
        let disk = self.disk.clone();
        self.check_files(PATROL_FILES_PER_WRITE)?;
        check_space(&*disk)?;
        let Loaded {
            head,
            journal,
            inventory,
            ..
        } = self.load()?;
        if after != journal.end() || journal.segments().len() >= SEGMENTS_MAX {
            return Err(io::Error::other("the changes do not continue the journal"));
        }

        for (position, entry) in (after + 1..).zip(entries) {
            for record in decode(entry)? {
                grow_within(head, limit_bytes, |head| {
                    inventory.apply(position, &record, head)
                })?;
            }
        }
        inventory.add_segment(journal.append(&*disk, entries)?);
        Ok(journal.end())
    }

    /// Gives the data files all entries of the journal, and returns them. They can then no longer be dropped.
    fn apply_journal(&mut self, files: Files) -> io::Result<Vec<Blob>> {
        if files.is_complete {
            self.check_files(usize::MAX)?;
        }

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
            had_folder: self.disk.had_folder()?,
            ..Loaded::default()
        };
        let Some(files) = &mut loaded.state.files else {
            self.is_damaged = false;
            return Ok(loaded);
        };

        match segments::read_head(&*self.disk, *files) {
            Ok((head, journal, inventory)) => {
                (loaded.head, loaded.journal, loaded.inventory) = (head, journal, inventory);
                if files.is_complete {
                    match loaded.inventory.check(&*self.disk, usize::MAX) {
                        Err(error) if is_damage(&error) => {
                            warn!(%error, "the copy is damaged");
                            self.is_damaged = true;
                        }
                        result => result?,
                    }
                }
            }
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
        self.replace_state(State {
            epoch,
            files,
            ..State::default()
        })?;
        self.has_lost_files = false;
        Ok(())
    }

    fn replace_state(&mut self, state: State) -> io::Result<()> {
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

/// Changes the tree, and fails if the volume has grown beyond its limit.
fn grow_within(
    tree: &mut Tree,
    limit_bytes: u64,
    change: impl FnOnce(&mut Tree) -> io::Result<()>,
) -> io::Result<()> {
    let before = tree.used_bytes();
    change(tree)?;
    if tree.used_bytes() > before.max(limit_bytes) {
        let message = "the volume is larger than its size limit";
        return Err(io::Error::new(io::ErrorKind::QuotaExceeded, message));
    }
    Ok(())
}

pub(crate) fn check_space(disk: &dyn Disk) -> io::Result<()> {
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
