//! The names, lengths and times of everything in a volume, without the content of its files.
//!
//! Leaders and followers apply the same records to a tree in memory. A follower uses no name of a record
//! for its own files, and the tree refuses every name that could lead out of a folder.
mod paths;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeBounds;

use minicloud_mount::ENTRY_BYTES;
use serde::{Deserialize, Serialize};

use crate::limits::COPIED_ENTRIES_MAX;
use crate::record::{FileId, Kind, Place, ROOT, Record, Times, invalid};
pub(crate) use paths::{LastLink, Step};

const NAME_BYTES_MAX: usize = 255;
const TARGET_BYTES_MAX: usize = 4_095;
const NANOS_PER_SECOND: u32 = 1_000_000_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Tree {
    nodes: BTreeMap<FileId, Node>,
    entries: BTreeMap<Place, FileId>,
    /// The same as `entries`, by id.
    places: BTreeSet<(FileId, Place)>,
    /// The sum of what files need beyond [`ENTRY_BYTES`].
    extra_bytes: u128,
    /// The sum of the lengths of the files.
    content_bytes: u128,
}

/// How much a volume contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Size {
    entries: u64,
    bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub kind: Kind,
    pub mode: u32,
    pub length: u64,
    pub times: Times,
}

impl Default for Tree {
    fn default() -> Tree {
        Tree {
            nodes: [(ROOT, Node::new(Kind::Folder, 0o755))].into(),
            entries: BTreeMap::new(),
            places: BTreeSet::new(),
            extra_bytes: 0,
            content_bytes: 0,
        }
    }
}

impl Tree {
    pub(crate) fn node(&self, id: FileId) -> Option<&Node> {
        self.nodes.get(&id)
    }

    pub(crate) fn at(&self, place: &Place) -> Option<FileId> {
        self.entries.get(place).copied()
    }

    /// The regular files with their lengths.
    pub(crate) fn files(&self) -> impl Iterator<Item = (FileId, u64)> {
        self.files_in(..)
    }

    pub(crate) fn files_in(
        &self,
        ids: impl RangeBounds<FileId>,
    ) -> impl Iterator<Item = (FileId, u64)> {
        let nodes = self.nodes.range(ids);
        let files = nodes.filter(|(_, node)| node.kind == Kind::File);
        files.map(|(id, node)| (*id, node.length))
    }

    pub(crate) fn size(&self) -> Size {
        Size {
            entries: self.entries.len() as u64,
            bytes: u64::try_from(self.content_bytes).unwrap_or(u64::MAX),
        }
    }

    pub(crate) fn entry_count(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.entries.len() >= COPIED_ENTRIES_MAX
    }

    /// At most what the engine counts against the size limit.
    pub(crate) fn used_bytes(&self) -> u64 {
        let names = self.entries.len() as u128 * u128::from(ENTRY_BYTES);
        u64::try_from(names + self.extra_bytes).unwrap_or(u64::MAX)
    }

    pub(crate) fn last_id(&self) -> FileId {
        self.nodes.keys().next_back().copied().unwrap_or(ROOT)
    }

    /// Applies a record. If it does not fit, the tree is unchanged.
    pub(crate) fn apply(&mut self, record: &Record) -> io::Result<()> {
        match record {
            Record::Create { at, id, kind, mode } => self.create(at, *id, kind, *mode),
            Record::Link { at, id } => {
                self.check_free(at)?;
                let is_linkable = self.node(*id).is_some_and(|node| node.kind != Kind::Folder);
                ensure(is_linkable, "a link has no file")?;
                self.insert(at, *id);
                Ok(())
            }
            Record::Rename { from, to } => self.rename(from, to),
            Record::Remove { at } => {
                let id = self.at(at).ok_or_else(|| invalid("a name is missing"))?;
                ensure(self.is_empty(id), "a removed folder is not empty")?;
                self.remove(at, id);
                Ok(())
            }
            Record::Write { id, offset, bytes } => {
                let end = offset.saturating_add(bytes.len() as u64);
                self.resize(*id, |length| length.max(end))
            }
            Record::SetLength { id, length } => self.resize(*id, |_| *length),
            Record::SetTimes { id, times } => {
                let nanos = times.accessed.1.max(times.modified.1);
                let node = self.nodes.get_mut(id).filter(|_| nanos < NANOS_PER_SECOND);
                node.ok_or_else(|| invalid("times are invalid"))?.times = *times;
                Ok(())
            }
            Record::SetMode { id, mode } => {
                let node = self.nodes.get_mut(id);
                node.ok_or_else(|| invalid("a file is missing"))?.mode = mode & 0o777;
                Ok(())
            }
        }
    }

    /// The records that turn an empty tree into this one.
    pub(crate) fn records(&self) -> Vec<Record> {
        let mut records = vec![Record::SetTimes {
            id: ROOT,
            times: self.nodes[&ROOT].times,
        }];

        let mut seen = BTreeSet::new();
        for step in self.walk() {
            let Step::Entry { at, id, node } = step else {
                continue;
            };
            let at = at.clone();
            if !seen.insert(id) {
                records.push(Record::Link { at, id });
                continue;
            }

            let (kind, mode, times) = (node.kind.clone(), node.mode, node.times);
            records.push(Record::Create { at, id, kind, mode });
            records.push(Record::SetTimes { id, times });
            if node.length > 0 {
                let length = node.length;
                records.push(Record::SetLength { id, length });
            }
        }
        records
    }

    fn create(&mut self, at: &Place, id: FileId, kind: &Kind, mode: u32) -> io::Result<()> {
        self.check_free(at)?;
        // The next leader continues with higher ids.
        let is_free = !self.nodes.contains_key(&id) && id.0 < u64::MAX / 2;
        ensure(is_free, "the id of a new file is invalid")?;
        if let Kind::Link(target) = kind {
            let is_valid = (1..=TARGET_BYTES_MAX).contains(&target.len()) && !target.contains(&0);
            ensure(is_valid, "the target of a link is invalid")?;
        }

        self.nodes.insert(id, Node::new(kind.clone(), mode & 0o777));
        self.insert(at, id);
        Ok(())
    }

    fn rename(&mut self, from: &Place, to: &Place) -> io::Result<()> {
        self.check_place(to)?;
        let id = self.at(from).ok_or_else(|| invalid("a name is missing"))?;
        let replaced = self.at(to);
        if replaced == Some(id) {
            return Ok(());
        }

        let mut above = std::iter::successors(Some(to.folder), |folder| self.parent(*folder));
        let is_inside = self.is_folder(id) && above.any(|folder| folder == id);
        ensure(!is_inside, "a folder would be inside itself")?;
        if let Some(old) = replaced {
            ensure(self.is_empty(old), "a replaced folder is not empty")?;
            self.remove(to, old);
        }

        self.insert(to, id);
        self.remove(from, id);
        Ok(())
    }

    fn resize(&mut self, id: FileId, new: impl FnOnce(u64) -> u64) -> io::Result<()> {
        let file = self
            .nodes
            .get_mut(&id)
            .filter(|node| node.kind == Kind::File);
        let file = file.ok_or_else(|| invalid("a file is missing"))?;

        self.extra_bytes -= file.extra_bytes();
        self.content_bytes -= u128::from(file.length);
        file.length = new(file.length);
        self.content_bytes += u128::from(file.length);
        self.extra_bytes += file.extra_bytes();
        Ok(())
    }

    fn insert(&mut self, at: &Place, id: FileId) {
        self.entries.insert(at.clone(), id);
        self.places.insert((id, at.clone()));
    }

    /// Removes a name, and the file if that was its last one.
    fn remove(&mut self, at: &Place, id: FileId) {
        self.entries.remove(at);
        self.places.remove(&(id, at.clone()));
        if self.place_of(id).is_none()
            && let Some(node) = self.nodes.remove(&id)
        {
            self.extra_bytes -= node.extra_bytes();
            self.content_bytes -= u128::from(node.length);
        }
    }

    fn check_free(&self, at: &Place) -> io::Result<()> {
        self.check_place(at)?;
        ensure(self.at(at).is_none(), "a new name exists")?;
        if self.is_full() {
            return Err(io::Error::new(
                io::ErrorKind::QuotaExceeded,
                format!("the volume has more than {COPIED_ENTRIES_MAX} files and folders"),
            ));
        }
        Ok(())
    }

    fn check_place(&self, at: &Place) -> io::Result<()> {
        let is_special = matches!(&*at.name, b"" | b"." | b"..");
        let has_separator = at.name.contains(&b'/') || at.name.contains(&0);
        let is_valid = !is_special && !has_separator && at.name.len() <= NAME_BYTES_MAX;
        ensure(is_valid, "a name is invalid")?;
        ensure(self.is_folder(at.folder), "a folder is missing")
    }

    fn is_folder(&self, id: FileId) -> bool {
        self.node(id).is_some_and(|node| node.kind == Kind::Folder)
    }

    fn is_empty(&self, id: FileId) -> bool {
        self.children(id).next().is_none()
    }

    fn children(&self, folder: FileId) -> impl Iterator<Item = (&Place, &FileId)> {
        let first = Place {
            folder,
            ..Place::default()
        };
        let entries = self.entries.range(first..);
        entries.take_while(move |(place, _)| place.folder == folder)
    }

    /// One of the names of a file.
    fn place_of(&self, id: FileId) -> Option<&Place> {
        let (found, place) = self.places.range((id, Place::default())..).next()?;
        (*found == id).then_some(place)
    }

    fn parent(&self, id: FileId) -> Option<FileId> {
        Some(self.place_of(id)?.folder)
    }
}

impl Size {
    pub(crate) fn is_below(self, other: Size) -> bool {
        self.entries < other.entries || self.bytes < other.bytes
    }
}

impl Node {
    fn new(kind: Kind, mode: u32) -> Node {
        Node {
            kind,
            mode,
            length: 0,
            times: Times::default(),
        }
    }

    fn extra_bytes(&self) -> u128 {
        self.length.saturating_sub(ENTRY_BYTES).into()
    }
}

fn ensure(holds: bool, otherwise: &'static str) -> io::Result<()> {
    if holds {
        Ok(())
    } else {
        Err(invalid(otherwise))
    }
}
