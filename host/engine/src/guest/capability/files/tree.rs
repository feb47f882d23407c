//! The tree of files itself, independent of the version of WASI through which a guest sees it.
mod builder;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::device::Device;
use super::host::HostFile;

/// Upper half of the metadata hash of every node, whose lower half is the node's number.
pub(super) const METADATA_HASH_UPPER: u64 = u32::from_be_bytes(*b"file") as u64;

/// All files of a task, except those in its volumes. Cheap to clone.
#[derive(Clone, Default)]
pub struct Tree {
    /// Folders that directly contain a file, with their paths.
    folders: Arc<Vec<(Node, String)>>,
    /// For a task with programs, the root of its secrets, configs, devices and host files. See `locate`.
    single_files: Option<Node>,
}

/// An entry of a folder in the tree. Cheap to clone.
#[derive(Clone)]
pub enum Entry {
    Memory(Node),
    /// A file of the host. `number` is unique in the tree.
    HostFile {
        number: u64,
        file: Arc<HostFile>,
    },
}

/// A file or folder that exists only in memory. Cheap to clone.
#[derive(Clone)]
pub enum Node {
    File(Arc<File>),
    Folder(Arc<Folder>),
}

pub struct File {
    number: u64,
    content: Bytes,
    /// The time since the Unix epoch.
    modified: Option<Duration>,
    device: Option<Device>,
}

pub struct Folder {
    number: u64,
    entries: BTreeMap<String, Entry>,
}

/// Why a call fails, in the terms of POSIX.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileError {
    NoEntry,
    NotDirectory,
    IsDirectory,
    Exist,
    /// The call would change the tree or a read-only host file.
    ReadOnly,
    /// The path leads out of the folder.
    NotPermitted,
    /// The call reads a symbolic link, and the tree has none.
    Invalid,
    /// The call links or moves a file between a volume and the tree.
    CrossDevice,
    /// The user that runs the node may not write to the host file.
    Access,
    /// The rest of the disk is reserved for the node.
    NoSpace,
    /// The task has too many open files.
    TooManyOpen,
}

/// How a guest wants to open a file or folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OpenRequest {
    pub create: bool,
    pub exclusive: bool,
    pub directory: bool,
    pub truncate: bool,
    pub read: bool,
    pub write: bool,
}

impl OpenRequest {
    /// Reports whether the guest can change the file when it is opened like this.
    pub fn changes_file(self) -> bool {
        self.write || self.truncate
    }
}

impl Tree {
    /// Returns the folders that directly contain a file, and that of the image, with their paths.
    pub fn folders(&self) -> Vec<(Node, String)> {
        self.folders.to_vec()
    }

    pub fn single_files(&self) -> Option<&Node> {
        self.single_files.as_ref()
    }
}

/// Splits a path into its names, outermost first. Empty names and `.` are left out.
pub(crate) fn path_segments(path: &str) -> Vec<&str> {
    path.split('/')
        .filter(|segment| !matches!(*segment, "" | "."))
        .collect()
}

impl Entry {
    pub fn is_folder(&self) -> bool {
        matches!(self, Entry::Memory(node) if node.is_folder())
    }
}

impl Node {
    pub fn is_folder(&self) -> bool {
        matches!(self, Node::Folder(_))
    }

    pub fn device(&self) -> Option<Device> {
        match self {
            Node::File(file) => file.device,
            Node::Folder(_) => None,
        }
    }

    /// About the space that a copy needs on a disk.
    pub fn total_bytes(&self) -> u64 {
        let inner = |entry: &Entry| match entry {
            Entry::Memory(node) => node.total_bytes(),
            Entry::HostFile { .. } => 0,
        };
        minicloud_mount::ENTRY_BYTES
            + match self {
                Node::File(_) => self.size(),
                Node::Folder(folder) => folder.entries.values().map(inner).sum(),
            }
    }

    /// The inode number, unique in the tree.
    pub fn number(&self) -> u64 {
        match self {
            Node::File(file) => file.number,
            Node::Folder(folder) => folder.number,
        }
    }

    /// The size in bytes, 0 for a folder.
    pub fn size(&self) -> u64 {
        match self {
            Node::File(file) => file.content.len() as u64,
            Node::Folder(_) => 0,
        }
    }

    /// The time of the last change since the Unix epoch. Only the files of an image have one.
    pub fn modified(&self) -> Option<Duration> {
        match self {
            Node::File(file) => file.modified,
            Node::Folder(_) => None,
        }
    }

    pub fn link_count(&self) -> u64 {
        if self.is_folder() { 2 } else { 1 }
    }

    pub fn is_same(&self, other: &Node) -> bool {
        match (self, other) {
            (Node::File(one), Node::File(other)) => Arc::ptr_eq(one, other),
            (Node::Folder(one), Node::Folder(other)) => Arc::ptr_eq(one, other),
            _ => false,
        }
    }

    /// Returns the content of a file from `offset` to its end, empty if `offset` is beyond the end.
    pub fn content_from(&self, offset: u64) -> Result<Bytes, FileError> {
        let Node::File(file) = self else {
            return Err(FileError::IsDirectory);
        };
        let offset = usize::try_from(offset).unwrap_or(usize::MAX);
        Ok(file.content.slice(offset.min(file.content.len())..))
    }

    /// Lists the entries of a folder: the name of each, and whether it is a folder itself.
    pub fn entries(&self) -> Result<Vec<(String, bool)>, FileError> {
        let Node::Folder(folder) = self else {
            return Err(FileError::NotDirectory);
        };
        let entries = folder.entries.iter();
        Ok(entries
            .map(|(name, entry)| (name.clone(), entry.is_folder()))
            .collect())
    }

    /// Finds the entry at a path below this folder.
    ///
    /// The tree has no symbolic links, so `..` always means the previous folder of the path. A path
    /// that leads out of this folder is an error.
    pub fn find(&self, path: &str) -> Result<Entry, FileError> {
        if path.starts_with('/') {
            return Err(FileError::NotPermitted);
        }

        // From this folder down to the current entry.
        let mut entries = vec![Entry::Memory(self.clone())];
        for segment in path.split('/') {
            let Some(Entry::Memory(Node::Folder(folder))) = entries.last().cloned() else {
                return Err(FileError::NotDirectory);
            };
            match segment {
                "" | "." => {}
                ".." if entries.len() == 1 => return Err(FileError::NotPermitted),
                ".." => {
                    entries.pop();
                }
                name => {
                    let entry = folder.entries.get(name).ok_or(FileError::NoEntry)?;
                    entries.push(entry.clone());
                }
            }
        }
        entries.pop().ok_or(FileError::NoEntry)
    }

    /// Finds the entry at a path below this folder, and checks that it can be opened as requested.
    pub fn open(&self, path: &str, request: OpenRequest) -> Result<Entry, FileError> {
        let entry = match self.find(path) {
            Err(FileError::NoEntry) if request.create => return Err(FileError::ReadOnly),
            found => found?,
        };

        if request.create && request.exclusive {
            return Err(FileError::Exist);
        }
        if request.directory && !entry.is_folder() {
            return Err(FileError::NotDirectory);
        }
        if request.write && entry.is_folder() {
            return Err(FileError::IsDirectory);
        }

        match &entry {
            Entry::HostFile { file, .. } => file.check_open(request)?,
            Entry::Memory(node) if node.device().is_some() => {}
            Entry::Memory(_) if request.changes_file() => return Err(FileError::ReadOnly),
            Entry::Memory(_) => {}
        }
        Ok(entry)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::spec::{GuestFile, GuestFileKind};

    /// A tree of configs whose content is their own path.
    fn tree(paths: &[&str]) -> Tree {
        let file = |path: &&str| GuestFile {
            kind: GuestFileKind::Config,
            path: (*path).to_owned(),
            content: Bytes::from(path.to_string()),
        };
        Tree::new(
            &paths.iter().map(file).collect::<Vec<_>>(),
            Vec::new(),
            None,
        )
    }

    fn node(found: Result<Entry, FileError>) -> Node {
        match found {
            Ok(Entry::Memory(node)) => node,
            Ok(Entry::HostFile { .. }) => panic!("found a host file"),
            Err(error) => panic!("{error:?}"),
        }
    }

    #[test]
    fn each_folder_that_holds_a_file_is_listed_with_its_path() {
        let tree = tree(&[
            "/settings",
            "/run/secrets/password",
            "/run/secrets/key",
            "/etc/app/deep/x",
        ]);
        let folders = tree.folders();
        let paths: Vec<&str> = folders.iter().map(|(_, path)| path.as_str()).collect();
        assert_eq!(paths, ["/", "/etc/app/deep", "/run/secrets"]);

        let (root, _) = &folders[0];
        assert_eq!(
            root.entries().unwrap(),
            [
                ("etc".to_owned(), true),
                ("run".to_owned(), true),
                ("settings".to_owned(), false)
            ]
        );
        let key = node(root.find("run/secrets/key"));
        assert_eq!(key.content_from(5).unwrap(), "secrets/key".as_bytes());

        let mut numbers = BTreeSet::new();
        for path in ["settings", "run", "run/secrets", "run/secrets/key", "etc"] {
            numbers.insert(node(root.find(path)).number());
        }
        assert_eq!(numbers.len(), 5, "each entry has its own number");
    }

    #[test]
    fn paths_stay_in_their_folder() {
        let tree = tree(&["/run/secrets/password", "/other"]);
        let (secrets, _) = tree.folders().pop().unwrap();
        assert!(secrets.find("password").is_ok());
        assert!(secrets.find("./password").is_ok());

        for (path, error) in [
            ("/run/secrets/password", FileError::NotPermitted),
            ("..", FileError::NotPermitted),
            ("../../other", FileError::NotPermitted),
            ("password/x", FileError::NotDirectory),
            ("password/", FileError::NotDirectory),
            ("password/..", FileError::NotDirectory),
            ("nothing", FileError::NoEntry),
        ] {
            assert_eq!(secrets.find(path).err(), Some(error), "{path}");
        }

        let (root, _) = tree.folders().remove(0);
        assert!(root.find("run/../run/secrets/./password").is_ok());
    }

    #[test]
    fn entries_can_be_opened_only_for_reading() {
        let tree = tree(&["/run/secrets/password"]);
        let (secrets, _) = tree.folders().pop().unwrap();

        let read = OpenRequest::default();
        let write = OpenRequest {
            write: true,
            ..read
        };
        let truncate = OpenRequest {
            truncate: true,
            ..read
        };
        let create = OpenRequest {
            create: true,
            ..read
        };
        let create_exclusively = OpenRequest {
            exclusive: true,
            ..create
        };
        let folder = OpenRequest {
            directory: true,
            ..read
        };

        for (path, request, error) in [
            ("password", read, None),
            ("password", write, Some(FileError::ReadOnly)),
            ("password", truncate, Some(FileError::ReadOnly)),
            ("password", create, None),
            ("password", create_exclusively, Some(FileError::Exist)),
            ("new", create, Some(FileError::ReadOnly)),
            ("password", folder, Some(FileError::NotDirectory)),
            (".", write, Some(FileError::IsDirectory)),
            (".", folder, None),
        ] {
            let opened = secrets.open(path, request);
            assert_eq!(opened.err(), error, "{path}: {request:?}");
        }
    }
}
