//! `wasi:filesystem` of WASI 0.3: translates its types for `FilesView` and `Node`.
//!
//! The streams that carry the content of volumes and host files are in `streams`.
mod entries;

use std::ops::Deref;

use bytes::Bytes;
use tokio::sync::OwnedSemaphorePermit;
use wasmtime::AsContextMut;
use wasmtime::component::{Access, Accessor, FutureReader, StreamReader};
use wasmtime_wasi::filesystem::{WasiFilesystem, WasiFilesystemView};
use wasmtime_wasi::p2::bindings::filesystem::types as p2;
use wasmtime_wasi::p3::bindings::filesystem::preopens;
use wasmtime_wasi::p3::bindings::filesystem::types::{
    self, Advice, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry, ErrorCode,
    Filesize, HostDescriptor, HostDescriptorWithStore, MetadataHashValue, NewTimestamp, OpenFlags,
    PathFlags,
};
use wasmtime_wasi::p3::filesystem::{FilesystemError, FilesystemResult};

use super::streams::{self, Outcome};
use super::tree::{Entry, FileError, METADATA_HASH_UPPER, Node, OpenRequest};
use super::{Fd, Files, FilesView, Room, truncate_if_requested};
use crate::store::GuestState;

type Store = Accessor<GuestState, Files>;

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

impl From<FileError> for FilesystemError {
    fn from(error: FileError) -> FilesystemError {
        ErrorCode::from(error).into()
    }
}

fn descriptor_type(is_folder: bool) -> DescriptorType {
    if is_folder {
        DescriptorType::Directory
    } else {
        DescriptorType::RegularFile
    }
}

fn stat(node: &Node) -> DescriptorStat {
    DescriptorStat {
        type_: descriptor_type(node.is_folder()),
        link_count: node.link_count(),
        size: node.size(),
        data_access_timestamp: None,
        data_modification_timestamp: None,
        status_change_timestamp: None,
    }
}

fn metadata_hash(node: &Node) -> MetadataHashValue {
    MetadataHashValue {
        lower: node.number(),
        upper: METADATA_HASH_UPPER,
    }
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

/// Calls a method of the task's `FilesView`, which cannot be held while a call waits.
fn files<R>(store: &Store, call: impl FnOnce(&mut FilesView<'_>) -> R) -> R {
    store.with(|mut access| call(&mut access.get()))
}

fn node(store: &Store, fd: &Fd) -> Option<Node> {
    files(store, |files| files.node(fd))
}

/// The store in the form that wasmtime-wasi's own implementation takes, for one call.
struct Volumes {
    store: Accessor<GuestState, WasiFilesystem>,
    _permit: Option<OwnedSemaphorePermit>,
}

impl Deref for Volumes {
    type Target = Accessor<GuestState, WasiFilesystem>;

    fn deref(&self) -> &Self::Target {
        &self.store
    }
}

/// Waits until the instance can make another call. All tasks share the threads that run the calls.
async fn volumes(store: &Store) -> Volumes {
    let calls = files(store, |files| files.calls.clone());
    Volumes {
        _permit: calls.acquire_owned().await.ok(),
        store: store.with_getter::<WasiFilesystem>(|state| state.filesystem()),
    }
}

/// The outcome of a stream whose content is already complete.
fn outcome(
    store: &mut Access<'_, GuestState, Files>,
    result: Result<(), FileError>,
) -> wasmtime::Result<Outcome> {
    let result = result.map_err(ErrorCode::from);
    FutureReader::new(store, async move { wasmtime::error::Ok(result) })
}

impl preopens::Host for FilesView<'_> {
    fn get_directories(&mut self) -> wasmtime::Result<Vec<(Fd, String)>> {
        let folders = preopens::Host::get_directories(&mut self.volumes)?;
        self.preopened(folders)
    }
}

impl types::Host for FilesView<'_> {
    fn convert_error_code(&mut self, error: FilesystemError) -> wasmtime::Result<ErrorCode> {
        error.downcast()
    }
}

impl HostDescriptor for FilesView<'_> {
    fn drop(&mut self, fd: Fd) -> wasmtime::Result<()> {
        self.close(fd)
    }
}

impl HostDescriptorWithStore<GuestState> for Files {
    fn read_via_stream(
        mut store: Access<'_, GuestState, Self>,
        fd: Fd,
        offset: Filesize,
    ) -> wasmtime::Result<(StreamReader<u8>, Outcome)> {
        let Some(node) = store.get().node(&fd) else {
            return streams::read(store.as_context_mut(), |files| {
                p2::HostDescriptor::read_via_stream(files, fd, offset)
            });
        };

        let (content, result) = match node.content_from(offset) {
            Ok(content) => (content, Ok(())),
            Err(error) => (Bytes::new(), Err(error)),
        };
        let stream = StreamReader::new(&mut store, content)?;
        Ok((stream, outcome(&mut store, result)?))
    }

    fn write_via_stream(
        mut store: Access<'_, GuestState, Self>,
        fd: Fd,
        data: StreamReader<u8>,
        offset: Filesize,
    ) -> wasmtime::Result<Outcome> {
        streams::write(store.as_context_mut(), data, |files| {
            p2::HostDescriptor::write_via_stream(files, fd, offset)
        })
    }

    fn append_via_stream(
        mut store: Access<'_, GuestState, Self>,
        fd: Fd,
        data: StreamReader<u8>,
    ) -> wasmtime::Result<Outcome> {
        streams::write(store.as_context_mut(), data, |files| {
            p2::HostDescriptor::append_via_stream(files, fd)
        })
    }

    async fn advise(
        store: &Store,
        fd: Fd,
        offset: Filesize,
        len: Filesize,
        advice: Advice,
    ) -> FilesystemResult<()> {
        match node(store, &fd) {
            Some(_) => Ok(()),
            None => WasiFilesystem::advise(&*volumes(store).await, fd, offset, len, advice).await,
        }
    }

    async fn sync_data(store: &Store, fd: Fd) -> FilesystemResult<()> {
        match node(store, &fd) {
            Some(_) => Ok(()),
            None => WasiFilesystem::sync_data(&*volumes(store).await, fd).await,
        }
    }

    async fn get_flags(store: &Store, fd: Fd) -> FilesystemResult<DescriptorFlags> {
        match node(store, &fd) {
            Some(_) => Ok(DescriptorFlags::READ),
            None => WasiFilesystem::get_flags(&*volumes(store).await, fd).await,
        }
    }

    async fn get_type(store: &Store, fd: Fd) -> FilesystemResult<DescriptorType> {
        match node(store, &fd) {
            Some(node) => Ok(descriptor_type(node.is_folder())),
            None => WasiFilesystem::get_type(&*volumes(store).await, fd).await,
        }
    }

    async fn set_size(store: &Store, fd: Fd, size: Filesize) -> FilesystemResult<()> {
        files(store, |files| files.check_write(&fd))?;
        WasiFilesystem::set_size(&*volumes(store).await, fd, size).await
    }

    async fn set_times(
        store: &Store,
        fd: Fd,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FilesystemResult<()> {
        files(store, |files| files.check_write(&fd))?;
        WasiFilesystem::set_times(&*volumes(store).await, fd, accessed, modified).await
    }

    fn read_directory(
        mut store: Access<'_, GuestState, Self>,
        fd: Fd,
    ) -> wasmtime::Result<(StreamReader<DirectoryEntry>, Outcome)> {
        match store.get().list(&fd) {
            Ok(listing) => entries::stream(store.as_context_mut(), listing),
            Err(error) => {
                let stream = StreamReader::new(&mut store, std::iter::empty())?;
                Ok((stream, outcome(&mut store, Err(error))?))
            }
        }
    }

    async fn sync(store: &Store, fd: Fd) -> FilesystemResult<()> {
        match node(store, &fd) {
            Some(_) => Ok(()),
            None => WasiFilesystem::sync(&*volumes(store).await, fd).await,
        }
    }

    async fn create_directory_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<()> {
        files(store, |files| files.check_create_directory(&fd, &path))?;
        let _grant = files(store, |files| files.space(&fd)).take_entry().await?;
        WasiFilesystem::create_directory_at(&*volumes(store).await, fd, path).await
    }

    async fn stat(store: &Store, fd: Fd) -> FilesystemResult<DescriptorStat> {
        match node(store, &fd) {
            Some(node) => Ok(stat(&node)),
            None => WasiFilesystem::stat(&*volumes(store).await, fd).await,
        }
    }

    async fn stat_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FilesystemResult<DescriptorStat> {
        match files(store, |files| files.find(&fd, &path))? {
            Some(Entry::Memory(node)) => Ok(stat(&node)),
            Some(Entry::HostFile { number, file }) => {
                let file = files(store, |files| files.host_file(number, &file))?;
                WasiFilesystem::stat(&*volumes(store).await, file).await
            }
            None => WasiFilesystem::stat_at(&*volumes(store).await, fd, flags, path).await,
        }
    }

    async fn set_times_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FilesystemResult<()> {
        match files(store, |files| files.find(&fd, &path))? {
            Some(Entry::Memory(_)) => Err(FileError::ReadOnly.into()),
            Some(Entry::HostFile { number, file }) => {
                let file = files(store, |files| files.host_file(number, &file))?;
                WasiFilesystem::set_times(&*volumes(store).await, file, accessed, modified).await
            }
            None => {
                let volumes = volumes(store).await;
                WasiFilesystem::set_times_at(&volumes, fd, flags, path, accessed, modified).await
            }
        }
    }

    async fn link_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        old: String,
        to: Fd,
        new: String,
    ) -> FilesystemResult<()> {
        let space = files(store, |files| files.check_move(&fd, &to))?;
        let _grant = space.take_entry().await?;
        let _moving = space.guard_move().await;
        WasiFilesystem::link_at(&*volumes(store).await, fd, flags, old, to, new).await
    }

    async fn open_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
        mut open: OpenFlags,
        mode: DescriptorFlags,
    ) -> FilesystemResult<Fd> {
        let request = open_request(open, mode);
        let Some(folder) = node(store, &fd) else {
            let opening = files(store, |files| files.begin_open(&fd))?;
            let room = opening.room_to_create(request).await?;
            let is_full = matches!(room, Room::Full);
            if is_full {
                open &= !OpenFlags::CREATE;
            }

            return match WasiFilesystem::open_at(
                &*volumes(store).await,
                fd,
                flags,
                path,
                open,
                mode,
            )
            .await
            {
                Ok(opened) => Ok(files(store, |files| files.count(opened, opening))?),
                Err(_) if is_full => Err(FileError::NoSpace.into()),
                Err(error) => Err(error),
            };
        };

        let entry = folder.open(&path, request)?;
        truncate_if_requested(&entry, request).await?;
        Ok(files(store, |files| files.push(entry, request))?)
    }

    async fn readlink_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<String> {
        files(store, |files| files.check_read_link(&fd, &path))?;
        WasiFilesystem::readlink_at(&*volumes(store).await, fd, path).await
    }

    async fn remove_directory_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<()> {
        files(store, |files| files.check_remove(&fd, &path))?;
        WasiFilesystem::remove_directory_at(&*volumes(store).await, fd, path).await
    }

    async fn rename_at(
        store: &Store,
        fd: Fd,
        old: String,
        to: Fd,
        new: String,
    ) -> FilesystemResult<()> {
        let space = files(store, |files| files.check_move(&fd, &to))?;
        let _moving = space.guard_move().await;
        WasiFilesystem::rename_at(&*volumes(store).await, fd, old, to, new).await
    }

    async fn symlink_at(
        store: &Store,
        fd: Fd,
        source: String,
        target: String,
    ) -> FilesystemResult<()> {
        files(store, |files| files.check_write(&fd))?;
        let _grant = files(store, |files| files.space(&fd)).take_entry().await?;
        WasiFilesystem::symlink_at(&*volumes(store).await, fd, source, target).await
    }

    async fn unlink_file_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<()> {
        files(store, |files| files.check_remove(&fd, &path))?;
        WasiFilesystem::unlink_file_at(&*volumes(store).await, fd, path).await
    }

    async fn is_same_object(store: &Store, one: Fd, other: Fd) -> wasmtime::Result<bool> {
        match files(store, |files| files.compare(&one, &other)) {
            Some(is_same) => Ok(is_same),
            None => WasiFilesystem::is_same_object(&*volumes(store).await, one, other).await,
        }
    }

    async fn metadata_hash(store: &Store, fd: Fd) -> FilesystemResult<MetadataHashValue> {
        match node(store, &fd) {
            Some(node) => Ok(metadata_hash(&node)),
            None => WasiFilesystem::metadata_hash(&*volumes(store).await, fd).await,
        }
    }

    async fn metadata_hash_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FilesystemResult<MetadataHashValue> {
        match files(store, |files| files.find(&fd, &path))? {
            Some(Entry::Memory(node)) => Ok(metadata_hash(&node)),
            Some(Entry::HostFile { number, file }) => {
                let file = files(store, |files| files.host_file(number, &file))?;
                WasiFilesystem::metadata_hash(&*volumes(store).await, file).await
            }
            None => WasiFilesystem::metadata_hash_at(&*volumes(store).await, fd, flags, path).await,
        }
    }
}
