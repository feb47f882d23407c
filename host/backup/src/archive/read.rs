//! Reads a backup from beginning to end.
use std::io::{self, Read};
use std::path::Path;

use minicloud_client::types::BackupSummary;
use minicloud_core::id::VolumeId;
use serde::Deserialize;
use tar::{Archive, Entry};

use super::{FORMAT_VERSION, SEAL_KEY, STATE, SUMMARY, VOLUMES};

/// The tar archive of a backup, after decryption and decompression.
pub type Source = Box<dyn Read>;

/// The content of an entry.
pub type PartReader<'a> = Entry<'a, Source>;

/// The part of a backup to which an entry belongs. Entries of images and volumes have the same path
/// as in the data directory of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    State,
    SealKey,
    Images,
    Volume(VolumeId),
}

/// Reads a backup completely, and calls `take` for each entry after the summary. Fails if the
/// backup is incomplete or damaged, but possibly only after `take` has received all entries.
pub fn read(
    source: Source,
    mut take: impl FnMut(&BackupSummary, Part, &mut PartReader<'_>) -> io::Result<()>,
) -> io::Result<BackupSummary> {
    let mut archive = Archive::new(source);
    let mut entries = archive.entries()?;
    let first = entries.next().ok_or_else(not_a_backup)?;
    let summary = read_summary(&mut first?)?;

    for entry in entries {
        let mut entry = entry?;
        let path = entry.path()?.into_owned();
        if let Some(part) = part_of(&path) {
            take(&summary, part, &mut entry)?;
        }
    }

    io::copy(&mut archive.into_inner(), &mut io::sink())?;
    Ok(summary)
}

/// Reads the summary from the first bytes of a backup. Returns `None` if they do not contain the
/// whole summary.
pub fn summary_at_start(bytes: &[u8]) -> Option<BackupSummary> {
    let mut archive = Archive::new(bytes);
    let mut first = archive.entries().ok()?.next()?.ok()?;
    read_summary(&mut first).ok()
}

fn read_summary<R: Read>(entry: &mut Entry<'_, R>) -> io::Result<BackupSummary> {
    #[derive(Deserialize)]
    struct Version {
        format: u32,
        version: String,
    }

    if *entry.path()? != *Path::new(SUMMARY) {
        return Err(not_a_backup());
    }
    let mut text = Vec::new();
    entry.read_to_end(&mut text)?;

    let Version { format, version } = serde_json::from_slice(&text)?;
    if format > FORMAT_VERSION {
        return Err(io::Error::new(
            io::ErrorKind::Unsupported,
            format!(
                "this version of minicloud cannot read the backup; use version {version}, which created it"
            ),
        ));
    }
    Ok(serde_json::from_slice(&text)?)
}

/// Returns `None` for entries that a later version may have added.
fn part_of(path: &Path) -> Option<Part> {
    let mut names = path.iter().map(|name| name.to_str());
    match names.next()?? {
        STATE => Some(Part::State),
        SEAL_KEY => Some(Part::SealKey),
        "images" => Some(Part::Images),
        VOLUMES => names.next()??.parse().ok().map(Part::Volume),
        _ => None,
    }
}

/// The error for a file that is something else.
pub fn not_a_backup() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "it is not a backup of minicloud",
    )
}
