//! Finds the migrations in a folder, and puts them in order.

use std::fs;
use std::path::Path;

use sha2::{Digest, Sha256};

use crate::script::Script;

/// A migration is sent in one request, and the server accepts no more.
const FILE_BYTES_MAX: u64 = 16 << 20;

pub struct Migration {
    /// The path of the file within the folder.
    pub name: String,
    /// Of the text, so that an encoding or a style of line ends makes no difference.
    pub sha256: String,
    pub script: Script,
}

impl Migration {
    pub fn new(name: &str, bytes: &[u8]) -> Result<Self, String> {
        let text = decode(bytes).ok_or_else(|| format!("{name} is not text: save it as UTF-8"))?;
        // With only CR as its line end, a file that begins with a comment would be one comment.
        let line_end = if text.contains('\n') { "\r\n" } else { "\r" };
        let text = text.replace(line_end, "\n");

        Ok(Self {
            name: name.to_owned(),
            sha256: guest_common::hex::lower(&Sha256::digest(&text)),
            script: Script::parse(&text).map_err(|error| format!("{name}:{error}"))?,
        })
    }
}

/// Reads each `NAME.sql` and `NAME/migration.sql`.
pub fn read(folder: &Path) -> Result<Vec<Migration>, String> {
    let unreadable = |error| format!("cannot read {}: {error}", folder.display());

    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        let mut name = entry.map_err(unreadable)?.file_name().display().to_string();
        if folder.join(&name).is_dir() {
            name.push_str("/migration.sql");
        }
        if is_migration(&name) && folder.join(&name).is_file() {
            names.push(name);
        }
    }
    if names.is_empty() {
        return Err("the image has no migrations: add a file such as 0001_tables.sql".to_owned());
    }
    names.sort_by(|one, other| order(one).cmp(&order(other)));

    let mut migrations = Vec::new();
    for name in names {
        let (path, unreadable) = (folder.join(&name), |error| format!("{name}: {error}"));
        if path.metadata().map_err(unreadable)?.len() > FILE_BYTES_MAX {
            let mib = FILE_BYTES_MAX >> 20;
            return Err(format!("{name} is larger than {mib} MiB: split it"));
        }
        migrations.push(Migration::new(&name, &fs::read(path).map_err(unreadable)?)?);
    }
    Ok(migrations)
}

/// Other tools keep the reverse of a migration in `NAME.down.sql`.
fn is_migration(name: &str) -> bool {
    let name = name.to_lowercase();
    name.ends_with(".sql") && !name.ends_with(".down.sql") && !name.starts_with('.')
}

/// The first number in a name counts by its value, so `2_b.sql` precedes `10_a.sql`.
fn order(name: &str) -> (&str, usize, &str, &str) {
    let is_digit = |character: char| character.is_ascii_digit();
    let (prefix, rest) = name.split_at(name.find(is_digit).unwrap_or(name.len()));
    let digits = &rest[..rest.len() - rest.trim_start_matches(is_digit).len()];
    let number = digits.trim_start_matches('0');
    (prefix, number.len(), number, name)
}

/// PowerShell writes UTF-16.
fn decode(bytes: &[u8]) -> Option<String> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, odd) = bytes.as_chunks();
        let units: Vec<_> = pairs.iter().copied().map(unit).collect();
        String::from_utf16(&units).ok().filter(|_| odd.is_empty())
    };

    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8(rest.to_vec()).ok(),
    }
}
