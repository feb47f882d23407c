//! `wasi:filesystem` of WASI 0.2: translates its types for `FilesView` and `Node`.
use std::future::poll_fn;

use rustix::fs::FileType;
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::filesystem::preopens;
use wasmtime_wasi::p2::bindings::filesystem::types::{
    self, Advice, DescriptorFlags, DescriptorStat, DescriptorType, DirectoryEntry,
    DirectoryEntryStream, ErrorCode, Filesize, HostDescriptor, HostDirectoryEntryStream,
    MetadataHashValue, NewTimestamp, OpenFlags, PathFlags,
};
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::p2::{FsError, FsResult};
use wasmtime_wasi_io::streams::{DynInputStream, DynOutputStream};

use super::listing::{Listed, Listing};
use super::read_ahead::CountedReads;
use super::tree::{Entry, FileError, METADATA_HASH_UPPER, Node, OpenRequest};
use super::{Fd, FilesView, Room, truncate_if_requested};
use crate::limits::FILE_READ_BYTES;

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

fn descriptor_type(is_folder: bool) -> DescriptorType {
    if is_folder {
        DescriptorType::Directory
    } else {
        DescriptorType::RegularFile
    }
}

fn directory_entry((name, kind): Listed) -> DirectoryEntry {
    let type_ = match kind {
        FileType::Directory => DescriptorType::Directory,
        FileType::RegularFile => DescriptorType::RegularFile,
        FileType::Symlink => DescriptorType::SymbolicLink,
        FileType::BlockDevice => DescriptorType::BlockDevice,
        FileType::CharacterDevice => DescriptorType::CharacterDevice,
        FileType::Fifo => DescriptorType::Fifo,
        FileType::Socket => DescriptorType::Socket,
        FileType::Unknown => DescriptorType::Unknown,
    };
    DirectoryEntry { type_, name }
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
    async fn advise(
        &mut self,
        fd: Fd,
        offset: Filesize,
        len: Filesize,
        advice: Advice,
    ) -> FsResult<()> {
        match self.node(&fd) {
            Some(_) => Ok(()),
            None => HostDescriptor::advise(&mut self.volumes, fd, offset, len, advice).await,
        }
    }

    async fn sync_data(&mut self, fd: Fd) -> FsResult<()> {
        match self.node(&fd) {
            Some(_) => Ok(()),
            None => HostDescriptor::sync_data(&mut self.volumes, fd).await,
        }
    }

    async fn get_flags(&mut self, fd: Fd) -> FsResult<DescriptorFlags> {
        match self.node(&fd) {
            Some(_) => Ok(DescriptorFlags::READ),
            None => HostDescriptor::get_flags(&mut self.volumes, fd).await,
        }
    }

    async fn get_type(&mut self, fd: Fd) -> FsResult<DescriptorType> {
        match self.node(&fd) {
            Some(node) => Ok(descriptor_type(node.is_folder())),
            None => HostDescriptor::get_type(&mut self.volumes, fd).await,
        }
    }

    async fn set_size(&mut self, fd: Fd, size: Filesize) -> FsResult<()> {
        self.check_write(&fd)?;
        HostDescriptor::set_size(&mut self.volumes, fd, size).await
    }

    async fn set_times(
        &mut self,
        fd: Fd,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        self.check_write(&fd)?;
        HostDescriptor::set_times(&mut self.volumes, fd, accessed, modified).await
    }

    async fn read(&mut self, fd: Fd, len: Filesize, offset: Filesize) -> FsResult<(Vec<u8>, bool)> {
        let Some(node) = self.node(&fd) else {
            return HostDescriptor::read(&mut self.volumes, fd, len, offset).await;
        };

        let mut content = node.content_from(offset)?;
        let is_at_end = content.is_empty();
        let len = usize::try_from(len).unwrap_or(usize::MAX);
        content.truncate(len.min(FILE_READ_BYTES));
        Ok((content.to_vec(), is_at_end))
    }

    async fn write(&mut self, fd: Fd, buffer: Vec<u8>, offset: Filesize) -> FsResult<Filesize> {
        self.check_space(&fd)?;
        let _grant = self.space(&fd).take_write(buffer.len()).await?;
        HostDescriptor::write(&mut self.volumes, fd, buffer, offset).await
    }

    async fn read_directory(&mut self, fd: Fd) -> FsResult<Resource<DirectoryEntryStream>> {
        let listing = self.list(&fd)?;
        let stream = self.volumes.table.push(listing)?;
        Ok(Resource::new_own(stream.rep()))
    }

    async fn sync(&mut self, fd: Fd) -> FsResult<()> {
        match self.node(&fd) {
            Some(_) => Ok(()),
            None => HostDescriptor::sync(&mut self.volumes, fd).await,
        }
    }

    async fn create_directory_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        self.check_create_directory(&fd, &path)?;
        let _grant = self.space(&fd).take_entry().await?;
        HostDescriptor::create_directory_at(&mut self.volumes, fd, path).await
    }

    async fn stat(&mut self, fd: Fd) -> FsResult<DescriptorStat> {
        match self.node(&fd) {
            Some(node) => Ok(stat(&node)),
            None => HostDescriptor::stat(&mut self.volumes, fd).await,
        }
    }

    async fn stat_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FsResult<DescriptorStat> {
        match self.find(&fd, &path)? {
            Some(Entry::Memory(node)) => Ok(stat(&node)),
            Some(Entry::HostFile { number, file }) => {
                let file = self.host_file(number, &file)?;
                HostDescriptor::stat(&mut self.volumes, file).await
            }
            None => HostDescriptor::stat_at(&mut self.volumes, fd, flags, path).await,
        }
    }

    async fn set_times_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
        accessed: NewTimestamp,
        modified: NewTimestamp,
    ) -> FsResult<()> {
        match self.find(&fd, &path)? {
            Some(Entry::Memory(_)) => Err(FileError::ReadOnly.into()),
            Some(Entry::HostFile { number, file }) => {
                let file = self.host_file(number, &file)?;
                HostDescriptor::set_times(&mut self.volumes, file, accessed, modified).await
            }
            None => {
                HostDescriptor::set_times_at(&mut self.volumes, fd, flags, path, accessed, modified)
                    .await
            }
        }
    }

    async fn link_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        old: String,
        to: Fd,
        new: String,
    ) -> FsResult<()> {
        let space = self.check_move(&fd, &to)?;
        let _grant = space.take_entry().await?;
        let _moving = space.guard_move().await;
        HostDescriptor::link_at(&mut self.volumes, fd, flags, old, to, new).await
    }

    async fn open_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
        mut open: OpenFlags,
        mode: DescriptorFlags,
    ) -> FsResult<Fd> {
        let request = open_request(open, mode);
        let Some(folder) = self.node(&fd) else {
            let opening = self.begin_open(&fd)?;
            let room = opening.room_to_create(request).await?;
            let is_full = matches!(room, Room::Full);
            if is_full {
                open &= !OpenFlags::CREATE;
            }

            let opened = HostDescriptor::open_at(&mut self.volumes, fd, flags, path, open, mode);
            return match opened.await {
                Ok(opened) => Ok(self.count(opened, opening)?),
                Err(_) if is_full => Err(FileError::NoSpace.into()),
                Err(error) => Err(error),
            };
        };

        let entry = folder.open(&path, request)?;
        truncate_if_requested(&entry, request).await?;
        Ok(self.push(entry, request)?)
    }

    fn drop(&mut self, fd: Fd) -> wasmtime::Result<()> {
        self.close(fd)
    }

    async fn readlink_at(&mut self, fd: Fd, path: String) -> FsResult<String> {
        self.check_read_link(&fd, &path)?;
        HostDescriptor::readlink_at(&mut self.volumes, fd, path).await
    }

    async fn remove_directory_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        self.check_remove(&fd, &path)?;
        HostDescriptor::remove_directory_at(&mut self.volumes, fd, path).await
    }

    async fn rename_at(&mut self, fd: Fd, old: String, to: Fd, new: String) -> FsResult<()> {
        let space = self.check_move(&fd, &to)?;
        let _moving = space.guard_move().await;
        HostDescriptor::rename_at(&mut self.volumes, fd, old, to, new).await
    }

    async fn symlink_at(&mut self, fd: Fd, source: String, target: String) -> FsResult<()> {
        self.check_write(&fd)?;
        let _grant = self.space(&fd).take_entry().await?;
        HostDescriptor::symlink_at(&mut self.volumes, fd, source, target).await
    }

    async fn unlink_file_at(&mut self, fd: Fd, path: String) -> FsResult<()> {
        self.check_remove(&fd, &path)?;
        HostDescriptor::unlink_file_at(&mut self.volumes, fd, path).await
    }

    fn read_via_stream(&mut self, fd: Fd, offset: Filesize) -> FsResult<Resource<DynInputStream>> {
        let Some(node) = self.node(&fd) else {
            let stream = HostDescriptor::read_via_stream(&mut self.volumes, fd, offset)?;
            let stream = CountedReads::wrap(self.volumes.table.delete(stream)?, self.account);
            return Ok(self.volumes.table.push(stream)?);
        };
        let content = node.content_from(offset)?;
        let stream: DynInputStream = Box::new(MemoryInputPipe::new(content));
        Ok(self.volumes.table.push(stream)?)
    }

    fn write_via_stream(
        &mut self,
        fd: Fd,
        offset: Filesize,
    ) -> FsResult<Resource<DynOutputStream>> {
        let (file, space) = (self.check_space(&fd)?, self.space(&fd));
        let stream = HostDescriptor::write_via_stream(&mut self.volumes, fd, offset)?;
        Ok(self.limit(stream, file, space)?)
    }

    fn append_via_stream(&mut self, fd: Fd) -> FsResult<Resource<DynOutputStream>> {
        let (file, space) = (self.check_space(&fd)?, self.space(&fd));
        let stream = HostDescriptor::append_via_stream(&mut self.volumes, fd)?;
        Ok(self.limit(stream, file, space)?)
    }

    async fn is_same_object(&mut self, one: Fd, other: Fd) -> wasmtime::Result<bool> {
        match self.compare(&one, &other) {
            Some(is_same) => Ok(is_same),
            None => HostDescriptor::is_same_object(&mut self.volumes, one, other).await,
        }
    }

    async fn metadata_hash(&mut self, fd: Fd) -> FsResult<MetadataHashValue> {
        match self.node(&fd) {
            Some(node) => Ok(metadata_hash(&node)),
            None => HostDescriptor::metadata_hash(&mut self.volumes, fd).await,
        }
    }

    async fn metadata_hash_at(
        &mut self,
        fd: Fd,
        flags: PathFlags,
        path: String,
    ) -> FsResult<MetadataHashValue> {
        match self.find(&fd, &path)? {
            Some(Entry::Memory(node)) => Ok(metadata_hash(&node)),
            Some(Entry::HostFile { number, file }) => {
                let file = self.host_file(number, &file)?;
                HostDescriptor::metadata_hash(&mut self.volumes, file).await
            }
            None => HostDescriptor::metadata_hash_at(&mut self.volumes, fd, flags, path).await,
        }
    }
}

impl HostDirectoryEntryStream for FilesView<'_> {
    async fn read_directory_entry(
        &mut self,
        stream: Resource<DirectoryEntryStream>,
    ) -> FsResult<Option<DirectoryEntry>> {
        let handle = Resource::<Listing>::new_borrow(stream.rep());
        let listing = self.volumes.table.get_mut(&handle)?;
        let next = poll_fn(|cx| listing.poll_next(cx)).await?;
        Ok(next.map(directory_entry))
    }

    fn drop(&mut self, stream: Resource<DirectoryEntryStream>) -> wasmtime::Result<()> {
        let handle = Resource::<Listing>::new_own(stream.rep());
        self.volumes.table.delete(handle)?;
        Ok(())
    }
}
