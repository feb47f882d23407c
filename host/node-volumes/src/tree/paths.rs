//! Finds and lists the entries of a tree. Nothing here recurses, because folders can be nested deeply.
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::{Node, Tree};
use crate::blob::Blob;
use crate::record::{FileId, Kind, Place, ROOT};

/// More symbolic links than any system follows in one path.
const LINKS_MAX: usize = 256;

/// What a path means if its last part is a symbolic link.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastLink {
    Follow,
    Keep,
}

/// A step of a walk. After the entry of a folder come its entries, and then `Leave`.
pub(crate) enum Step<'a> {
    Entry {
        at: &'a Place,
        id: FileId,
        node: &'a Node,
    },
    Leave(&'a Node),
}

impl Tree {
    /// Returns the place that a path of a guest names. It need not exist. Returns `None` if a folder on
    /// the way is missing, or if the path leaves the volume or ends at its top.
    pub(crate) fn resolve(&self, start: FileId, path: &[u8], last: LastLink) -> Option<Place> {
        let mut remaining = parts(path)?;
        let (mut folder, mut links) = (start, 0);

        while let Some(name) = remaining.pop() {
            if name == b".." {
                folder = self.parent(folder)?;
                continue;
            }

            let name = name.into();
            let place = Place { folder, name };
            let is_last = remaining.is_empty();
            let found = self.at(&place).and_then(|id| Some((id, self.node(id)?)));
            match found.map(|(id, node)| (id, &node.kind)) {
                Some((_, Kind::Link(target))) if !is_last || last == LastLink::Follow => {
                    links += 1;
                    remaining.extend(parts(target).filter(|_| links <= LINKS_MAX)?);
                }
                _ if is_last => return Some(place),
                Some((id, Kind::Folder)) => folder = id,
                _ => return None,
            }
        }
        self.place_of(folder).cloned()
    }

    /// The names that lead from the top to a file.
    pub(crate) fn path(&self, mut id: FileId) -> Option<Vec<Blob>> {
        let mut names = Vec::new();
        while id != ROOT {
            let place = self.place_of(id)?;
            names.push(place.name.clone());
            id = place.folder;
        }
        names.reverse();
        Some(names)
    }

    /// Lists all entries. The last step leaves the top folder.
    pub(crate) fn walk(&self) -> impl Iterator<Item = Step<'_>> {
        let mut open = vec![(ROOT, self.children(ROOT))];
        std::iter::from_fn(move || {
            let (folder, children) = open.last_mut()?;
            let Some((at, &id)) = children.next() else {
                let node = &self.nodes[folder];
                open.pop();
                return Some(Step::Leave(node));
            };

            if self.is_folder(id) {
                open.push((id, self.children(id)));
            }
            let node = &self.nodes[&id];
            Some(Step::Entry { at, id, node })
        })
    }

    /// Returns the tree without all that is neither below this path nor on the way to it.
    pub(crate) fn only(&self, path: &[Blob]) -> Cow<'_, Tree> {
        if path.is_empty() {
            return Cow::Borrowed(self);
        }

        // For each open folder, whether it stays. Folders are listed before their entries.
        let (mut open, mut others) = (vec![true], Vec::new());
        for step in self.walk() {
            let Step::Entry { at, node, .. } = step else {
                open.pop();
                continue;
            };
            let is_on_path = path.get(open.len() - 1).is_none_or(|name| *name == at.name);
            let stays = is_on_path && open.last() == Some(&true);
            others.extend((!stays).then_some(at));
            open.extend((node.kind == Kind::Folder).then_some(stays));
        }

        let mut tree = self.clone();
        for at in others.into_iter().rev() {
            tree.remove(at, self.entries[at]);
        }
        Cow::Owned(tree)
    }

    /// For each file, returns a file of `old` that has the same path. No file of `old` is used twice.
    pub(crate) fn match_files(&self, old: &Tree) -> BTreeMap<FileId, FileId> {
        let mut folders = BTreeMap::from([(ROOT, ROOT)]);
        let (mut files, mut used) = (BTreeMap::new(), BTreeSet::new());

        for step in self.walk() {
            if let Step::Entry { at, id, node } = step
                && let Some(&folder) = folders.get(&at.folder)
                && let name = at.name.clone()
                && let Some(other) = old.at(&Place { folder, name })
                && old.nodes[&other].kind == node.kind
            {
                if node.kind == Kind::Folder {
                    folders.insert(id, other);
                } else if node.kind == Kind::File && !files.contains_key(&id) && used.insert(other)
                {
                    files.insert(id, other);
                }
            }
        }
        files
    }
}

/// The parts of a relative path, the first one last.
fn parts(path: &[u8]) -> Option<Vec<&[u8]>> {
    if path.starts_with(b"/") {
        return None;
    }
    let parts = path.rsplit(|byte| *byte == b'/');
    Some(parts.filter(|part| !matches!(*part, b"" | b".")).collect())
}
