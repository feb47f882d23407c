//! Mounts volumes, and folders and single files of the host, into a task. A task cannot reach any
//! other file of the host.
//!
//! wasmtime-wasi resolves every path inside a folder, so neither `..` nor a symbolic link leads out
//! of it. It cannot mount single files: those are part of the task's tree of files (see `files`).
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::Arc;

use rustix::fs::{Mode, OFlags, open, openat};
use rustix::io::Errno;
use wasmtime_wasi::{FsPerms, WasiCtxBuilder};

use super::files::{HostFile, path_segments};
use crate::error::EngineError;
use crate::spec::{GuestFile, HostMount, RunSpec};

/// The mounts of a task, separated into folders and single files.
pub(crate) struct Mounts {
    pub folders: Vec<HostMount>,
    /// The open files, with their paths in the task.
    pub files: Vec<(String, Arc<HostFile>)>,
}

impl Mounts {
    /// Opens the single files. It is an error if one of them would hide another mount, or a secret
    /// or config of the task.
    pub(crate) fn new(
        mounts: &[HostMount],
        guest_files: &[GuestFile],
    ) -> Result<Mounts, EngineError> {
        let mut folders = Vec::new();
        let mut files = Vec::new();
        for mount in mounts {
            if !is_file(mount) {
                folders.push(mount.clone());
                continue;
            }

            check_hides_nothing(mount, mounts, guest_files)?;
            let file = HostFile::open(&mount.host, mount.read_only)
                .map_err(|error| mount_error(mount, error.to_string()))?;
            let path = format!("/{}", path_segments(&mount.guest).join("/"));
            files.push((path, Arc::new(file)));
        }
        Ok(Mounts { folders, files })
    }

    /// Reports whether a volume, a folder of the host or a `tmpfs` is mounted at a path.
    pub(crate) fn hide(&self, path: &str, spec: &RunSpec) -> bool {
        let mounted = self.folders.iter().map(|mount| &mount.guest);
        let temporary = spec.settings.tmpfs.keys();
        mounted
            .chain(temporary)
            .any(|target| path_segments(target) == path_segments(path))
    }
}

/// Gives the task access to its folders.
pub(crate) fn mount(
    builder: &mut WasiCtxBuilder,
    folders: &[HostMount],
    spec: &RunSpec,
) -> Result<(), EngineError> {
    // `files/wasi.rs` says why.
    builder.allow_blocking_current_thread(true);

    for mount in folders {
        let permissions = if mount.read_only {
            FsPerms::ReadOnly
        } else {
            FsPerms::ReadWrite
        };

        // The library takes only a path. That of a descriptor cannot lead elsewhere in the meantime.
        let subpath = spec.settings.subpaths.get(&mount.guest);
        let inner = subpath.map(|path| open_subpath(mount, path)).transpose()?;
        let path = match &inner {
            Some(folder) => format!("/proc/self/fd/{}", folder.as_raw_fd()).into(),
            None => mount.host.clone(),
        };
        builder
            .preopened_dir(path, &mount.guest, permissions)
            .map_err(|error| mount_error(mount, format!("{error:#}")))?;
    }
    Ok(())
}

/// Follows no link, because another task can put one into the volume.
fn open_subpath(mount: &HostMount, subpath: &str) -> Result<OwnedFd, EngineError> {
    let failed = |error: Errno| {
        let reason = format!(
            "cannot open its subpath '{subpath}': {error}; create this folder in the volume"
        );
        mount_error(mount, reason)
    };
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;

    let mut folder = open(&mount.host, flags, Mode::empty()).map_err(failed)?;
    for name in path_segments(subpath) {
        folder = openat(&folder, name, flags | OFlags::NOFOLLOW, Mode::empty()).map_err(failed)?;
    }
    Ok(folder)
}

/// A missing path counts as a folder. Mounting it then fails.
fn is_file(mount: &HostMount) -> bool {
    std::fs::metadata(&mount.host).is_ok_and(|found| !found.is_dir())
}

/// Checks that a single file does not hide anything else in the task.
///
/// A file hides everything at or below its own path. It also hides a volume that is mounted at its
/// parent folder, because the tree of files preopens this folder and takes precedence.
fn check_hides_nothing(
    file: &HostMount,
    mounts: &[HostMount],
    guest_files: &[GuestFile],
) -> Result<(), EngineError> {
    let path = path_segments(&file.guest);
    let Some((_, parent)) = path.split_last() else {
        let reason = "a file cannot replace the root folder: use a target such as /etc/app.conf";
        return Err(mount_error(file, reason.to_owned()));
    };

    let check_path = |other: &str| {
        if path_segments(other).starts_with(&path) {
            let reason = format!("the file would hide {other}: change the target of one of them");
            return Err(mount_error(file, reason));
        }
        Ok(())
    };

    for other in mounts.iter().filter(|mount| *mount != file) {
        check_path(&other.guest)?;
        if path_segments(&other.guest) == parent && !is_file(other) {
            let reason = format!(
                "the file would hide the volume or folder {}: use a target in another folder",
                other.guest
            );
            return Err(mount_error(file, reason));
        }
    }
    for other in guest_files {
        check_path(&other.path)?;
    }
    Ok(())
}

fn mount_error(mount: &HostMount, reason: String) -> EngineError {
    EngineError::Volume {
        guest: mount.guest.clone(),
        host: mount.host.clone(),
        reason,
    }
}
