//! Writes the content of files to the data files of a follower, and syncs those that have changed.
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use crate::disk::{Content, Disk, DiskFile, SYNCS_MAX};
use crate::limits::UNSYNCED_BYTES_MAX;
use crate::record::{FileId, Kind, Record, invalid};
use crate::tree::Tree;

pub(crate) struct DataFiles {
    disk: Arc<dyn Disk>,
    generation: u64,
    open: Option<(FileId, Arc<dyn DiskFile>)>,
    /// The files that were used since the last sync.
    used: BTreeSet<FileId>,
    unsynced_bytes: u64,
}

impl DataFiles {
    pub(crate) fn new(disk: &Arc<dyn Disk>, generation: u64) -> DataFiles {
        DataFiles {
            disk: Arc::clone(disk),
            generation,
            open: None,
            used: BTreeSet::new(),
            unsynced_bytes: 0,
        }
    }

    pub(crate) fn file(&mut self, id: FileId) -> io::Result<Arc<dyn DiskFile>> {
        self.used.insert(id);
        if let Some((_, file)) = self.open.as_ref().filter(|(open, _)| *open == id) {
            return Ok(Arc::clone(file));
        }

        let file = self.disk.open(Content::Data(id).of(self.generation))?;
        self.open = Some((id, Arc::clone(&file)));
        Ok(file)
    }

    /// Repeating a sequence of records gives the same content, wherever an earlier attempt has stopped.
    pub(crate) fn apply(&mut self, record: &Record) -> io::Result<()> {
        match record {
            // A later leader can use the id of a removed file again.
            Record::Create {
                id,
                kind: Kind::File,
                ..
            } => self.file(*id)?.set_length(0),
            Record::Write { id, offset, bytes } => self.file(*id)?.write(*offset, bytes),
            Record::SetLength { id, length } => self.file(*id)?.set_length(*length),
            _ => Ok(()),
        }
    }

    /// Fails if a file of the tree is missing or too short. A write would fill the gap with zeros.
    pub(crate) fn check(&self, id: FileId, tree: &Tree) -> io::Result<()> {
        let Some(node) = tree.node(id).filter(|node| node.kind == Kind::File) else {
            return Ok(());
        };
        if self.disk.length(Content::Data(id).of(self.generation))? < Some(node.length) {
            return Err(invalid("a file of the copy is missing or too short"));
        }
        Ok(())
    }

    /// Counts the bytes of a write, and syncs if there are too many.
    pub(crate) fn count(&mut self, bytes: u64, tree: &Tree) -> io::Result<()> {
        self.unsynced_bytes += bytes;
        if self.unsynced_bytes > UNSYNCED_BYTES_MAX {
            self.sync(tree)?;
        }
        Ok(())
    }

    /// Makes the changes to the files of the tree durable.
    pub(crate) fn sync(&mut self, tree: &Tree) -> io::Result<()> {
        self.unsynced_bytes = 0;
        let mut used = std::mem::take(&mut self.used);
        used.retain(|id| is_file(tree, *id));
        if used.len() > SYNCS_MAX {
            return self.disk.sync_all();
        }

        for id in used {
            let file = self.disk.open(Content::Data(id).of(self.generation))?;
            file.sync()?;
        }
        self.disk.sync_names()
    }

    /// Removes the data files that are not in the tree.
    pub(crate) fn remove_others(&mut self, tree: &Tree) -> io::Result<()> {
        self.open = None;
        for file in self.disk.list()? {
            if matches!(file.content, Content::Data(id) if !is_file(tree, id)) {
                self.disk.remove(file)?;
            }
        }
        Ok(())
    }
}

fn is_file(tree: &Tree, id: FileId) -> bool {
    tree.node(id).is_some_and(|node| node.kind == Kind::File)
}
