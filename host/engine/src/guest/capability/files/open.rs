//! Opens a file or folder. This takes two steps, because the store is not at hand while a call runs.
use futures::FutureExt;
use minicloud_mount::Effect;
use wasmtime_wasi::filesystem::Descriptor;
use wasmtime_wasi::p2::FsResult;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    DescriptorFlags, HostDescriptor, OpenFlags, PathFlags,
};

use super::descriptors::Permit;
use super::space::Growth;
use super::tree::{Entry, FileError, OpenRequest};
use super::wasi::{Started, known, start};
use super::{Fd, FilesView, file_of, modes};

/// A file or folder that is open, but for which the guest has no handle yet.
pub(super) enum Opened {
    Tree(Entry, OpenRequest),
    Volume {
        descriptor: Descriptor,
        permit: Permit,
        mount_tag: Option<usize>,
    },
}

pub(super) fn begin(
    files: &mut FilesView<'_>,
    fd: &Fd,
    flags: PathFlags,
    path: String,
    mut open: OpenFlags,
    mode: DescriptorFlags,
) -> Started<Opened> {
    let request = open_request(open, mode);
    let permissions = request
        .create
        .then(|| files.modes.take_next(modes::NEW_FILE));
    let in_tree = files
        .node(fd)
        .map(|folder| folder.open(&path, request))
        .transpose();
    if request.create || request.changes_file() {
        files.count_if_read_only(fd, &path, &in_tree);
    }
    if let Some(entry) = in_tree? {
        return begin_in_tree(files, entry, request);
    }

    let permit = files.open_files.reserve()?;
    let mount_tag = files.mount_tags.get(fd);
    let space = files.space(fd)?;

    start(files, fd, async move |wasi, fd| {
        let growth = if request.create {
            Growth::Entry
        } else {
            Growth::Nothing
        };
        let mut change = (request.create || request.truncate).then(|| space.take(growth));

        // A file that exists is still opened, so that a program can start and clean up.
        let is_full = matches!(change, Some(Err(_)));
        if is_full && request.exclusive {
            return Err(FileError::NoSpace.into());
        } else if is_full {
            open &= !OpenFlags::CREATE;
            change = Some(space.take(Growth::Nothing));
        }
        let mut change = change.transpose()?;
        if let Some(change) = &mut change {
            change.inspect_entry((&space.file, &path));
        }

        let mut permissions = permissions.flatten();
        if permissions.is_some() && !request.exclusive {
            let found = wasi.stat_at(Fd::new_borrow(fd.rep()), flags, path.clone());
            let is_new = found.await.is_err();
            permissions = permissions.filter(|_| is_new);
        }

        let descriptor = match wasi.open_at(fd, flags, path.clone(), open, mode).await {
            Ok(opened) => wasi.table.delete(opened)?,
            Err(_) if is_full => return Err(FileError::NoSpace.into()),
            Err(error) => return Err(error),
        };

        // A file system without modes refuses this, and Linux creates the file there too.
        if let Some(permissions) = permissions {
            modes::set(file_of(&descriptor), permissions).ok();
        }
        if let Some(quota) = &space.quota {
            quota.watch(file_of(&descriptor));
            if request.write {
                quota.warn_of_data(&path, file_of(&descriptor));
            }
        }
        if let Some(change) = change {
            let (at, file) = ((&*space.file, &*path), &**file_of(&descriptor));
            change.done(Effect::Opened { at, file });
        }

        Ok(Opened::Volume {
            descriptor,
            permit,
            mount_tag,
        })
    })
}

/// Gives the guest its handle.
pub(super) fn finish(files: &mut FilesView<'_>, opened: Opened) -> FsResult<Fd> {
    match opened {
        Opened::Tree(entry, request) => Ok(files.push(entry, request)?),
        Opened::Volume {
            descriptor,
            permit,
            mount_tag,
        } => {
            files.open_files.keep(file_of(&descriptor), permit);
            let fd = files.volumes.table.push(descriptor)?;
            files.mount_tags.set(&fd, mount_tag);
            Ok(fd)
        }
    }
}

fn begin_in_tree(files: &FilesView<'_>, entry: Entry, request: OpenRequest) -> Started<Opened> {
    let file = match &entry {
        Entry::HostFile { file, .. } if request.truncate => file.clone(),
        _ => return known(Opened::Tree(entry, request)),
    };

    let call = files.threads.run(move || {
        file.truncate()?;
        Ok(Opened::Tree(entry, request))
    });
    Ok(call.boxed())
}

fn open_request(open: OpenFlags, flags: DescriptorFlags) -> OpenRequest {
    OpenRequest {
        create: open.contains(OpenFlags::CREATE),
        exclusive: open.contains(OpenFlags::EXCLUSIVE),
        directory: open.contains(OpenFlags::DIRECTORY),
        truncate: open.contains(OpenFlags::TRUNCATE),
        read: flags.contains(DescriptorFlags::READ),
        write: flags.contains(DescriptorFlags::WRITE),
    }
}
