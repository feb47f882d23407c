//! Remembers the mount of each descriptor that wasmtime-wasi serves, so that a write counts against the
//! right volume.
use std::collections::HashMap;
use std::fs::File;
use std::sync::{Arc, OnceLock};

use minicloud_mount::Recorder;
use minicloud_net::TaskNet;
use wasmtime_wasi::filesystem::Descriptor;

use super::descriptors::{DescriptorShare, Permit};
use super::locate::Preopens;
use super::quota::Quota;
use super::tree::FileError;
use super::{Fd, Root, TaskLocks, temporary};
use crate::spec::{HostMount, RunSpec};

/// A mounted folder of a task.
pub struct MountedFolder {
    mount: HostMount,
    quota: Option<Arc<Quota>>,
    recorder: Option<Arc<dyn Recorder>>,
    /// `Some` for a temporary folder. It is set when the folder exists.
    temporary: Option<OnceLock<(Descriptor, Permit)>>,
}

/// The descriptors of one instance.
pub struct MountTags {
    folders: Arc<[MountedFolder]>,
    /// The index of the folder, by the index of the descriptor in the resource table.
    by_descriptor: HashMap<u32, usize>,
    pub(super) preopens: Preopens,
}

impl MountedFolder {
    /// A volume that is mounted several times has one quota.
    pub fn all(
        mounts: &[HostMount],
        root: Option<&Root>,
        spec: &RunSpec,
        net: &TaskNet,
    ) -> Arc<[MountedFolder]> {
        let mut folders: Vec<MountedFolder> = Vec::new();
        for mount in mounts {
            let quota = match folders.iter().find(|other| other.mount.host == mount.host) {
                Some(same) => same.quota.clone(),
                None => Quota::of(mount, spec, net),
            };
            folders.push(MountedFolder {
                mount: mount.clone(),
                quota,
                recorder: spec.recorders.get(&mount.host).cloned(),
                temporary: None,
            });
        }

        for mount in temporary::mounts(spec, root) {
            folders.push(MountedFolder {
                quota: Quota::of(&mount, spec, net),
                mount,
                recorder: None,
                temporary: Some(OnceLock::new()),
            });
        }
        folders.into()
    }

    /// Creates a temporary folder, or removes old locks from a volume. Blocks. The error is a line for the
    /// log of the task.
    pub fn prepare(
        &self,
        descriptors: &Arc<DescriptorShare>,
        locks: &TaskLocks,
    ) -> Result<(), String> {
        let HostMount {
            host,
            guest,
            read_only,
            size_bytes,
        } = &self.mount;
        let Some(temporary) = &self.temporary else {
            let is_volume = self.recorder.is_some() || size_bytes.is_some();
            if is_volume
                && !read_only
                && let Ok(top) = File::open(host)
            {
                locks.remove_old(host, &top, self.recorder.as_deref());
            }
            return Ok(());
        };

        let failed = |reason: &dyn std::fmt::Display| {
            format!("minicloud: the task has no {guest}: {reason}")
        };
        let permit = descriptors
            .reserve()
            .ok_or_else(|| failed(&"too many files are open"))?;
        let descriptor = temporary::create(host).map_err(|error| failed(&error))?;
        temporary.get_or_init(|| (descriptor, permit));
        Ok(())
    }
}

impl MountTags {
    pub fn new(folders: Arc<[MountedFolder]>) -> MountTags {
        MountTags {
            folders,
            by_descriptor: HashMap::new(),
            preopens: Preopens::default(),
        }
    }

    /// The temporary folders with their paths in the task.
    pub fn temporary_folders(&self) -> Vec<(Descriptor, String)> {
        let open = |folder: &MountedFolder| {
            let (descriptor, _) = folder.temporary.as_ref()?.get()?;
            Some((descriptor.clone(), folder.mount.guest.clone()))
        };
        self.folders.iter().filter_map(open).collect()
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

    /// Returns the path of the mount if that is read-only.
    pub fn read_only_target(&self, fd: &Fd) -> Option<&str> {
        let mount = &self.folders[self.get(fd)?].mount;
        mount.read_only.then_some(mount.guest.as_str())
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
