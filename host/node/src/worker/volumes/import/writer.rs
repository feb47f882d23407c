//! Changes a volume as the engine does for a task: within its size limit, and recorded for its copies.
use std::fs::{self, File, FileTimes};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use minicloud_mount::{Change, ENTRY_BYTES, Effect, Grant, Limit, Need, Recorder};
use minicloud_node_base::disk::folders::{Folders, open_folder, open_path};
use minicloud_node_volumes::Hold;
use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, fchmod, linkat, mkdirat, openat, renameat, statat, symlinkat,
    syncfs, unlinkat,
};
use rustix::io::Errno;

use super::super::folder::{INCOMING, if_exists, refusal, shown};

const PIECE_BYTES: u64 = 256 << 10;
/// The same limit as for a task.
const LINK_TARGET_PARTS_MAX: usize = 64;

pub(super) struct Writer<'a> {
    hold: &'a Hold,
    top: File,
    folders: Folders,
    limit: Option<Limit>,
    written_bytes: u64,
}

impl Writer<'_> {
    pub(super) fn new<'a>(
        hold: &'a Hold,
        top: &Path,
        limit_bytes: Option<u64>,
    ) -> io::Result<Writer<'a>> {
        fs::create_dir_all(top)?;
        let writer = Writer {
            hold,
            top: File::open(top)?,
            folders: Folders::default(),
            limit: limit_bytes.map(|bytes| Limit::new(hold.usage(), top.to_owned(), bytes)),
            written_bytes: 0,
        };
        writer.remove_incoming()?;
        Ok(writer)
    }

    /// Makes the changes durable on this node, and returns the size of the files.
    pub(super) fn finish(self) -> io::Result<u64> {
        syncfs(&self.top)?;
        Ok(self.written_bytes)
    }

    /// Opens a folder. Creates it and those above it if they are missing.
    pub(super) fn folder(&mut self, path: &Path) -> io::Result<Arc<File>> {
        let mut folders = std::mem::take(&mut self.folders);
        let folder = folders.open(&self.top, path, |parent, name| {
            self.enter(parent, Path::new(name))
        });
        self.folders = folders;
        folder
    }

    /// The top folder keeps its mode, and the node its access.
    pub(super) fn folder_with_mode(&mut self, path: &Path, mode: u32) -> io::Result<()> {
        let folder = &*self.folder(path)?;
        if path.file_name().is_none() {
            return Ok(());
        }
        let change = || fchmod(folder, Mode::from_raw_mode(mode & 0o777 | 0o700));
        self.change(Need::Nothing, change, Effect::Changed(folder))
    }

    fn enter(&self, parent: &File, name: &Path) -> io::Result<File> {
        match open_folder(parent, name) {
            Err(Errno::NOENT) => {
                let create = || mkdirat(parent, name, Mode::from_raw_mode(0o777));
                self.change(Need::Entry, create, Effect::Created((parent, text(name)?)))?;
                Ok(open_folder(parent, name)?)
            }
            Err(Errno::NOTDIR | Errno::LOOP) => {
                Err(refusal(format!("{} is not a folder", shown(name))))
            }
            opened => Ok(opened?),
        }
    }

    /// `modified` is in seconds.
    pub(super) fn file(
        &mut self,
        path: &Path,
        (mode, modified): (u32, u64),
        length: u64,
        content: &mut impl Read,
    ) -> io::Result<()> {
        // A large file fails before it has taken the last room from the task.
        if length > PIECE_BYTES {
            drop(self.grow(length)?);
        }
        let file = &self.create_incoming(mode)?;

        let (mut offset, mut counted, mut piece) = (0, ENTRY_BYTES, Vec::new());
        while offset < length {
            piece.clear();
            if content.take(PIECE_BYTES).read_to_end(&mut piece)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }

            let end = offset + piece.len() as u64;
            if piece.iter().any(|byte| *byte != 0) {
                let end = end.next_multiple_of(ENTRY_BYTES);
                self.write(file, offset, &piece, end.saturating_sub(counted))?;
                counted = counted.max(end);
            }
            offset = end;
        }

        let modified = UNIX_EPOCH.checked_add(Duration::from_secs(modified));
        let times = FileTimes::new().set_modified(modified.unwrap_or(UNIX_EPOCH));
        let complete = || file.set_len(length).and_then(|()| file.set_times(times));
        let change = self.begin(Need::Nothing, length.saturating_sub(counted))?;
        let completed = complete();
        change.done(Effect::Changed(file));
        completed?;

        self.written_bytes += length;
        self.put_in_place(path, Some(file))
    }

    pub(super) fn symbolic_link(&mut self, path: &Path, target: &Path) -> io::Result<()> {
        let target = text(target)?;
        if target.is_empty() || target.matches('/').count() >= LINK_TARGET_PARTS_MAX {
            return Err(refusal("its target is empty or too long"));
        }

        let create = || symlinkat(target, &self.top, INCOMING);
        self.change(Need::Entry, create, Effect::Created((&self.top, INCOMING)))?;
        self.put_in_place(path, None)
    }

    pub(super) fn hard_link(&mut self, path: &Path, first: &Path) -> io::Result<()> {
        let folder = open_path(&self.top, first.parent().unwrap_or(first))?;
        let name = first.file_name().unwrap_or_default();
        let create = || linkat(&folder, name, &self.top, INCOMING, AtFlags::empty());
        self.change(Need::Entry, create, Effect::Linked((&self.top, INCOMING)))?;
        self.put_in_place(path, None)?;

        // A rename does nothing if both names have the same file.
        self.remove_incoming()
    }

    fn create_incoming(&self, mode: u32) -> io::Result<File> {
        let change = self.begin(Need::Entry, ENTRY_BYTES)?;
        let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
        let file = File::from(openat(&self.top, INCOMING, flags, Mode::RUSR | Mode::WUSR)?);
        // The node and its tasks must be able to read and write the file.
        let changed = fchmod(&file, Mode::from_raw_mode(mode & 0o777 | 0o600));

        let at = (&self.top, INCOMING);
        change.done(Effect::Opened { at, file: &file });
        changed?;
        Ok(file)
    }

    fn write(&self, file: &File, offset: u64, bytes: &[u8], growth_bytes: u64) -> io::Result<()> {
        let change = self.begin(Need::Nothing, growth_bytes)?;
        let written = file.write_all_at(bytes, offset);

        let (offset, count) = (Some(offset), bytes.len() as u64);
        change.done(match written {
            Ok(()) => Effect::Wrote {
                file,
                offset,
                bytes,
            },
            Err(_) => Effect::WroteUnknown {
                file,
                offset,
                count,
            },
        });
        written
    }

    fn put_in_place(&mut self, path: &Path, file: Option<&File>) -> io::Result<()> {
        let folder = self.folder(path.parent().unwrap_or(path))?;
        let name = text(Path::new(path.file_name().unwrap_or(".".as_ref())))?;
        let old = if_exists(statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW))?;
        if old.is_some_and(|old| FileType::from_raw_mode(old.st_mode) == FileType::Directory) {
            return Err(refusal("the volume has a folder with this name"));
        }
        // After a crash, the volume must have the old content or the new one.
        if let (Some(_), Some(file)) = (old, file) {
            file.sync_data()?;
        }

        let (from, to) = ((&self.top, INCOMING), (&*folder, name));
        let rename = || renameat(&self.top, INCOMING, &folder, name);
        self.change(Need::Nothing, rename, Effect::Renamed { from, to })
    }

    fn remove_incoming(&self) -> io::Result<()> {
        if if_exists(statat(&self.top, INCOMING, AtFlags::SYMLINK_NOFOLLOW))?.is_none() {
            return Ok(());
        }
        let remove = || unlinkat(&self.top, INCOMING, AtFlags::empty());
        self.change(
            Need::Nothing,
            remove,
            Effect::Removed((&self.top, INCOMING)),
        )
    }

    fn change<E: Into<io::Error>>(
        &self,
        need: Need,
        change: impl FnOnce() -> Result<(), E>,
        effect: Effect<'_>,
    ) -> io::Result<()> {
        let begun = self.begin(need, if need == Need::Entry { ENTRY_BYTES } else { 0 })?;
        change().map_err(Into::into)?;
        begun.done(effect);
        Ok(())
    }

    fn begin(&self, need: Need, growth_bytes: u64) -> io::Result<Change<'_>> {
        Change::begin(Some(self.hold), need, || self.grow(growth_bytes))
    }

    /// Counts growth that is about to happen. Keep the result until it has.
    fn grow(&self, bytes: u64) -> io::Result<Option<Grant<'_>>> {
        if bytes > 0 && !self.hold.has_space() {
            let reason = "the disk of the node is full";
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }

        let grant = self.limit.as_ref().map(|limit| limit.take(|| bytes));
        grant
            .transpose()
            .map_err(|reason| refusal(format!("the volume {reason}")))
    }
}

impl Drop for Writer<'_> {
    fn drop(&mut self) {
        // If this fails, the next import removes the file.
        self.remove_incoming().ok();
    }
}

/// WASI has no other names.
fn text(name: &Path) -> io::Result<&str> {
    name.to_str()
        .ok_or_else(|| refusal("a name is not valid UTF-8"))
}
