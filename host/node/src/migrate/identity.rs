//! Version 0.1 stored the key of the node, its certificate and that of the authority in three files.
use std::path::Path;

use minicloud_node_base::disk::{FileError, read_if_exists, remove_file};

pub(crate) const PARTS: [&str; 3] = ["node.key", "node.crt", "ca.crt"];

/// Returns the content of today's file, or `None` if a part does not exist.
pub(crate) fn read_parts(folder: &Path) -> Result<Option<Vec<u8>>, FileError> {
    let mut text = Vec::new();
    for part in PARTS {
        match read_if_exists(&folder.join(part))? {
            Some(part) => text.extend(part),
            None => return Ok(None),
        }
    }
    Ok(Some(text))
}

pub(crate) fn remove_parts(folder: &Path) -> Result<(), FileError> {
    for part in PARTS {
        remove_file(&folder.join(part))?;
    }
    Ok(())
}
