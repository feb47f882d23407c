//! `wasi:filesystem` of WASI 0.2, which passes each call on to `calls`.
use std::future::poll_fn;

use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::filesystem::preopens;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    self, Advice, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry,
    DirectoryEntryStream, ErrorCode, Filesize, HostDescriptor, HostDirectoryEntryStream,
    MetadataHashValue, NewTimestamp, OpenFlags, PathFlags,
};
use wasmtime_wasi::p2::{FsError, FsResult};
use wasmtime_wasi_io::streams::{DynInputStream, DynOutputStream};

use super::listing::Listing;
use super::{Fd, FilesView, calls, changes, open};

impl preopens::Host for FilesView<'_> {
    fn get_directories(&mut self) -> wasmtime::Result<Vec<(Fd, String)>> {
        let folders = preopens::Host::get_directories(&mut self.volumes)?;
        self.preopened(folders)
    }
}

impl types::Host for FilesView<'_> {
    fn convert_error_code(&mut self, error: FsError) -> wasmtime::Result<ErrorCode> {
        error.downcast()
    }

    fn filesystem_error_code(
        &mut self,
        error: Resource<wasmtime::Error>,
    ) -> wasmtime::Result<Option<ErrorCode>> {
        types::Host::filesystem_error_code(&mut self.volumes, error)
    }
}

impl HostDescriptor for FilesView<'_> {
    async fn open_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
        open: OpenFlags,
        mode: DescriptorFlags,
    ) -> FsResult<Fd> {
        let (fd, path) = self.locate(fd, path);
        let opened = open::begin(self, &fd, flags, path, open, mode)?.await?;
        open::finish(self, opened)
    }

    fn drop(&mut self, fd: Fd) -> wasmtime::Result<()> {
        self.close(fd)
    }

    fn read_via_stream(&mut self, fd: Fd, offset: Filesize) -> FsResult<Resource<DynInputStream>> {
        let stream = calls::read_stream(self, &fd, offset)?;
        Ok(self.volumes.table.push(stream)?)
    }

    fn write_via_stream(
        &mut self,
        fd: Fd,
        offset: Filesize,
    ) -> FsResult<Resource<DynOutputStream>> {
        let stream = calls::write_stream(self, fd, Some(offset))?;
        Ok(self.volumes.table.push(stream)?)
    }

    fn append_via_stream(&mut self, fd: Fd) -> FsResult<Resource<DynOutputStream>> {
        let stream = calls::write_stream(self, fd, None)?;
        Ok(self.volumes.table.push(stream)?)
    }

    async fn read(&mut self, fd: Fd, len: Filesize, offset: Filesize) -> FsResult<(Vec<u8>, bool)> {
        calls::read(self, &fd, len, offset)?.await
    }

    async fn write(&mut self, fd: Fd, buffer: Vec<u8>, offset: Filesize) -> FsResult<Filesize> {
        changes::write(self, &fd, buffer, offset)?.await
    }

    async fn read_directory(&mut self, fd: Fd) -> FsResult<Resource<DirectoryEntryStream>> {
        let listing = self.list(&fd)?;
        let stream = self.volumes.table.push(listing)?;
        Ok(Resource::new_own(stream.rep()))
    }

    async fn is_same_object(&mut self, one: Fd, other: Fd) -> wasmtime::Result<bool> {
        Ok(calls::is_same_object(self, &one, &other)?.await?)
    }

    async fn advise(
        &mut self,
        fd: Fd,
        offset: Filesize,
        len: Filesize,
        advice: Advice,
    ) -> FsResult<()> {
        calls::advise(self, &fd, offset, len, advice)?.await
    }

    async fn sync_data(&mut self, fd: Fd) -> FsResult<()> {
        changes::sync_data(self, &fd)?.await
    }

    async fn get_flags(&mut self, fd: Fd) -> FsResult<DescriptorFlags> {
        calls::get_flags(self, &fd)?.await
    }

    async fn get_type(&mut self, fd: Fd) -> FsResult<DescriptorType> {
        calls::get_type(self, &fd)?.await
    }

    async fn set_size(&mut self, fd: Fd, size: Filesize) -> FsResult<()> {
        changes::set_size(self, &fd, size)?.await
    }

    async fn set_times(
        &mut self,
        fd: Fd,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        changes::set_times(self, &fd, (accessed, modified))?.await
    }

    async fn sync(&mut self, fd: Fd) -> FsResult<()> {
        changes::sync(self, &fd)?.await
    }

    async fn create_directory_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        let (fd, path) = self.locate(fd, path);
        changes::create_directory_at(self, &fd, path)?.await
    }

    async fn stat(&mut self, fd: Fd) -> FsResult<DescriptorStat> {
        calls::stat(self, &fd)?.await
    }

    async fn stat_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FsResult<DescriptorStat> {
        let (fd, path) = self.locate(fd, path);
        calls::stat_at(self, &fd, flags, path)?.await
    }

    async fn set_times_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        let (fd, path) = self.locate(fd, path);
        changes::set_times_at(self, &fd, flags, path, (accessed, modified))?.await
    }

    async fn link_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        old: String,
        to: Fd,
        new: String,
    ) -> FsResult<()> {
        let ((fd, old), (to, new)) = (self.locate(fd, old), self.locate(to, new));
        changes::link_at(self, &fd, flags, old, &to, new)?.await
    }

    async fn readlink_at(&mut self, fd: Fd, path: String) -> FsResult<String> {
        let (fd, path) = self.locate(fd, path);
        calls::readlink_at(self, &fd, path)?.await
    }

    async fn remove_directory_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        let (fd, path) = self.locate(fd, path);
        changes::remove_directory_at(self, &fd, path)?.await
    }

    async fn rename_at(&mut self, fd: Fd, old: String, to: Fd, new: String) -> FsResult<()> {
        let ((fd, old), (to, new)) = (self.locate(fd, old), self.locate(to, new));
        changes::rename_at(self, &fd, old, &to, new)?.await
    }

    async fn symlink_at(&mut self, fd: Fd, source: String, target: String) -> FsResult<()> {
        let (fd, target) = self.locate(fd, target);
        changes::symlink_at(self, &fd, source, target)?.await
    }

    async fn unlink_file_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        let (fd, path) = self.locate(fd, path);
        changes::unlink_file_at(self, &fd, path)?.await
    }

    async fn metadata_hash(&mut self, fd: Fd) -> FsResult<MetadataHashValue> {
        calls::metadata_hash(self, &fd)?.await
    }

    async fn metadata_hash_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FsResult<MetadataHashValue> {
        let (fd, path) = self.locate(fd, path);
        calls::metadata_hash_at(self, &fd, flags, path)?.await
    }
}

impl HostDirectoryEntryStream for FilesView<'_> {
    async fn read_directory_entry(
        &mut self,
        stream: Resource<DirectoryEntryStream>,
    ) -> FsResult<Option<DirectoryEntry>> {
        let handle = Resource::<Listing>::new_borrow(stream.rep());
        let listing = self.volumes.table.get_mut(&handle)?;
        Ok(poll_fn(|cx| listing.poll_next(cx)).await?)
    }

    fn drop(&mut self, stream: Resource<DirectoryEntryStream>) -> wasmtime::Result<()> {
        let handle = Resource::<Listing>::new_own(stream.rep());
        self.volumes.table.delete(handle)?;
        Ok(())
    }
}
