//! Changes a volume as the engine does for a task: within its size limit, and recorded for its copies.
use std::collections::BTreeSet;
use std::fs::{self, File, FileTimes};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use minicloud_core::copies::{Effect, Need, Recorder};
use minicloud_node_volumes::Hold;
use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, Stat, fchmod, linkat, mkdirat, openat, renameat, statat,
    symlinkat, syncfs, unlinkat,
};
use rustix::io::Errno;

use super::super::folder::{INCOMING, if_exists, open_folder, refusal, shown, walk};

/// What the size limit counts for an entry at least.
const ENTRY_BYTES: u64 = 4 << 10;
const PIECE_BYTES: u64 = 256 << 10;
/// The same limit as for a task.
const LINK_TARGET_PARTS_MAX: usize = 64;

pub(super) struct Writer<'a> {
    hold: &'a Hold,
    top: File,
    /// The folder of the last entry. The next entry is usually in the same one.
    last: Option<(PathBuf, Arc<File>)>,
    limit_bytes: u64,
    /// What was free at the start, less what the import has taken.
    room_bytes: u64,
    written_bytes: u64,
}

impl Writer<'_> {
    pub(super) fn new<'a>(hold: &'a Hold, top: &Path, limit_bytes: u64) -> io::Result<Writer<'a>> {
        fs::create_dir_all(top)?;
        let mut writer = Writer {
            hold,
            top: File::open(top)?,
            last: None,
            limit_bytes,
            room_bytes: limit_bytes,
            written_bytes: 0,
        };
        writer.remove_incoming()?;

        let mut linked = BTreeSet::new();
        walk(&writer.top, usize::MAX, |_, found| {
            let is_new = found.status.st_nlink < 2 || linked.insert(found.status.st_ino);
            let bytes = if is_new {
                size(&found.status)
            } else {
                ENTRY_BYTES
            };
            writer.room_bytes = writer.room_bytes.saturating_sub(bytes);
            Ok(())
        })?;
        Ok(writer)
    }

    /// Makes the changes durable on this node, and returns the size of the files.
    pub(super) fn finish(self) -> io::Result<u64> {
        syncfs(&self.top)?;
        Ok(self.written_bytes)
    }

    /// Opens a folder. Creates it and those above it if they are missing.
    pub(super) fn folder(&mut self, path: &Path) -> io::Result<Arc<File>> {
        if let Some((_, folder)) = self.last.as_ref().filter(|(last, _)| last == path) {
            return Ok(Arc::clone(folder));
        }

        let mut folder = self.top.try_clone()?;
        for name in path.iter().map(Path::new) {
            folder = match open_folder(&folder, name) {
                Err(Errno::NOENT) => {
                    self.add_entry()?;
                    let create = || mkdirat(&folder, name, Mode::from_raw_mode(0o777));
                    self.change(Need::Entry, create, Effect::Created((&folder, text(name)?)))?;
                    open_folder(&folder, name)?
                }
                Err(Errno::NOTDIR | Errno::LOOP) => {
                    return Err(refusal(format!("{} is not a folder", shown(name))));
                }
                opened => opened?,
            };
        }
        Ok(Arc::clone(
            &self.last.insert((path.to_owned(), Arc::new(folder))).1,
        ))
    }

    /// `modified` is in seconds.
    pub(super) fn file(
        &mut self,
        path: &Path,
        (mode, modified): (u32, u64),
        length: u64,
        content: &mut impl Read,
    ) -> io::Result<()> {
        self.reserve(length.saturating_sub(ENTRY_BYTES))?;
        self.add_entry()?;
        let file = &self.create_incoming(mode)?;

        let (mut offset, mut counted, mut piece) = (0, ENTRY_BYTES, Vec::new());
        while offset < length {
            piece.clear();
            if content.take(PIECE_BYTES).read_to_end(&mut piece)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }

            let end = offset + piece.len() as u64;
            if piece.iter().any(|byte| *byte != 0) {
                self.grow(end.saturating_sub(counted))?;
                self.write(file, offset, &piece)?;
                counted = counted.max(end);
            }
            offset = end;
        }
        self.grow(length.saturating_sub(counted))?;

        let modified = UNIX_EPOCH.checked_add(Duration::from_secs(modified));
        let times = FileTimes::new().set_modified(modified.unwrap_or(UNIX_EPOCH));
        let complete = || file.set_len(length).and_then(|()| file.set_times(times));
        let change = self.hold.begin(Need::Nothing)?;
        let completed = complete();
        change.finish(Effect::Changed(file));
        completed?;

        self.written_bytes += length;
        self.put_in_place(path, Some(file))
    }

    pub(super) fn symbolic_link(&mut self, path: &Path, target: &Path) -> io::Result<()> {
        let target = text(target)?;
        if target.is_empty() || target.matches('/').count() >= LINK_TARGET_PARTS_MAX {
            return Err(refusal("its target is empty or too long"));
        }

        self.add_entry()?;
        let create = || symlinkat(target, &self.top, INCOMING);
        self.change(Need::Entry, create, Effect::Created((&self.top, INCOMING)))?;
        self.put_in_place(path, None)
    }

    pub(super) fn hard_link(&mut self, path: &Path, first: &Path) -> io::Result<()> {
        self.add_entry()?;
        let folder = open_folder(&self.top, first.parent().unwrap_or(first))?;
        let name = first.file_name().unwrap_or_default();
        let create = || linkat(&folder, name, &self.top, INCOMING, AtFlags::empty());
        self.change(Need::Entry, create, Effect::Linked((&self.top, INCOMING)))?;
        self.put_in_place(path, None)?;

        // A rename does nothing if both names have the same file.
        self.remove_incoming()
    }

    fn create_incoming(&self, mode: u32) -> io::Result<File> {
        let change = self.hold.begin(Need::Entry)?;
        let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
        let file = File::from(openat(&self.top, INCOMING, flags, Mode::RUSR | Mode::WUSR)?);
        // A task cannot change a mode, so it must be able to read and write the file.
        let changed = fchmod(&file, Mode::from_raw_mode(mode & 0o777 | 0o600));

        let at = (&self.top, INCOMING);
        change.finish(Effect::Opened { at, file: &file });
        changed?;
        Ok(file)
    }

    fn write(&self, file: &File, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let change = self.hold.begin(Need::Nothing)?;
        let written = file.write_all_at(bytes, offset);

        let (offset, count) = (Some(offset), bytes.len() as u64);
        change.finish(match written {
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
        self.change(Need::Nothing, rename, Effect::Renamed { from, to })?;
        let freed = old
            .filter(|old| old.st_nlink == 1)
            .map_or(0, |old| size(&old));
        self.room_bytes = self.room_bytes.saturating_add(freed);
        Ok(())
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
        let recording = self.hold.begin(need)?;
        change().map_err(Into::into)?;
        recording.finish(effect);
        Ok(())
    }

    fn add_entry(&mut self) -> io::Result<()> {
        self.reserve(ENTRY_BYTES)?;
        self.grow(ENTRY_BYTES)
    }

    fn reserve(&mut self, bytes: u64) -> io::Result<()> {
        self.room_bytes = self.room_bytes.checked_sub(bytes).ok_or_else(too_large)?;
        Ok(())
    }

    /// Counts growth that is about to happen. The task can have used the room since it was reserved, and the other
    /// copies would refuse a volume above its limit.
    fn grow(&self, bytes: u64) -> io::Result<()> {
        self.check_disk()?;
        self.hold.add_foreign_bytes(bytes);
        let used_bytes = self.hold.used_bytes().unwrap_or(0);
        if bytes > self.limit_bytes.saturating_sub(used_bytes) {
            return Err(too_large());
        }
        Ok(())
    }

    fn check_disk(&self) -> io::Result<()> {
        if !self.hold.has_space() {
            let reason = "the disk of the node is full";
            return Err(io::Error::new(io::ErrorKind::StorageFull, reason));
        }
        Ok(())
    }
}

impl Drop for Writer<'_> {
    fn drop(&mut self) {
        // If this fails, the next import removes the file.
        self.remove_incoming().ok();
    }
}

fn too_large() -> io::Error {
    refusal("the volume would exceed its size limit; mount it with a larger 'size='")
}

fn size(status: &Stat) -> u64 {
    status
        .st_size
        .unsigned_abs()
        .next_multiple_of(ENTRY_BYTES)
        .max(ENTRY_BYTES)
}

/// WASI has no other names.
fn text(name: &Path) -> io::Result<&str> {
    name.to_str()
        .ok_or_else(|| refusal("a name is not valid UTF-8"))
}
