//! `wasi:filesystem` of WASI 0.3, which translates its types and passes each call on to `calls`.
mod convert;
mod entries;
mod streams;

use bytes::Bytes;
use wasmtime::AsContextMut;
use wasmtime::component::{Access, Accessor, FutureReader, StreamReader};
use wasmtime_wasi::p3::bindings::filesystem::preopens;
use wasmtime_wasi::p3::bindings::filesystem::types::{
    self, Advice, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry, ErrorCode,
    Filesize, HostDescriptor, HostDescriptorWithStore, MetadataHashValue, NewTimestamp, OpenFlags,
    PathFlags,
};
use wasmtime_wasi::p3::filesystem::{FilesystemError, FilesystemResult};

use super::tree::FileError;
use super::wasi::Started;
use super::{Fd, Files, FilesView, calls, changes, open};
use crate::guest::store::GuestState;
use streams::Outcome;

type Store = Accessor<GuestState, Files>;

impl preopens::Host for FilesView<'_> {
    fn get_directories(&mut self) -> wasmtime::Result<Vec<(Fd, String)>> {
        self.threads.turns.forbid();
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
    async fn open_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
        open: OpenFlags,
        mode: DescriptorFlags,
    ) -> FilesystemResult<Fd> {
        let flags = convert::path_flags(flags);
        let (open, mode) = (convert::open_flags(open), convert::mode_to_p2(mode));
        let opened = call(store, |files| {
            open::begin(files, &fd, flags, path, open, mode)
        })
        .await?;

        let finished = store.with(|mut access| open::finish(&mut access.get(), opened));
        finished.map_err(convert::error)
    }

    fn read_via_stream(
        mut store: Access<'_, GuestState, Self>,
        fd: Fd,
        offset: Filesize,
    ) -> wasmtime::Result<(StreamReader<u8>, Outcome)> {
        let Some(node) = store.get().node(&fd).filter(|node| node.device().is_none()) else {
            let opened = calls::read_stream(&store.get(), &fd, offset);
            return streams::read(store.as_context_mut(), opened);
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
        let opened = calls::write_stream(&mut store.get(), fd, Some(offset));
        streams::write(store.as_context_mut(), data, opened)
    }

    fn append_via_stream(
        mut store: Access<'_, GuestState, Self>,
        fd: Fd,
        data: StreamReader<u8>,
    ) -> wasmtime::Result<Outcome> {
        let opened = calls::write_stream(&mut store.get(), fd, None);
        streams::write(store.as_context_mut(), data, opened)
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

    async fn is_same_object(store: &Store, one: Fd, other: Fd) -> wasmtime::Result<bool> {
        Ok(call(store, |files| calls::is_same_object(files, &one, &other)).await?)
    }

    async fn advise(
        store: &Store,
        fd: Fd,
        offset: Filesize,
        len: Filesize,
        advice: Advice,
    ) -> FilesystemResult<()> {
        let advice = convert::advice(advice);
        call(store, |files| {
            calls::advise(files, &fd, offset, len, advice)
        })
        .await
    }

    async fn sync_data(store: &Store, fd: Fd) -> FilesystemResult<()> {
        call(store, |files| changes::sync_data(files, &fd)).await
    }

    async fn get_flags(store: &Store, fd: Fd) -> FilesystemResult<DescriptorFlags> {
        let found = call(store, |files| calls::get_flags(files, &fd)).await?;
        Ok(convert::mode_to_p3(found))
    }

    async fn get_type(store: &Store, fd: Fd) -> FilesystemResult<DescriptorType> {
        let found = call(store, |files| calls::get_type(files, &fd)).await?;
        Ok(convert::descriptor_type(found))
    }

    async fn set_size(store: &Store, fd: Fd, size: Filesize) -> FilesystemResult<()> {
        call(store, |files| changes::set_size(files, &fd, size)).await
    }

    async fn set_times(
        store: &Store,
        fd: Fd,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FilesystemResult<()> {
        let times = convert::times(accessed, modified)?;
        call(store, |files| changes::set_times(files, &fd, times)).await
    }

    async fn sync(store: &Store, fd: Fd) -> FilesystemResult<()> {
        call(store, |files| changes::sync(files, &fd)).await
    }

    async fn create_directory_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<()> {
        call(store, |files| {
            changes::create_directory_at(files, &fd, path)
        })
        .await
    }

    async fn stat(store: &Store, fd: Fd) -> FilesystemResult<DescriptorStat> {
        let found = call(store, |files| calls::stat(files, &fd)).await?;
        Ok(convert::stat(found))
    }

    async fn stat_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FilesystemResult<DescriptorStat> {
        let flags = convert::path_flags(flags);
        let found = call(store, |files| calls::stat_at(files, &fd, flags, path)).await?;
        Ok(convert::stat(found))
    }

    async fn set_times_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FilesystemResult<()> {
        let flags = convert::path_flags(flags);
        let times = convert::times(accessed, modified)?;
        call(store, |files| {
            changes::set_times_at(files, &fd, flags, path, times)
        })
        .await
    }

    async fn link_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        old: String,
        to: Fd,
        new: String,
    ) -> FilesystemResult<()> {
        let flags = convert::path_flags(flags);
        call(store, |files| {
            changes::link_at(files, &fd, flags, old, &to, new)
        })
        .await
    }

    async fn readlink_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<String> {
        call(store, |files| calls::readlink_at(files, &fd, path)).await
    }

    async fn remove_directory_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<()> {
        call(store, |files| {
            changes::remove_directory_at(files, &fd, path)
        })
        .await
    }

    async fn rename_at(
        store: &Store,
        fd: Fd,
        old: String,
        to: Fd,
        new: String,
    ) -> FilesystemResult<()> {
        call(store, |files| changes::rename_at(files, &fd, old, &to, new)).await
    }

    async fn symlink_at(
        store: &Store,
        fd: Fd,
        source: String,
        target: String,
    ) -> FilesystemResult<()> {
        call(store, |files| {
            changes::symlink_at(files, &fd, source, target)
        })
        .await
    }

    async fn unlink_file_at(store: &Store, fd: Fd, path: String) -> FilesystemResult<()> {
        call(store, |files| changes::unlink_file_at(files, &fd, path)).await
    }

    async fn metadata_hash(store: &Store, fd: Fd) -> FilesystemResult<MetadataHashValue> {
        let found = call(store, |files| calls::metadata_hash(files, &fd)).await?;
        Ok(convert::metadata_hash(found))
    }

    async fn metadata_hash_at(
        store: &Store,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FilesystemResult<MetadataHashValue> {
        let flags = convert::path_flags(flags);
        let found = call(store, |files| {
            calls::metadata_hash_at(files, &fd, flags, path)
        })
        .await?;
        Ok(convert::metadata_hash(found))
    }
}

/// Starts a call, and waits for its result without holding the store.
async fn call<T>(
    store: &Store,
    start: impl FnOnce(&mut FilesView<'_>) -> Started<T>,
) -> FilesystemResult<T> {
    let started = store.with(|mut access| start(&mut access.get()));
    let started = started.map_err(convert::error)?;
    started.await.map_err(convert::error)
}

/// The outcome of a stream whose content is already complete.
fn outcome(
    store: &mut Access<'_, GuestState, Files>,
    result: Result<(), FileError>,
) -> wasmtime::Result<Outcome> {
    let result = result.map_err(|error| convert::error_code(error.into()));
    FutureReader::new(store, async move { wasmtime::error::Ok(result) })
}
