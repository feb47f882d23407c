//! The modes of files, which WASI lacks. They travel in the times of a file, which every C library passes on.
//!
//! A guest makes a request by setting times: the time of access is one of three seconds in the year 2255, and the time of
//! modification is the argument. A request that concerns no file goes to `/dev/null`, where an older node refuses it.
//! Once an instance has set its mask, the last four digits of each time of status change are the mode of that file.
//! Images carry their adapter, so these numbers never change. `guests/modes` is one of the other sides.
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::sync::LazyLock;

use minicloud_mount::Effect;
use rustix::fs::{AtFlags, statat};
use wasmtime_wasi::FsPerms;
use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemCtxView};
use wasmtime_wasi::p2::FsResult;
use wasmtime_wasi::p2::bindings::clocks::wall_clock::Datetime;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    DescriptorFlags, DescriptorStat, ErrorCode, HostDescriptor, NewTimestamp, OpenFlags, PathFlags,
};

use super::changes::Times;
use super::space::{Growth, Space};
use super::tree::{Entry, Node, OpenRequest};
use super::wasi::{Started, known, start};
use super::{Fd, FilesView, file_of};

/// As `umask`.
const MASK: u64 = 9_000_000_000;
/// The mode argument of the next call that may create a file or folder.
const NEXT: u64 = MASK + 1;
/// As `chmod`.
const CHANGE: u64 = MASK + 2;

/// With the sticky bit.
const ALL_BITS: u32 = 0o1777;
const SET_GROUP_ID: u32 = 0o2000;
pub(super) const NEW_FILE: u32 = 0o666;
pub(super) const NEW_FOLDER: u32 = 0o777;

/// The mask of this process. The system call would change it for other threads.
static OWN_MASK: LazyLock<Option<u32>> = LazyLock::new(|| {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let digits = status
        .lines()
        .find_map(|line| line.strip_prefix("Umask:"))?;
    u32::from_str_radix(digits.trim(), 8).ok()
});

/// What an instance has requested.
#[derive(Default)]
pub struct Modes {
    mask: Option<u32>,
    next: Option<u32>,
}

impl Modes {
    /// Returns the mode that the next file or folder gets, unless it gets that anyway. `most` is its mode without a mask.
    pub fn take_next(&mut self, most: u32) -> Option<u32> {
        let mode = self.next.take().unwrap_or(most) & !self.mask?;
        (Some(mode) != OWN_MASK.map(|mask| most & !mask)).then_some(mode)
    }

    pub fn are_reported(&self) -> bool {
        self.mask.is_some()
    }
}

/// Returns `None` for ordinary times. Without a path, the request concerns the descriptor itself.
pub(super) fn begin(
    files: &mut FilesView<'_>,
    fd: &Fd,
    path: Option<(PathFlags, &str)>,
    times: Times,
) -> Option<Started<()>> {
    let (NewTimestamp::Timestamp(request), NewTimestamp::Timestamp(argument)) = times else {
        return None;
    };
    let mode = (argument.seconds & u64::from(ALL_BITS)) as u32;

    match (request.seconds, path) {
        (MASK, _) => files.modes.mask = Some(mode),
        (NEXT, _) => files.modes.next = Some(mode),
        (CHANGE, None) => return Some(change(files, fd, mode)),
        (CHANGE, Some((flags, path))) => return Some(change_at(files, fd, flags, path, mode)),
        _ => return None,
    }
    Some(known(()))
}

fn change(files: &FilesView<'_>, fd: &Fd, mode: u32) -> Started<()> {
    let space = writable_space(files, fd)?;
    start(files, fd, async move |_, _| {
        Ok(set_and_record(&space, &space.file, mode)?)
    })
}

fn change_at(
    files: &mut FilesView<'_>,
    fd: &Fd,
    flags: PathFlags,
    path: &str,
    mode: u32,
) -> Started<()> {
    match files.find(fd, path)? {
        Some(Entry::Memory(_)) => Err(ErrorCode::ReadOnly.into()),
        Some(Entry::HostFile { file, .. }) => {
            let writing = OpenRequest {
                write: true,
                ..OpenRequest::default()
            };
            let descriptor = file.descriptor(writing);
            check_writable(&descriptor)?;
            start(files, fd, async move |_, _| {
                Ok(set(file_of(&descriptor), mode)?)
            })
        }
        None => {
            let (space, path) = (writable_space(files, fd)?, path.to_owned());
            start(files, fd, async move |wasi, fd| {
                let opened = open(wasi, fd, flags, path).await?;
                Ok(set_and_record(&space, file_of(&opened), mode)?)
            })
        }
    }
}

fn writable_space(files: &FilesView<'_>, fd: &Fd) -> FsResult<Space> {
    let space = files.space(fd)?;
    check_writable(&files.descriptor(fd)?)?;
    Ok(space)
}

fn check_writable(descriptor: &Descriptor) -> FsResult<()> {
    let permissions = match descriptor {
        Descriptor::File(file) => file.perms,
        Descriptor::Dir(folder) => folder.perms,
    };
    if permissions == FsPerms::ReadOnly {
        return Err(ErrorCode::ReadOnly.into());
    }
    Ok(())
}

fn set_and_record(space: &Space, file: &File, mode: u32) -> io::Result<()> {
    let change = space.take(Growth::Removal)?;
    set(file, mode)?;
    change.done(Effect::Changed(file));
    Ok(())
}

/// The node must still be able to copy and remove the file, so its user keeps access. A folder keeps its setgid, as with
/// the command `chmod`.
pub(super) fn set(file: &File, mode: u32) -> io::Result<()> {
    let old = file.metadata()?;
    let kept = match old.is_dir() {
        true => 0o700 | old.mode() & SET_GROUP_ID,
        false => 0o600,
    };
    file.set_permissions(Permissions::from_mode(mode | kept))
}

pub(super) async fn open(
    wasi: &mut WasiFilesystemCtxView<'_>,
    folder: Fd,
    flags: PathFlags,
    path: String,
) -> FsResult<Descriptor> {
    let (plainly, reading) = (OpenFlags::empty(), DescriptorFlags::READ);
    let opened = wasi.open_at(folder, flags, path, plainly, reading).await?;
    Ok(wasi.table.delete(opened)?)
}

pub(super) fn report_of_node(stat: &mut DescriptorStat, node: &Node) {
    let mode = match node.device() {
        Some(_) => 0o666,
        None if node.is_folder() => 0o555,
        // Only the files of an image have a time.
        None if node.modified().is_some() => 0o444,
        None => 0o400,
    };
    report(stat, mode);
}

pub(super) fn report_of_file(stat: &mut DescriptorStat, file: &File) -> io::Result<()> {
    report(stat, file.metadata()?.mode());
    Ok(())
}

/// wasmtime-wasi drops the mode of a path, so this asks again.
///
/// A guest could replace a folder of the path with a link meanwhile. The answer therefore counts only if it has the
/// time of change that wasmtime-wasi has found. Otherwise, the file is opened within its mount.
pub(super) async fn stat_at(
    wasi: &mut WasiFilesystemCtxView<'_>,
    folder: Fd,
    flags: PathFlags,
    path: String,
) -> FsResult<DescriptorStat> {
    let borrowed = Fd::new_borrow(folder.rep());
    let mut stat = wasi.stat_at(borrowed, flags, path.clone()).await?;

    let following = match flags.contains(PathFlags::SYMLINK_FOLLOW) {
        true => AtFlags::empty(),
        false => AtFlags::SYMLINK_NOFOLLOW,
    };
    let found = statat(file_of(wasi.table.get(&folder)?), &path, following);
    let changed = stat.status_change_timestamp.map(|time| time.nanoseconds);
    match found {
        Ok(found) if changed == u32::try_from(found.st_ctime_nsec).ok() => {
            report(&mut stat, found.st_mode as _);
        }
        _ => report_of_file(&mut stat, file_of(&open(wasi, folder, flags, path).await?))?,
    }
    Ok(stat)
}

fn report(stat: &mut DescriptorStat, mode: u32) {
    let time = stat.status_change_timestamp.get_or_insert(Datetime {
        seconds: 0,
        nanoseconds: 0,
    });
    time.nanoseconds = time.nanoseconds / 10_000 * 10_000 + (mode & ALL_BITS);
}
