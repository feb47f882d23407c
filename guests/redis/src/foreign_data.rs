//! Keeps the server from starting empty beside data that Redis would load: a snapshot, or the append-only files of
//! Redis 7.

use crate::config::KEYS;
use std::path::{Path, PathBuf};
use std::{fs, io};

const OWN_FILE: &str = "appendonly.aof";
/// Bitnami's images keep their data two folders below their volume, and Redis 7 has one more folder.
const FOLDER_DEPTH_MAX: usize = 3;

/// `skip` has the names of the obstacles that the user has accepted.
pub fn check(volume: &Path, skip: &str) -> Result<(), String> {
    let has_own_data = fs::metadata(volume.join(OWN_FILE)).is_ok_and(|file| file.len() > 0);
    if has_own_data || !volume.is_dir() {
        return Ok(());
    }

    let found =
        find(volume, 0).map_err(|error| format!("cannot read {}: {error}", volume.display()))?;
    let Some(file) = found else {
        return Ok(());
    };
    let remedy = "this server cannot load it, and would start empty; \
                  start Redis on that file and copy its keys with a client, or move the file away";
    let obstacle = KEYS.refuse("data", &file.display().to_string(), remedy);
    match obstacle.is_skipped(skip.split(',')) {
        true => Ok(()),
        false => Err(obstacle.to_string()),
    }
}

fn find(folder: &Path, depth: usize) -> io::Result<Option<PathBuf>> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let (path, found) = (entry.path(), entry.metadata()?);
        let is_data = path
            .extension()
            .is_some_and(|it| it == "rdb" || it == "aof" || it == "dfs");

        if found.is_file() && is_data && found.len() > 0 {
            return Ok(Some(path));
        }
        // Only root may read the folder for lost files at the top of a disk.
        if found.is_dir()
            && depth < FOLDER_DEPTH_MAX
            && entry.file_name() != "lost+found"
            && let Some(file) = find(&path, depth + 1)?
        {
            return Ok(Some(file));
        }
    }
    Ok(None)
}
