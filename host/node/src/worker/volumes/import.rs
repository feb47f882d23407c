//! Unpacks a tar archive into a volume, also while its task runs. `writer` makes the changes.
//!
//! Each file appears whole or not at all. If the archive fails, the entries before the failure remain.
mod sparse;
mod writer;

use std::cell::Cell;
use std::ffi::OsStr;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use minicloud_client::types::ImportedFiles;
use minicloud_node_volumes::Hold;
use tar::{Archive, Entry, EntryType};

use super::folder::{INCOMING, refusal, relative, shown};
use crate::limits::{BACKUP_FOLDER_DEPTH_MAX, IMPORT_HEADER_BYTES_MAX};
use sparse::Sparse;
use writer::Writer;

/// Limits what the crate `tar` reads into memory, and notices an end that it would take for the right one.
struct Input<'a, R> {
    inner: R,
    allowed_bytes: &'a Cell<u64>,
    has_ended: &'a Cell<bool>,
}

/// `folder` is a relative path in the volume. Blocks.
pub(super) fn import(
    hold: &Hold,
    (top, limit_bytes): (&Path, Option<u64>),
    folder: &Path,
    archive: impl Read,
) -> io::Result<ImportedFiles> {
    let mut writer = Writer::new(hold, top, limit_bytes)?;
    let (allowed_bytes, has_ended) = (&Cell::new(IMPORT_HEADER_BYTES_MAX), &Cell::new(false));
    let mut archive = Archive::new(Input {
        inner: archive,
        allowed_bytes,
        has_ended,
    });

    let (mut imported, mut skipped) = (ImportedFiles::default(), Vec::new());
    let unreadable = |entries: u64| {
        refusal(match (entries, has_ended.get()) {
            (0, _) => "the input is not a complete tar archive".to_owned(),
            (_, true) => {
                format!("the archive ends too early; its first {entries} entries were imported")
            }
            (_, false) => {
                format!("the archive is damaged; its first {entries} entries were imported")
            }
        })
    };
    for entry in archive.entries()? {
        let mut entry = entry.map_err(|_| unreadable(imported.entries))?;
        allowed_bytes.set(u64::MAX);
        let sparse = Sparse::of(&mut entry).map_err(|_| unreadable(imported.entries))?;
        let path = match sparse.as_ref().and_then(|sparse| sparse.name.as_ref()) {
            Some(name) => folder.join(relative(name)?),
            None => folder.join(relative(&entry.path()?)?),
        };

        match unpack(&mut writer, folder, &path, &mut entry, sparse) {
            Ok(true) => imported.entries += 1,
            Ok(false) if entry.header().entry_type() == EntryType::XGlobalHeader => {}
            Ok(false) => skipped.push(shown(&path)),
            Err(_) if has_ended.get() => return Err(unreadable(imported.entries)),
            Err(error) => {
                return Err(io::Error::new(
                    error.kind(),
                    format!("cannot create {}: {error}", shown(&path)),
                ));
            }
        }
        skipped.truncate(2);
        io::copy(&mut entry, &mut io::sink())?;
        allowed_bytes.set(IMPORT_HEADER_BYTES_MAX);
    }
    if has_ended.get() {
        return Err(unreadable(imported.entries));
    }

    imported.size_bytes = writer.finish()?;
    imported.warnings.extend(skipped.first().map(|first| {
        let more = if skipped.len() > 1 { " and others" } else { "" };
        format!("skipped {first}{more}: a volume has only files, folders and links")
    }));
    Ok(imported)
}

/// Returns `false` for a type that a volume does not have.
fn unpack(
    writer: &mut Writer<'_>,
    folder: &Path,
    path: &Path,
    entry: &mut Entry<'_, impl Read>,
    sparse: Option<Sparse>,
) -> io::Result<bool> {
    if path.iter().count() > BACKUP_FOLDER_DEPTH_MAX {
        return Err(refusal(format!(
            "it is more than {BACKUP_FOLDER_DEPTH_MAX} levels deep"
        )));
    }
    if path.starts_with(INCOMING) {
        return Err(refusal("its name is reserved"));
    }

    let target = entry.link_name_bytes().unwrap_or_default().into_owned();
    let target = Path::new(OsStr::from_bytes(&target));
    match entry.header().entry_type() {
        EntryType::Directory => {
            writer.folder_with_mode(path, entry.header().mode().unwrap_or(0o755))?
        }
        // Old archives mark a folder only in this way.
        EntryType::Regular if entry.path_bytes().ends_with(b"/") => {
            writer.folder(path).map(drop)?
        }
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
            let header = entry.header();
            let attributes = (header.mode().unwrap_or(0o644), header.mtime().unwrap_or(0));
            let stored_bytes = entry.size();
            match sparse {
                Some(sparse) => {
                    let (length, mut content) = sparse.expand(entry, stored_bytes)?;
                    writer.file(path, attributes, length, &mut content)?;
                }
                None => writer.file(path, attributes, stored_bytes, entry)?,
            }
        }
        EntryType::Symlink => writer.symbolic_link(path, target)?,
        EntryType::Link => writer.hard_link(path, &folder.join(relative(target)?))?,
        _ => return Ok(false),
    }
    Ok(true)
}

impl<R: Read> Read for Input<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.has_ended
            .set(self.has_ended.get() || (count == 0 && !buffer.is_empty()));

        let allowed = self.allowed_bytes.get().checked_sub(count as u64);
        self.allowed_bytes
            .set(allowed.ok_or(io::ErrorKind::InvalidData)?);
        Ok(count)
    }
}
