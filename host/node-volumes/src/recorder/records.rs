//! Turns a change that the engine reports into records.
//!
//! Paths are resolved in the tree, which has not seen the change yet. Inodes identify open files. If the
//! folder turns out to differ from the tree, somebody else has changed it, and this copy stops leading.
use std::fs::File;
use std::io;

use minicloud_mount::{Effect, Entry};

use crate::disk::{Disk, Status, start_writeback, status_of_file};
use crate::host::Host;
use crate::lead::{Folder, lost_file};
use crate::record::{FileId, Kind, Place, ROOT, Record, invalid};
use crate::tree::LastLink;

/// The inodes of removed files are forgotten when there are so many more than twice the entries.
const STALE_INODES_MAX: usize = 1_024;

/// The records of one change. The tree has each as soon as it is added.
pub(super) struct Records<'a> {
    pub disk: &'a dyn Disk,
    pub host: &'a dyn Host,
    pub folder: &'a mut Folder,
    pub list: Vec<Record>,
}

impl Records<'_> {
    pub(super) fn add_effect(&mut self, effect: Effect<'_>) -> io::Result<()> {
        match effect {
            Effect::Wrote {
                file,
                offset,
                bytes,
            } => self.wrote(file, offset, bytes),
            Effect::WroteUnknown {
                file,
                offset,
                count,
            } => self.wrote_unknown(file, offset, count),
            Effect::Changed(file) => match self.identify(file)? {
                Some((id, status)) => self.update(id, &status),
                None => Ok(()),
            },
            Effect::Touched(at) => self.touched(at),
            Effect::Opened { at, file } => self.opened(at, file),
            Effect::Created(at) => self.created(self.resolve(at, LastLink::Keep)?),
            Effect::Linked(at) => {
                let at = self.resolve(at, LastLink::Keep)?;
                let id = self.id_of(&self.status_at(&at)?).ok_or_else(unknown)?;
                self.add_in(&[at.folder], Record::Link { at, id })
            }
            Effect::Renamed { from, to } => {
                let from = self.resolve(from, LastLink::Keep)?;
                let to = self.resolve(to, LastLink::Keep)?;
                self.add_in(&[from.folder, to.folder], Record::Rename { from, to })
            }
            Effect::Removed(at) => {
                let at = self.resolve(at, LastLink::Keep)?;
                match self.folder.tree.at(&at) {
                    Some(_) => self.add_in(&[at.folder], Record::Remove { at }),
                    None => Ok(()),
                }
            }
        }
    }

    fn wrote(&mut self, file: &File, offset: Option<u64>, bytes: &[u8]) -> io::Result<()> {
        let Some((id, status)) = self.identify(file)?.filter(|_| !bytes.is_empty()) else {
            return Ok(());
        };
        let offset = offset.unwrap_or(self.length(id));
        start_writeback(file, offset..offset + bytes.len() as u64);
        let bytes = bytes.into();
        self.add(Record::Write { id, offset, bytes })?;

        if self.length(id) != status.length {
            return Err(invalid("a file has an unexpected length"));
        }
        self.update(id, &status)
    }

    /// Reads back what a failed write can have changed.
    fn wrote_unknown(&mut self, file: &File, offset: Option<u64>, count: u64) -> io::Result<()> {
        let Some((id, status)) = self.identify(file)? else {
            return Ok(());
        };
        let offset = offset.unwrap_or(self.length(id));
        if offset < status.length {
            let path = self.folder.tree.path(id).ok_or_else(unknown)?;
            let bytes = self
                .disk
                .open_in_folder(&path)?
                .read(offset, count as usize)?
                .into();
            self.add(Record::Write { id, offset, bytes })?;
        }
        self.update(id, &status)
    }

    /// The name decides whether the file is new. Its inode can be that of a file which another program has deleted.
    fn opened(&mut self, at: Entry<'_>, file: &File) -> io::Result<()> {
        let (at, status) = (self.resolve(at, LastLink::Follow)?, status_of_file(file)?);
        match self.folder.tree.at(&at) {
            None => self.created(at),
            Some(id) if self.id_of(&status) == Some(id) => self.update(id, &status),
            Some(_) => Err(lost_file()),
        }
    }

    /// A path that leads nowhere is left to the call.
    pub(super) fn check_entry(&self, at: Entry<'_>) -> io::Result<()> {
        let Ok(at) = self.resolve(at, LastLink::Follow) else {
            return Ok(());
        };
        match self.folder.tree.at(&at) {
            Some(id) => self.check_length(id, &self.status_at(&at)?),
            None => Ok(()),
        }
    }

    fn touched(&mut self, (folder, path): Entry<'_>) -> io::Result<()> {
        let Some((start, _)) = self.identify(folder)? else {
            return Ok(());
        };

        // No place names the top folder.
        let mut ids = vec![ROOT];
        for last in [LastLink::Keep, LastLink::Follow] {
            let place = self.folder.tree.resolve(start, path.as_bytes(), last);
            ids.extend(place.and_then(|place| self.folder.tree.at(&place)));
        }
        self.refresh(&ids)
    }

    fn created(&mut self, at: Place) -> io::Result<()> {
        let status = self.status_at(&at)?;
        if status.length > 0 {
            return Err(unknown());
        }

        let Folder {
            tree,
            inodes,
            last_id,
        } = &mut *self.folder;
        if inodes.len() > 2 * tree.entry_count() + STALE_INODES_MAX {
            inodes.retain(|_, id| tree.node(*id).is_some());
        }
        last_id.0 += 1;
        inodes.insert(status.inode, *last_id);

        let parent = at.folder;
        for record in status.records(at, *last_id) {
            self.add(record)?;
        }
        self.refresh(&[parent])
    }

    fn add(&mut self, record: Record) -> io::Result<()> {
        self.folder.tree.apply(&record)?;
        self.list.push(record);
        Ok(())
    }

    /// Adds a record that changes these folders.
    fn add_in(&mut self, folders: &[FileId], record: Record) -> io::Result<()> {
        self.add(record)?;
        self.refresh(folders)
    }

    fn refresh(&mut self, ids: &[FileId]) -> io::Result<()> {
        for id in ids {
            let path = self.folder.tree.path(*id).ok_or_else(unknown)?;
            let status = self.disk.status(&path)?;
            self.check_length(*id, &status)?;
            self.update(*id, &status)?;
        }
        Ok(())
    }

    pub(super) fn check_length(&self, id: FileId, status: &Status) -> io::Result<()> {
        if status.length < self.length(id) {
            return Err(lost_file());
        }
        Ok(())
    }

    /// Records the length, the times and the mode, if they have changed.
    fn update(&mut self, id: FileId, status: &Status) -> io::Result<()> {
        let node = self.folder.tree.node(id).ok_or_else(unknown)?;
        let (length, times, mode) = (status.length, status.times, status.mode);
        let (has_new_times, has_new_mode) = (node.times != times, node.mode != mode);

        if node.kind == Kind::File && node.length != length {
            self.add(Record::SetLength { id, length })?;
        }
        if has_new_times {
            self.add(Record::SetTimes { id, times })?;
        }
        // No record creates the top folder, so a repair could not pass its mode on.
        if has_new_mode && id != ROOT && self.host.copies_modes() {
            self.add(Record::SetMode { id, mode })?;
        }
        Ok(())
    }

    /// Returns `None` for a file that the task has removed while it is open.
    pub(super) fn identify(&self, file: &File) -> io::Result<Option<(FileId, Status)>> {
        let status = status_of_file(file)?;
        match self.id_of(&status) {
            Some(_) if !status.has_name => Err(lost_file()),
            None if !status.has_name => Ok(None),
            Some(id) => Ok(Some((id, status))),
            None => Err(unknown()),
        }
    }

    fn id_of(&self, status: &Status) -> Option<FileId> {
        let id = *self.folder.inodes.get(&status.inode)?;
        self.folder.tree.node(id).map(|_| id)
    }

    fn length(&self, id: FileId) -> u64 {
        self.folder.tree.node(id).map_or(0, |node| node.length)
    }

    fn resolve(&self, (folder, path): Entry<'_>, last: LastLink) -> io::Result<Place> {
        let start = self.id_of(&status_of_file(folder)?).ok_or_else(unknown)?;
        let place = self.folder.tree.resolve(start, path.as_bytes(), last);
        place.ok_or_else(unknown)
    }

    fn status_at(&self, at: &Place) -> io::Result<Status> {
        let mut path = self.folder.tree.path(at.folder).ok_or_else(unknown)?;
        path.push(at.name.clone());
        self.disk.status(&path)
    }
}

fn unknown() -> io::Error {
    invalid("a file or folder is unknown")
}
