//! Lists the files of a volume for `volume files`.
use std::fs::File;
use std::io;
use std::path::Path;

use minicloud_client::types::VolumeFile;
use minicloud_core::time::Timestamp;
use minicloud_node_base::disk::folders::open_path;
use rustix::fs::{FileType, readlinkat};

use super::folder::{Found, find, if_exists, refusal, walk};
use crate::limits::LISTED_FILES_MAX;

/// The maximum size of the paths in a list. It must fit into a frame.
const PATH_BYTES_MAX: usize = 8 << 20;

/// Lists so many levels below a folder. Otherwise the result is the entry of the path itself.
pub(super) fn list(top: &File, path: &Path, levels: u32) -> io::Result<Vec<VolumeFile>> {
    let own = find(top, path, |found| describe(path, &found))?;
    if levels == 0 || own.kind != "folder" {
        return Ok(vec![own]);
    }

    let (mut files, mut bytes) = (Vec::new(), 0);
    walk(&open_path(top, path)?, levels as usize, |below, found| {
        let file = describe(&path.join(below), &found)?;
        bytes += file.path.len() + file.target.as_ref().map_or(0, String::len);
        if files.len() == LISTED_FILES_MAX || bytes > PATH_BYTES_MAX {
            return Err(refusal(
                "there are too many files to list; name a smaller folder",
            ));
        }
        files.push(file);
        Ok(())
    })?;
    files.sort_by(|a, b| Path::new(&a.path).cmp(Path::new(&b.path)));
    Ok(files)
}

fn describe(path: &Path, found: &Found<'_>) -> io::Result<VolumeFile> {
    let mut file = VolumeFile {
        path: path.to_string_lossy().into_owned(),
        ..VolumeFile::default()
    };
    let seconds = u64::try_from(found.status.st_mtime).unwrap_or_default();
    let millis = found.status.st_mtime_nsec / 1_000_000;
    file.modified_at_ms = Timestamp(seconds.saturating_mul(1_000).saturating_add(millis));

    let kind = match found.kind() {
        FileType::Directory => "folder",
        FileType::Symlink => {
            let target = if_exists(readlinkat(found.folder, found.name, Vec::new()))?;
            file.target = target.map(|target| target.to_string_lossy().into_owned());
            "link"
        }
        _ => {
            file.size_bytes = found.status.st_size.unsigned_abs();
            "file"
        }
    };
    file.kind = kind.to_owned();
    Ok(file)
}
