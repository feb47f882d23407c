//! Remembers the mount of each descriptor that wasmtime-wasi serves, so that a write counts against the
//! right volume.
use std::collections::HashMap;
use std::sync::Arc;

use minicloud_core::copies::Recorder;

use super::Fd;
use super::quota::Quota;
use super::tree::FileError;
use crate::spec::{HostMount, RunSpec};

/// A mounted folder of a task.
pub struct MountedFolder {
    mount: HostMount,
    quota: Option<Arc<Quota>>,
    recorder: Option<Arc<dyn Recorder>>,
}

/// The descriptors of one instance.
pub struct MountTags {
    folders: Arc<[MountedFolder]>,
    /// The index of the folder, by the index of the descriptor in the resource table.
    by_descriptor: HashMap<u32, usize>,
}

impl MountedFolder {
    /// A volume that is mounted several times has one quota.
    pub fn all(mounts: &[HostMount], spec: &RunSpec) -> Arc<[MountedFolder]> {
        let mut folders: Vec<MountedFolder> = Vec::new();
        for mount in mounts {
            let quota = match folders.iter().find(|other| other.mount.host == mount.host) {
                Some(same) => same.quota.clone(),
                None => Quota::of(mount, &spec.log),
            };
            folders.push(MountedFolder {
                mount: mount.clone(),
                quota,
                recorder: spec.recorders.get(&mount.host).cloned(),
            });
        }
        folders.into()
    }
}

impl MountTags {
    pub fn new(folders: Arc<[MountedFolder]>) -> MountTags {
        MountTags {
            folders,
            by_descriptor: HashMap::new(),
        }
    }

    /// Tags the descriptor of the folder that is mounted at `target`.
    pub fn tag_mount(&mut self, fd: &Fd, target: &str) {
        let mut folders = self.folders.iter();
        self.set(fd, folders.position(|folder| folder.mount.guest == target));
    }

    pub fn get(&self, fd: &Fd) -> Option<usize> {
        self.by_descriptor.get(&fd.rep()).copied()
    }

    pub fn set(&mut self, fd: &Fd, tag: Option<usize>) {
        match tag {
            Some(tag) => self.by_descriptor.insert(fd.rep(), tag),
            None => self.by_descriptor.remove(&fd.rep()),
        };
    }

    pub fn quota(&self, fd: &Fd) -> Option<Arc<Quota>> {
        self.folders[self.get(fd)?].quota.clone()
    }

    pub fn recorder(&self, fd: &Fd) -> Option<Arc<dyn Recorder>> {
        self.folders[self.get(fd)?].recorder.clone()
    }

    /// Checks the folders of a link or a rename. Data cannot enter or leave a volume in this way, as
    /// in Docker, because it would be neither counted nor copied.
    pub fn check_same_volume(&self, from: &Fd, to: &Fd) -> Result<(), FileError> {
        let volume = |fd| {
            let folder = &self.folders[self.get(fd)?];
            (folder.quota.is_some() || folder.recorder.is_some()).then_some(&folder.mount.host)
        };
        if volume(from) != volume(to) {
            return Err(FileError::CrossDevice);
        }
        Ok(())
    }
}
