//! Notices that the folder of a leader has lost data while it leads, and ends the lead.
//!
//! Only a leader that records its changes has a tree to compare with. All methods block.
use std::io;
use std::ops::Bound;
use std::sync::atomic::Ordering;

use minicloud_core::copies::protocol::Loss;
use tracing::warn;

use super::{Folder, Lead};
use crate::disk::missing_folder;
use crate::limits::PATROL_FILES;
use crate::record::FileId;

impl Lead {
    pub(crate) fn has_lost_data(&self) -> bool {
        self.has_lost_data.load(Ordering::SeqCst)
    }

    /// Checks that the folder and some more of its files are still there.
    pub(crate) fn patrol(&self) -> io::Result<()> {
        if !self.disk.has_folder()? && self.disk.had_folder()? {
            return Err(self.lose_data(missing_folder()));
        }

        let changes = self.changes.read();
        let Some(folder) = changes.as_ref().filter(|_| self.has_other_copies()) else {
            return Ok(());
        };
        let last = FileId(self.last_checked.load(Ordering::Relaxed));
        let later = folder
            .tree
            .files_in((Bound::Excluded(last), Bound::Unbounded));

        for (id, _) in later
            .chain(folder.tree.files_in(..=last))
            .take(PATROL_FILES)
        {
            self.check_file(folder, id)?;
            self.last_checked.store(id.0, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Fails if a file of the tree is missing, too short, or another one. The caller holds the lock of `changes`.
    pub(crate) fn check_file(&self, folder: &Folder, id: FileId) -> io::Result<()> {
        let (Some(path), Some(node)) = (folder.tree.path(id), folder.tree.node(id)) else {
            return Ok(());
        };
        let is_whole = match self.disk.status(&path) {
            Ok(found) => {
                found.length >= node.length && folder.inodes.get(&found.inode) == Some(&id)
            }
            Err(error) if is_loss(&error) => false,
            Err(error) => return Err(error),
        };

        match is_whole {
            true => Ok(()),
            // The folder is still the best copy, and only its readers must start again.
            false if !self.has_other_copies() => Err(lost_file()),
            false => Err(self.lose_data(lost_file())),
        }
    }

    /// Ends this lead, and returns the cause. The keeper then lets a whole copy take over.
    pub(crate) fn lose_data(&self, cause: io::Error) -> io::Error {
        if !self.has_lost_data.swap(true, Ordering::SeqCst) {
            warn!(volume = %self.volume, %cause, "the leading copy has lost data");
        }
        self.fence();
        self.keeper.notify_one();
        cause
    }
}

pub(crate) fn lost_file() -> io::Error {
    io::Error::new(io::ErrorKind::UnexpectedEof, Loss::Damaged.to_string())
}

/// Whether an error says that the folder lacks something that its tree has.
pub(crate) fn is_loss(error: &io::Error) -> bool {
    use io::ErrorKind::{NotADirectory, NotFound, UnexpectedEof};
    matches!(error.kind(), NotFound | NotADirectory | UnexpectedEof)
}
