//! Lists a folder of a volume, some entries at a time.
//!
//! The listings of wasmtime-wasi have no limits. For WASI 0.2, each keeps all entries in memory. For
//! WASI 0.3, each occupies a thread until the guest has read it, and all guests share these threads.
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, openat, statat};
use rustix::io::Errno;
use wasmtime_wasi::p2::bindings::filesystem::types::{DescriptorType, DirectoryEntry};

use super::descriptors::Permit;
use super::threads::{Call, FileThreads};
use crate::limits::LISTING_BATCH_ENTRIES;

type Batch = VecDeque<io::Result<DirectoryEntry>>;

/// The entries of a folder that the guest has not read yet.
pub(super) struct Listing {
    entries: Batch,
    /// Reads the next batch on a thread that may block. `None` after the last batch.
    next: Option<Call<io::Result<Read>>>,
}

/// A batch, and the reader for the rest if there is one.
type Read = (Batch, Option<Reader>);

struct Reader {
    folder: Dir,
    threads: Arc<FileThreads>,
    _permit: Permit,
}

impl Listing {
    pub(super) fn of_folder(
        folder: Arc<File>,
        permit: Permit,
        threads: Arc<FileThreads>,
    ) -> Listing {
        let next = threads.clone().run(move || {
            // A listing needs a descriptor of its own, because the descriptor contains its position.
            let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
            let folder = Dir::new(openat(folder, ".", flags, Mode::empty())?)?;
            Reader {
                folder,
                threads,
                _permit: permit,
            }
            .read_batch()
        });

        Listing {
            entries: Batch::new(),
            next: Some(next),
        }
    }

    /// Lists entries that are already known. The flag of an entry says whether it is a folder.
    pub(super) fn of_names(names: impl IntoIterator<Item = (String, bool)>) -> Listing {
        let mut entries = Batch::new();
        for (name, is_folder) in names {
            let kind = if is_folder {
                FileType::Directory
            } else {
                FileType::RegularFile
            };
            entries.push_back(Ok(directory_entry(name, kind)));
        }
        Listing {
            entries,
            next: None,
        }
    }

    /// Returns the next entry, or `None` after the last one.
    pub(super) fn poll_next(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<Option<DirectoryEntry>>> {
        if self.entries.is_empty()
            && let Some(next) = &mut self.next
        {
            let read = ready!(Pin::new(next).poll(cx));
            self.next = None;

            let (entries, reader) = read?;
            self.entries = entries;
            self.next = reader.map(|reader| reader.threads.clone().run(|| reader.read_batch()));
        }
        Poll::Ready(self.entries.pop_front().transpose())
    }
}

impl Reader {
    fn read_batch(mut self) -> io::Result<Read> {
        let mut batch = Batch::new();
        while batch.len() < LISTING_BATCH_ENTRIES {
            let Some(entry) = self.folder.read().transpose()? else {
                return Ok((batch, None));
            };

            match entry.file_name().to_str() {
                Ok("." | "..") => {}
                Ok(name) => batch.push_back(self.describe(name, entry.file_type())),
                Err(_) => batch.push_back(Err(Errno::ILSEQ.into())),
            }
        }
        Ok((batch, Some(self)))
    }

    fn describe(&self, name: &str, mut kind: FileType) -> io::Result<DirectoryEntry> {
        // Some file systems do not store the type in the folder.
        if kind == FileType::Unknown {
            let status = statat(self.folder.fd()?, name, AtFlags::SYMLINK_NOFOLLOW)?;
            kind = FileType::from_raw_mode(status.st_mode);
        }
        Ok(directory_entry(name.to_owned(), kind))
    }
}

fn directory_entry(name: String, kind: FileType) -> DirectoryEntry {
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
