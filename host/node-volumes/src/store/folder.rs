//! The store of a copy whose data is a folder: how it becomes one, what it notes, and how it is set aside.
use std::io;

use minicloud_core::copies::Mark;
use minicloud_core::copies::protocol::Origin;
use minicloud_core::id::VolumeId;
use serde::{Deserialize, Serialize};

use super::{State, Store};
use crate::blob::Blob;
use crate::disk::Inodes;
use crate::record::invalid;
use crate::tree::{Size, Tree};

/// What a folder had at some time. A folder has no journal, so nothing else shows that after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Note {
    pub mark: Mark,
    /// Whether all copies in sync had the mark.
    pub is_confirmed: bool,
    pub size: Size,
}

/// A follower that has become a folder.
pub(crate) struct Promoted {
    pub tree: Tree,
    pub inodes: Inodes,
    pub origin: Origin,
    /// The entries after the base of `origin`.
    pub entries: Vec<Blob>,
}

impl Store {
    /// Stores that this copy leads in an epoch with its folder.
    pub(crate) fn lead(&mut self, epoch: u64) -> io::Result<()> {
        let note = self.load()?.state.note;
        self.become_folder(epoch, note)
    }

    /// Turns the files of a follower into a folder, with everything in the journal.
    pub(crate) fn promote(&mut self, epoch: u64) -> io::Result<Promoted> {
        let disk = self.disk.clone();
        let mark = self.state()?.reached().unwrap_or_default();
        let loaded = self.load()?;
        let (old_epoch, position) = (loaded.state.epoch, loaded.journal.end());
        let files = loaded
            .state
            .files
            .ok_or_else(|| invalid("the copy has no data"))?;

        let entries = self.apply_journal(files)?;
        let tree = std::mem::take(&mut self.load()?.head);
        let inodes = disk.build_folder(&tree, files.generation)?;
        let note = Note {
            mark,
            is_confirmed: false,
            size: tree.size(),
        };
        self.become_folder(epoch, Some(note))?;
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

    pub(crate) fn note(&mut self) -> io::Result<Option<Note>> {
        Ok(self.load()?.state.note)
    }

    /// Fails if the folder no longer belongs to the leader of that epoch.
    pub(crate) fn write_note(&mut self, note: Note) -> io::Result<()> {
        let (state, epoch) = (self.load()?.state, note.mark.epoch);
        if state.files.is_some() || state.epoch > epoch || !self.disk.has_folder()? {
            return Err(io::Error::other("this node no longer leads the volume"));
        }

        let note = Some(note);
        self.replace_state(State {
            epoch,
            note,
            ..state
        })
    }

    /// Keeps a folder that lacks files from leading again. One that is missing as a whole may return.
    pub(crate) fn note_lost_files(&mut self) -> io::Result<()> {
        if !self.disk.has_folder()? {
            return Ok(());
        }

        self.has_lost_files = true;
        let state = self.load()?.state;
        self.replace_state(State {
            has_lost_files: true,
            ..state
        })
    }

    /// Makes the data that of a new snapshot, and leaves this copy without any.
    pub(crate) fn set_aside(&mut self, snapshot: VolumeId) -> io::Result<()> {
        let state = self.load()?.state;
        if state.files.is_some() {
            self.promote(state.epoch)?;
        }

        // The data files of a follower are further names of the files in the folder, and a repair would reuse them.
        self.remove_unused()?;
        let state = self.load()?.state;
        self.replace_state(State {
            set_aside: Some(snapshot),
            ..state
        })?;
        self.unlisted_snapshot().map(drop)
    }

    /// Completes [`Store::set_aside`], and returns its snapshot until [`Store::forget_snapshot`].
    pub(crate) fn unlisted_snapshot(&mut self) -> io::Result<Option<VolumeId>> {
        let snapshot = self.load()?.state.set_aside;
        if let Some(snapshot) = snapshot
            && self.disk.has_folder()?
        {
            self.disk.give_folder_to(snapshot)?;
            self.loaded = None;
        }
        Ok(snapshot)
    }

    pub(crate) fn forget_snapshot(&mut self) -> io::Result<()> {
        let epoch = self.load()?.state.epoch;
        self.write_state(epoch, None)
    }

    fn become_folder(&mut self, epoch: u64, note: Option<Note>) -> io::Result<()> {
        self.replace_state(State {
            epoch,
            note,
            ..State::default()
        })?;
        (self.has_lost_files, self.has_followed) = (false, false);
        self.remove_unused()
    }
}
