//! The calls of `wasi:filesystem` that change or sync a file or folder. `calls` has the others.
//!
//! Each change takes its space first, and reports its effect for the other copies of the volume.
use std::fs::File;
use std::os::unix::fs::FileExt;

use futures::FutureExt;
use minicloud_core::copies::DiskFault;
use minicloud_mount::Effect;
use wasmtime_wasi::filesystem::WasiFilesystemCtxView;
use wasmtime_wasi::p2::FsResult;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    ErrorCode, HostDescriptor, NewTimestamp, PathFlags,
};

use super::locks::is_lock_name;
use super::locks::linux::Database;
use super::space::Growth;
use super::threads::wait_briefly;
use super::tree::{Entry, FileError};
use super::wasi::{Started, call, known, start};
use super::{Fd, FilesView, file_of, modes};
use crate::cpu::scheduler::while_syncing;
use crate::limits::{FILE_WRITE_BYTES, LINK_TARGET_PARTS_MAX};

/// The new times of the last access and of the last modification.
pub(super) type Times = (NewTimestamp, NewTimestamp);

pub(super) fn write(files: &FilesView<'_>, fd: &Fd, buffer: Vec<u8>, offset: u64) -> Started<u64> {
    if files.device(fd).is_some() {
        return known(buffer.len() as u64);
    }

    let space = files.space(fd)?;
    start(files, fd, async move |wasi, fd| {
        // This checks that the guest may write.
        wasi.write(fd, Vec::new(), offset).await?;

        let mut written = 0;
        for piece in buffer.chunks(FILE_WRITE_BYTES) {
            let at = offset.saturating_add(written);
            match space.write(Some(at), piece, || space.file.write_at(piece, at)) {
                Ok(count) if count < piece.len() => return Ok(written + count as u64),
                Ok(count) => written += count as u64,
                Err(_) if written > 0 => break,
                Err(error) => return Err(error.into()),
            }
        }
        Ok(written)
    })
}

pub(super) fn set_size(files: &FilesView<'_>, fd: &Fd, size: u64) -> Started<()> {
    let space = files.space(fd)?;
    start(files, fd, async move |wasi, fd| {
        let change = space.take(Growth::Length(size))?;
        wasi.set_size(fd, size).await?;
        change.done(Effect::Changed(&space.file));
        Ok(())
    })
}

pub(super) fn sync(files: &FilesView<'_>, fd: &Fd) -> Started<()> {
    sync_all_copies(files, fd, async |wasi, fd| wasi.sync(fd).await)
}

pub(super) fn sync_data(files: &FilesView<'_>, fd: &Fd) -> Started<()> {
    sync_all_copies(files, fd, async |wasi, fd| wasi.sync_data(fd).await)
}

/// The other copies sync while this one does. Its thread then waits briefly for them, because they usually
/// answer within the time that two changes of threads would take.
fn sync_all_copies(
    files: &FilesView<'_>,
    fd: &Fd,
    sync: impl AsyncFnOnce(&mut WasiFilesystemCtxView<'_>, Fd) -> FsResult<()> + Send + 'static,
) -> Started<()> {
    if files.node(fd).is_some() {
        return known(());
    }
    let space = files.space(fd)?;
    let copies = space.recorder.as_ref().and_then(|recorder| recorder.sync());

    let descriptor = files.descriptor(fd)?;
    let own = files.threads.run(move || {
        let result = while_syncing(|| call(descriptor, sync));
        let code = result.as_ref().err().and_then(|error| error.downcast_ref());
        if let Some(ErrorCode::Io | ErrorCode::InsufficientSpace | ErrorCode::Quota) = code {
            space.report(DiskFault::Broken);
        }
        result.map(|()| copies.and_then(|copies| while_syncing(|| wait_briefly(copies))))
    });

    let both = async move {
        if let Some(copies) = own.await? {
            copies.await;
        }
        Ok(())
    };
    Ok(both.boxed())
}

pub(super) fn set_times(files: &mut FilesView<'_>, fd: &Fd, times: Times) -> Started<()> {
    if let Some(started) = modes::begin(files, fd, None, times) {
        return started;
    }

    let space = files.space(fd)?;
    start(files, fd, async move |wasi, fd| {
        let change = space.take(Growth::Removal)?;
        wasi.set_times(fd, times.0, times.1).await?;
        change.done(Effect::Changed(&space.file));
        Ok(())
    })
}

pub(super) fn set_times_at(
    files: &mut FilesView<'_>,
    fd: &Fd,
    flags: PathFlags,
    path: String,
    times: Times,
) -> Started<()> {
    if let Some(started) = modes::begin(files, fd, Some((flags, &path)), times) {
        return started;
    }

    match files.find(fd, &path)? {
        Some(Entry::Memory(_)) => Err(FileError::ReadOnly.into()),
        Some(Entry::HostFile { number, file }) => {
            let file = files.host_file(number, &file)?;
            set_times(files, &file, times)
        }
        None => change_entry(
            files,
            (fd, path),
            Growth::Removal,
            |folder, path| Effect::Touched((folder, path)),
            async move |wasi, fd, path| wasi.set_times_at(fd, flags, path, times.0, times.1).await,
        ),
    }
}

pub(super) fn create_directory_at(files: &mut FilesView<'_>, fd: &Fd, path: String) -> Started<()> {
    let mode = files.modes.take_next(modes::NEW_FOLDER);
    files.check_create_directory(fd, &path)?;
    let (locks, tag) = (files.locks.clone(), files.mount_tags.get(fd));
    let recorder = files.mount_tags.recorder(fd);
    let database = Database::of_lock(files, fd, &path);
    if database.is_some() && !locks.has_room() {
        return Err(FileError::TooManyOpen.into());
    }

    change_entry(
        files,
        (fd, path),
        Growth::Entry,
        created,
        async move |wasi, fd, path| {
            let start = wasi.table.get(&fd)?.clone();
            let create = async {
                let locked = match database {
                    Some(database) => database.lock(wasi, &fd).await?,
                    None => None,
                };
                let parent = Fd::new_borrow(fd.rep());
                wasi.create_directory_at(parent, path.clone()).await?;
                // The folder exists, so its creation must be recorded whatever happens here.
                if let Some(mode) = mode
                    && let Ok(new) = modes::open(wasi, fd, PathFlags::empty(), path.clone()).await
                {
                    modes::set(file_of(&new), mode).ok();
                }
                FsResult::Ok(locked)
            };
            match create.await {
                Ok(locked) if is_lock_name(&path) => {
                    locks.created((tag, path), start, recorder, locked)
                }
                Ok(_) => {}
                Err(error) => {
                    if is_lock_name(&path) {
                        locks.refused(&path);
                    }
                    return Err(error);
                }
            }
            Ok(())
        },
    )
}

/// Creates a link at `path` that points to `target`.
pub(super) fn symlink_at(
    files: &FilesView<'_>,
    fd: &Fd,
    target: String,
    path: String,
) -> Started<()> {
    files.check_write(fd)?;
    if target.matches('/').count() >= LINK_TARGET_PARTS_MAX {
        return Err(ErrorCode::NameTooLong.into());
    }
    change_entry(
        files,
        (fd, path),
        Growth::Entry,
        created,
        async move |wasi, fd, path| wasi.symlink_at(fd, target, path).await,
    )
}

pub(super) fn link_at(
    files: &FilesView<'_>,
    fd: &Fd,
    flags: PathFlags,
    old: String,
    to: &Fd,
    new: String,
) -> Started<()> {
    files.check_move(fd, to)?;
    let from = files.descriptor(fd)?;
    change_entry(
        files,
        (to, new),
        Growth::Entry,
        |folder, path| Effect::Linked((folder, path)),
        async move |wasi, to, new| {
            let from = wasi.table.push(from)?;
            wasi.link_at(from, flags, old, to, new).await
        },
    )
}

pub(super) fn rename_at(
    files: &FilesView<'_>,
    fd: &Fd,
    old: String,
    to: &Fd,
    new: String,
) -> Started<()> {
    files.check_move(fd, to)?;
    let (space, to) = (files.space(to)?, files.descriptor(to)?);
    let from = file_of(&files.descriptor(fd)?).clone();

    start(files, fd, async move |wasi, fd| {
        let change = space.take(Growth::Nothing)?;
        let to = wasi.table.push(to)?;
        wasi.rename_at(fd, old.clone(), to, new.clone()).await?;
        change.done(Effect::Renamed {
            from: (&from, &old),
            to: (&space.file, &new),
        });
        Ok(())
    })
}

pub(super) fn remove_directory_at(files: &FilesView<'_>, fd: &Fd, path: String) -> Started<()> {
    files.check_remove(fd, &path)?;
    let (locks, tag) = (files.locks.clone(), files.mount_tags.get(fd));

    change_entry(
        files,
        (fd, path),
        Growth::Removal,
        removed,
        async move |wasi, fd, path| {
            locks.removing(&(tag, path.clone()));
            wasi.remove_directory_at(fd, path).await
        },
    )
}

pub(super) fn unlink_file_at(files: &FilesView<'_>, fd: &Fd, path: String) -> Started<()> {
    files.check_remove(fd, &path)?;
    change_entry(
        files,
        (fd, path),
        Growth::Removal,
        removed,
        async |wasi, fd, path| wasi.unlink_file_at(fd, path).await,
    )
}

/// Starts a call that changes what a path below a folder names.
fn change_entry(
    files: &FilesView<'_>,
    (fd, path): (&Fd, String),
    growth: Growth,
    effect: for<'a> fn(&'a File, &'a str) -> Effect<'a>,
    call: impl AsyncFnOnce(&mut WasiFilesystemCtxView<'_>, Fd, String) -> FsResult<()> + Send + 'static,
) -> Started<()> {
    let space = files.space(fd)?;
    start(files, fd, async move |wasi, fd| {
        let change = space.take(growth)?;
        call(wasi, fd, path.clone()).await?;
        change.done(effect(&space.file, &path));
        Ok(())
    })
}

fn created<'a>(folder: &'a File, path: &'a str) -> Effect<'a> {
    Effect::Created((folder, path))
}

fn removed<'a>(folder: &'a File, path: &'a str) -> Effect<'a> {
    Effect::Removed((folder, path))
}
