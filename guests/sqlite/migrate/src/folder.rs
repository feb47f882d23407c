//! Reads the files of a folder, and turns one of them into a migration. `layout` decides which ones run.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use sha2::{Digest, Sha256};

use crate::script::Script;

const FILE_BYTES_MAX: u64 = 16 << 20;

/// The content of each file by its path, or why it cannot be read.
pub(crate) type Files = BTreeMap<String, Result<Vec<u8>, String>>;

#[derive(Clone)]
pub struct Migration {
    /// The path of the file within the folder.
    pub name: String,
    /// Of the text, so that an encoding or a style of line ends makes no difference.
    pub sha256: String,
    pub script: Script,
}

impl Migration {
    pub fn new(name: &str, bytes: &[u8]) -> Result<Self, String> {
        let text = text(bytes).ok_or_else(|| format!("{name} is not text: save it as UTF-8"))?;
        Ok(Self {
            name: name.to_owned(),
            sha256: guest_common::hex::lower(&Sha256::digest(&text)),
            script: Script::parse(&text).map_err(|error| format!("{name}:{error}"))?,
        })
    }
}

/// Reads all files below a folder, except hidden ones.
pub(crate) fn files(top: &Path) -> Result<Files, String> {
    let (mut files, mut folders) = (Files::new(), vec![String::new()]);

    while let Some(folder) = folders.pop() {
        let unreadable = |error| format!("cannot read {}: {error}", top.join(&folder).display());
        for entry in fs::read_dir(top.join(&folder)).map_err(unreadable)? {
            let file = entry.map_err(unreadable)?.file_name().display().to_string();
            if file.starts_with('.') {
                continue;
            }

            let name = format!("{folder}{file}");
            if top.join(&name).is_dir() {
                folders.push(name + "/");
            } else {
                let content = content(&top.join(&name), &name);
                files.insert(name, content);
            }
        }
    }
    Ok(files)
}

fn content(path: &Path, name: &str) -> Result<Vec<u8>, String> {
    let unreadable = |error| format!("{name}: {error}");
    if path.metadata().map_err(unreadable)?.len() > FILE_BYTES_MAX {
        let mib = FILE_BYTES_MAX >> 20;
        return Err(format!("{name} is larger than {mib} MiB: split it"));
    }
    fs::read(path).map_err(unreadable)
}

/// The same for each encoding and style of line ends. Databases have its digest, so it must stay as it is.
pub(crate) fn text(bytes: &[u8]) -> Option<String> {
    let text = decode(bytes)?;
    // With only CR as its line end, a file that begins with a comment would be one comment.
    let line_end = if text.contains('\n') { "\r\n" } else { "\r" };
    Some(text.replace(line_end, "\n"))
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
