//! Reads a file with SQL, and recognises the files that belong to a database.
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use minicloud_core::text;

/// The maximum size of a file with SQL.
const SQL_FILE_BYTES_MAX: u64 = 256 << 20;
/// The start of a database. Source: <https://sqlite.org/fileformat.html>.
const DATABASE_MAGIC: &[u8] = b"SQLite format 3\0";

/// Returns the name of the file for messages, and its text. The path `-` is standard input.
pub(super) fn read_sql(path: &Path) -> anyhow::Result<(String, String)> {
    let is_standard = path == Path::new("-");
    let name = match is_standard {
        true => "standard input".to_owned(),
        false => path.display().to_string(),
    };
    let cannot_read = || format!("cannot read {name}");

    let mut source: Box<dyn Read> = match is_standard {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(path).with_context(cannot_read)?),
    };
    let start = start_of(&mut source).with_context(cannot_read)?;
    if start == DATABASE_MAGIC {
        bail!("{name} is a database, not SQL; to replace all data with it, use --import FILE");
    }

    let text = text::read(start.as_slice().chain(source), SQL_FILE_BYTES_MAX);
    let text = text.with_context(cannot_read)?;
    Ok((name, text))
}

/// Returns the write-ahead log or the journal of a database, if it can have changes.
///
/// SQLite keeps them beside the target of a link. With `journal_mode=PERSIST`, it ends a transaction by
/// writing zeros to the start of the journal.
pub(super) fn log_beside(database: &Path) -> Option<PathBuf> {
    let real = match database.is_symlink() {
        true => fs::canonicalize(database).ok(),
        false => None,
    };

    ["-wal", "-journal"].into_iter().find_map(|suffix| {
        let mut path = real.as_deref().unwrap_or(database).as_os_str().to_owned();
        path.push(suffix);

        let has_content = fs::metadata(&path).is_ok_and(|log| log.len() > 0);
        let start = || File::open(&path).and_then(|mut log| start_of(&mut log));
        let is_cleared = || start().is_ok_and(|start| start.iter().all(|byte| *byte == 0));
        (has_content && !is_cleared()).then(|| PathBuf::from(&path))
    })
}

fn start_of(source: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    let length = DATABASE_MAGIC.len() as u64;
    source.take(length).read_to_end(&mut start)?;
    Ok(start)
}
