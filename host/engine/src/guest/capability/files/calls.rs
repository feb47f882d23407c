//! The calls of `wasi:filesystem` on a descriptor, in the types of WASI 0.2. `p2` and `p3` use them.
//!
//! Each function answers for the tree at once, or starts a call of wasmtime-wasi. `open` has the call
//! that opens a file, and `changes` those that change or sync one.
use wasmtime_wasi::filesystem::Descriptor;
use wasmtime_wasi::p2::bindings::clocks::wall_clock::Datetime;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    Advice, DescriptorFlags, DescriptorStat, DescriptorType, ErrorCode, HostDescriptor,
    MetadataHashValue, PathFlags,
};
use wasmtime_wasi::p2::pipe::{MemoryInputPipe, SinkOutputStream};
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, FsError, FsResult};

use super::reader::FileReader;
use super::tree::{Entry, FileError, METADATA_HASH_UPPER, Node};
use super::wasi::{Started, known, start};
use super::writer::{FileWriter, Target};
use super::{Fd, FilesView, file_of, modes, requests};
use crate::limits::FILE_READ_BYTES;

pub(super) fn read_stream(files: &FilesView<'_>, fd: &Fd, offset: u64) -> FsResult<DynInputStream> {
    if let Some(device) = files.device(fd) {
        return Ok(Box::new(device));
    }
    if let Some(node) = files.node(fd) {
        return Ok(Box::new(MemoryInputPipe::new(node.content_from(offset)?)));
    }

    let Descriptor::File(open) = files.descriptor(fd)? else {
        return Err(FileError::IsDirectory.into());
    };
    let reader = FileReader::new(open.file, offset, files.threads.clone(), files.account);
    Ok(Box::new(reader))
}

/// Without an offset, the stream appends.
pub(super) fn write_stream(
    files: &mut FilesView<'_>,
    fd: Fd,
    offset: Option<u64>,
) -> FsResult<DynOutputStream> {
    if files.device(&fd).is_some() {
        return Ok(Box::new(SinkOutputStream));
    }

    let space = files.space(&fd)?;
    let stream = match offset {
        Some(offset) => files.volumes.write_via_stream(fd, offset)?,
        None => files.volumes.append_via_stream(fd)?,
    };
    let stream = files.volumes.table.delete(stream)?;

    // Many programs see the reason of a failure only here, not when a write fails. If another copy
    // takes over, they must not see it: their first write then waits for good.
    if let Err(error) = space.check_disk()
        && !files.threads.is_suspended()
    {
        return Err(error.into());
    }

    let target = Target {
        stream,
        offset,
        space,
    };
    Ok(Box::new(FileWriter::new(target, files.threads.clone())))
}

/// Also returns whether the end of the file is reached.
pub(super) fn read(
    files: &FilesView<'_>,
    fd: &Fd,
    len: u64,
    offset: u64,
) -> Started<(Vec<u8>, bool)> {
    let Some(node) = files.node(fd) else {
        return start(files, fd, async move |wasi, fd| {
            wasi.read(fd, len, offset).await
        });
    };

    let len = usize::try_from(len).unwrap_or(usize::MAX);
    let mut content = match node.device() {
        Some(device) => device.bytes(len).into(),
        None => node.content_from(offset)?,
    };
    let is_at_end = content.is_empty();
    content.truncate(len.min(FILE_READ_BYTES));
    known((content.to_vec(), is_at_end))
}

pub(super) fn advise(
    files: &FilesView<'_>,
    fd: &Fd,
    offset: u64,
    len: u64,
    advice: Advice,
) -> Started<()> {
    if let Some(started) = requests::begin(files, fd, offset, len) {
        return started;
    }
    match files.node(fd) {
        Some(_) => known(()),
        None => start(files, fd, async move |wasi, fd| {
            wasi.advise(fd, offset, len, advice).await
        }),
    }
}

pub(super) fn get_flags(files: &FilesView<'_>, fd: &Fd) -> Started<DescriptorFlags> {
    match files.node(fd) {
        Some(node) if node.device().is_some() => {
            known(DescriptorFlags::READ | DescriptorFlags::WRITE)
        }
        Some(_) => known(DescriptorFlags::READ),
        None => start(files, fd, async |wasi, fd| wasi.get_flags(fd).await),
    }
}

pub(super) fn get_type(files: &FilesView<'_>, fd: &Fd) -> Started<DescriptorType> {
    match files.node(fd) {
        Some(node) => known(node_type(&node)),
        None => start(files, fd, async |wasi, fd| wasi.get_type(fd).await),
    }
}

pub(super) fn stat(files: &FilesView<'_>, fd: &Fd) -> Started<DescriptorStat> {
    match files.node(fd) {
        Some(node) => known(node_stat(files, &node)),
        None if files.modes.are_reported() => start(files, fd, async |wasi, fd| {
            let file = file_of(wasi.table.get(&fd)?).clone();
            let mut stat = wasi.stat(fd).await?;
            modes::report_of_file(&mut stat, &file)?;
            Ok(stat)
        }),
        None => start(files, fd, async |wasi, fd| wasi.stat(fd).await),
    }
}

pub(super) fn stat_at(
    files: &mut FilesView<'_>,
    fd: &Fd,
    flags: PathFlags,
    path: String,
) -> Started<DescriptorStat> {
    match files.find(fd, &path)? {
        Some(Entry::Memory(node)) => known(node_stat(files, &node)),
        Some(Entry::HostFile { number, file }) => {
            let file = files.host_file(number, &file)?;
            stat(files, &file)
        }
        None if files.modes.are_reported() => start(files, fd, async move |wasi, fd| {
            modes::stat_at(wasi, fd, flags, path).await
        }),
        None => start(files, fd, async move |wasi, fd| {
            wasi.stat_at(fd, flags, path).await
        }),
    }
}

pub(super) fn metadata_hash(files: &FilesView<'_>, fd: &Fd) -> Started<MetadataHashValue> {
    match files.node(fd) {
        Some(node) => known(node_hash(&node)),
        None => start(files, fd, async |wasi, fd| wasi.metadata_hash(fd).await),
    }
}

pub(super) fn metadata_hash_at(
    files: &mut FilesView<'_>,
    fd: &Fd,
    flags: PathFlags,
    path: String,
) -> Started<MetadataHashValue> {
    match files.find(fd, &path)? {
        Some(Entry::Memory(node)) => known(node_hash(&node)),
        Some(Entry::HostFile { number, file }) => {
            let file = files.host_file(number, &file)?;
            metadata_hash(files, &file)
        }
        None => start(files, fd, async move |wasi, fd| {
            wasi.metadata_hash_at(fd, flags, path).await
        }),
    }
}

pub(super) fn is_same_object(files: &FilesView<'_>, one: &Fd, other: &Fd) -> Started<bool> {
    if let Some(is_same) = files.compare(one, other) {
        return known(is_same);
    }

    let other = files.descriptor(other)?;
    start(files, one, async move |wasi, one| {
        let other = wasi.table.push(other)?;
        wasi.is_same_object(one, other).await.map_err(FsError::trap)
    })
}

pub(super) fn readlink_at(files: &FilesView<'_>, fd: &Fd, path: String) -> Started<String> {
    files.check_read_link(fd, &path)?;
    start(files, fd, async move |wasi, fd| {
        wasi.readlink_at(fd, path).await
    })
}

fn node_type(node: &Node) -> DescriptorType {
    if node.is_folder() {
        DescriptorType::Directory
    } else if node.device().is_some() {
        DescriptorType::CharacterDevice
    } else {
        DescriptorType::RegularFile
    }
}

fn node_stat(files: &FilesView<'_>, node: &Node) -> DescriptorStat {
    let modified = node.modified().map(|time| Datetime {
        seconds: time.as_secs(),
        nanoseconds: time.subsec_nanos(),
    });
    let mut stat = DescriptorStat {
        type_: node_type(node),
        link_count: node.link_count(),
        size: node.size(),
        data_access_timestamp: None,
        data_modification_timestamp: modified,
        status_change_timestamp: None,
    };
    if files.modes.are_reported() {
        modes::report_of_node(&mut stat, node);
    }
    stat
}

fn node_hash(node: &Node) -> MetadataHashValue {
    MetadataHashValue {
        lower: node.number(),
        upper: METADATA_HASH_UPPER,
    }
}

impl From<FileError> for ErrorCode {
    fn from(error: FileError) -> ErrorCode {
        match error {
            FileError::NoEntry => ErrorCode::NoEntry,
            FileError::NotDirectory => ErrorCode::NotDirectory,
            FileError::IsDirectory => ErrorCode::IsDirectory,
            FileError::Exist => ErrorCode::Exist,
            FileError::ReadOnly => ErrorCode::ReadOnly,
            FileError::NotPermitted => ErrorCode::NotPermitted,
            FileError::Invalid => ErrorCode::Invalid,
            FileError::CrossDevice => ErrorCode::CrossDevice,
            FileError::Access => ErrorCode::Access,
            FileError::NoSpace => ErrorCode::InsufficientSpace,
            FileError::TooManyOpen => ErrorCode::Quota,
        }
    }
}

impl From<FileError> for FsError {
    fn from(error: FileError) -> FsError {
        ErrorCode::from(error).into()
    }
}
