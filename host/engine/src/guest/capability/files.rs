//! Secrets, configs and single files of the host, as a task sees them through `wasi:filesystem`.
//!
//! Secrets and configs exist only in memory, never on a disk. Together with the mounted host files
//! they form a small tree, which is served beside the volumes.
//!
//! wasmtime-wasi preopens only folders of the host, so its generated traits are implemented here on
//! `FilesView`. Calls on a descriptor of the tree are answered here; all other calls are passed on
//! to wasmtime-wasi, on the threads in `threads`. `calls` has a function for each call, which `p2` and
//! `p3` use for their version of WASI.
//!
//! Each folder that holds a file is preopened under its own path. A guest resolves a path in the
//! preopened folder that shares the longest prefix with it, so a volume at `/run` does not hide
//! `/run/secrets`.
//!
//! The tree itself is read-only. Once a host file is open, wasmtime-wasi serves it, and the guest
//! can write to it if its mount allows that.
mod calls;
mod changes;
mod descriptors;
mod device;
mod host;
mod listing;
mod locate;
mod locks;
mod modes;
mod mount_tags;
mod open;
mod p2;
mod p3;
mod quota;
mod reader;
mod requests;
mod root;
mod space;
mod temporary;
mod threads;
mod tree;
mod unsaved;
mod wasi;
mod writer;

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;

use minicloud_heap::Account;
use minicloud_net::monitor::{Cause, Refusals};
use wasmtime::component::{HasData, Linker, Resource, ResourceTableError};
use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemCtxView};
use wasmtime_wasi::p2::FsResult;

pub(crate) use descriptors::{DescriptorPool, DescriptorShare, OpenFiles};
pub(crate) use host::HostFile;
use listing::Listing;
pub(crate) use locks::{InstanceLocks, TaskLocks, VolumesInUse};
pub(crate) use modes::Modes;
pub(crate) use mount_tags::{MountTags, MountedFolder};
pub use root::ROOT_FOLDER;
pub(crate) use root::Root;
use space::Space;
pub use space::has_space;
pub(crate) use threads::FileThreads;
use tree::{Entry, FileError, OpenRequest};
pub(crate) use tree::{Node, Tree, path_segments};

use crate::guest::store::GuestState;

/// The files and volumes of a task, for the duration of one host call.
pub struct FilesView<'a> {
    /// The volumes, which wasmtime-wasi serves.
    pub volumes: WasiFilesystemCtxView<'a>,
    pub tree: &'a Tree,
    pub queried_files: &'a mut QueriedFiles,
    pub modes: &'a mut Modes,
    pub open_files: &'a mut OpenFiles,
    pub mount_tags: &'a mut MountTags,
    /// Counts the memory of the task.
    pub account: &'a Account,
    pub threads: &'a Arc<FileThreads>,
    pub locks: &'a Arc<InstanceLocks>,
    pub refusals: &'a Refusals,
    pub spares_disk: bool,
}

/// Handles of host files that the guest has queried by path, for example for their size, but not
/// opened.
///
/// The key is the file's number in the tree, the value its index in the resource table. The guest
/// never holds these handles itself.
#[derive(Default)]
pub struct QueriedFiles(BTreeMap<u64, u32>);

/// Marker for the linker: host functions that are linked with it receive a `FilesView`.
pub(crate) struct Files;

impl HasData for Files {
    type Data<'a> = FilesView<'a>;
}

pub(crate) fn add_p2_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    use wasmtime_wasi::p2::bindings::filesystem as p2;

    p2::preopens::add_to_linker::<_, Files>(linker, GuestState::files)?;
    p2::types::add_to_linker::<_, Files>(linker, GuestState::files)
}

pub(crate) fn add_p3_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    use wasmtime_wasi::p3::bindings::filesystem as p3;

    p3::preopens::add_to_linker::<_, Files>(linker, GuestState::files)?;
    p3::types::add_to_linker::<_, Files>(linker, GuestState::files)
}

type Fd = Resource<Descriptor>;

/// What both versions of WASI do with a descriptor.
///
/// The `check_` methods return an error if the tree forbids a call, and `Ok` if wasmtime-wasi must
/// handle it.
impl FilesView<'_> {
    /// Returns the node behind a descriptor of the tree, or `None` if the descriptor belongs to
    /// wasmtime-wasi.
    fn node(&self, fd: &Fd) -> Option<Node> {
        let handle = Resource::<Node>::new_borrow(fd.rep());
        self.volumes.table.get(&handle).ok().cloned()
    }

    /// Finds the entry at a path below a folder of the tree. Returns `None` if the folder belongs
    /// to wasmtime-wasi.
    fn find(&self, folder: &Fd, path: &str) -> Result<Option<Entry>, FileError> {
        match self.node(folder) {
            Some(node) => node.find(path).map(Some),
            None => Ok(None),
        }
    }

    fn device(&self, fd: &Fd) -> Option<device::Device> {
        self.node(fd)?.device()
    }

    /// For calls that change a file or folder.
    fn check_write(&self, fd: &Fd) -> Result<(), FileError> {
        match self.node(fd) {
            Some(_) => Err(FileError::ReadOnly),
            None => Ok(()),
        }
    }

    /// Returns a copy of a descriptor that wasmtime-wasi serves.
    fn descriptor(&self, fd: &Fd) -> Result<Descriptor, ResourceTableError> {
        self.volumes.table.get(fd).cloned()
    }

    /// Returns the space for changes of a file or folder. Fails if it belongs to the tree.
    fn space(&self, fd: &Fd) -> FsResult<Space> {
        self.check_write(fd)?;
        Ok(Space {
            file: file_of(self.volumes.table.get(fd)?).clone(),
            quota: self.mount_tags.quota(fd),
            recorder: self.mount_tags.recorder(fd),
            refusals: self.refusals.clone(),
            spares_disk: self.spares_disk,
            _locks: self.locks.clone(),
        })
    }

    /// Counts a change of `path` if `result` or the mount of the folder forbids it.
    fn count_if_read_only<T>(&self, folder: &Fd, path: &str, result: &Result<T, FileError>) {
        if let Some(target) = self.mount_tags.read_only_target(folder) {
            self.refusals
                .count(Cause::ReadOnly, &format!("'{path}' in {target}"));
        } else if matches!(result, Err(FileError::ReadOnly)) {
            self.refusals.count(Cause::ReadOnly, &format!("'{path}'"));
        }
    }

    fn check_create_directory(&self, parent: &Fd, path: &str) -> Result<(), FileError> {
        // Programs make sure in this way that a folder exists, so a read-only mount does not count.
        match self.find(parent, path) {
            Ok(Some(_)) => Err(FileError::Exist),
            Ok(None) => Ok(()),
            Err(_) => {
                let refused = Err(FileError::ReadOnly);
                self.count_if_read_only(parent, path, &refused);
                refused
            }
        }
    }

    /// For calls that remove a file or folder.
    fn check_remove(&self, parent: &Fd, path: &str) -> Result<(), FileError> {
        let result = match self.find(parent, path)? {
            Some(_) => Err(FileError::ReadOnly),
            None => Ok(()),
        };
        self.count_if_read_only(parent, path, &result);
        result
    }

    /// For reading a symbolic link, of which the tree has none.
    fn check_read_link(&self, parent: &Fd, path: &str) -> Result<(), FileError> {
        match self.find(parent, path)? {
            Some(_) => Err(FileError::Invalid),
            None => Ok(()),
        }
    }

    /// For links and renames from one folder to another.
    fn check_move(&self, from: &Fd, to: &Fd) -> Result<(), FileError> {
        match (self.node(from), self.node(to)) {
            (None, None) => self.mount_tags.check_same_volume(from, to),
            (Some(_), Some(_)) => Err(FileError::ReadOnly),
            _ => Err(FileError::CrossDevice),
        }
    }

    /// Reports whether two descriptors lead to the same file or folder. Returns `None` if both
    /// belong to wasmtime-wasi.
    fn compare(&self, one: &Fd, other: &Fd) -> Option<bool> {
        match (self.node(one), self.node(other)) {
            (None, None) => None,
            (Some(one), Some(other)) => Some(one.is_same(&other)),
            _ => Some(false),
        }
    }

    /// Gives the guest a descriptor of an entry that it has opened.
    fn push(&mut self, entry: Entry, request: OpenRequest) -> Result<Fd, ResourceTableError> {
        match entry {
            Entry::Memory(node) => Ok(Resource::new_own(self.volumes.table.push(node)?.rep())),
            Entry::HostFile { file, .. } => self.volumes.table.push(file.descriptor(request)),
        }
    }

    fn close(&mut self, fd: Fd) -> wasmtime::Result<()> {
        self.mount_tags.preopens.forget(&fd);
        if self.node(&fd).is_some() {
            self.volumes
                .table
                .delete::<Node>(Resource::new_own(fd.rep()))?;
        } else {
            self.mount_tags.set(&fd, None);
            self.volumes.table.delete(fd)?;
            self.open_files.release_closed();
        }
        Ok(())
    }

    fn list(&mut self, fd: &Fd) -> Result<Listing, FileError> {
        if let Some(node) = self.node(fd) {
            return Ok(Listing::of_names(node.entries()?));
        }

        let Ok(Descriptor::Dir(open)) = self.volumes.table.get(fd) else {
            return Err(FileError::NotDirectory);
        };
        let permit = self.open_files.reserve()?;
        Ok(Listing::of_folder(
            open.dir.clone(),
            permit,
            self.threads.clone(),
        ))
    }

    /// Returns a handle of a host file that the guest has not opened, for queries that
    /// wasmtime-wasi answers.
    fn host_file(&mut self, number: u64, file: &HostFile) -> Result<Fd, ResourceTableError> {
        if let Some(index) = self.queried_files.0.get(&number) {
            return Ok(Resource::new_borrow(*index));
        }

        let descriptor = file.descriptor(OpenRequest::default());
        let index = self.volumes.table.push(descriptor)?.rep();
        self.queried_files.0.insert(number, index);
        Ok(Resource::new_borrow(index))
    }

    /// Adds the temporary folders and those of the tree to the ones that wasmtime-wasi preopens.
    fn preopened(&mut self, mut folders: Vec<(Fd, String)>) -> wasmtime::Result<Vec<(Fd, String)>> {
        for (descriptor, path) in self.mount_tags.temporary_folders() {
            folders.push((self.volumes.table.push(descriptor)?, path));
        }
        for (fd, target) in &folders {
            self.mount_tags.tag_mount(fd, target);
        }
        for (node, path) in self.tree.folders() {
            let fd = self.push(Entry::Memory(node), OpenRequest::default())?;
            folders.push((fd, path));
        }
        self.remember_preopens(&folders)?;
        Ok(folders)
    }
}

fn file_of(descriptor: &Descriptor) -> &Arc<File> {
    match descriptor {
        Descriptor::File(open) => &open.file,
        Descriptor::Dir(open) => &open.dir,
    }
}
