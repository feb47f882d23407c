//! Files that remain in a data directory when a node was not created or removed completely. Only
//! files that a node creates are ever removed.
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use minicloud_bundled::cache::is_own_cache;
use minicloud_client::socket::SOCKET_NAME;
use minicloud_daemon::{
    LOG_FILE, PREVIOUS_LOG_FILE, SERVICE_ERROR, SERVICE_MARKER, SERVICE_REQUEST,
};
use minicloud_node::node::data_dir::{self as layout, DataDir, NODE, VOLUMES};
use minicloud_node_base::disk::remove_tree;

use super::connect::holds_node;
use super::data_dir::{PROJECT_MARKER, process_lives};
use super::resting::RESTING_FILE;
use super::users::USERS;

/// What this program adds to the data directory of a node.
const OWN_ENTRIES: [&str; 8] = [
    LOG_FILE,
    PREVIOUS_LOG_FILE,
    PROJECT_MARKER,
    RESTING_FILE,
    SERVICE_MARKER,
    SERVICE_REQUEST,
    SERVICE_ERROR,
    USERS,
];
/// ext4 creates this at the top of a new disk.
const LOST_AND_FOUND: &str = "lost+found";

/// Whether a node can be created in `folder`: it does not exist, or contains only leftovers.
pub(crate) fn is_free(folder: &Path) -> bool {
    !holds_node(folder) && !process_lives(folder) && foreign(folder).is_none()
}

/// Removes leftovers, so that a node can be created. Fails if `folder` contains other files.
pub(crate) fn remove(folder: &Path) -> anyhow::Result<()> {
    if let Some(entry) = foreign(folder) {
        bail!(
            "the directory {} is not empty: it contains {}; choose another directory with --data-dir",
            folder.display(),
            entry.display()
        );
    }

    if folder.is_dir() {
        clear(folder).with_context(|| {
            format!(
                "cannot remove the files of an earlier node in {}",
                folder.display()
            )
        })?;
    }
    Ok(())
}

/// Removes all files of a node except the data of its volumes. Fails if a process uses `folder`.
pub(crate) fn clear(folder: &Path) -> anyhow::Result<()> {
    let _lock = DataDir::lock(folder)?;

    // `node.json` is removed first, because the other files alone do not count as a node.
    let mut files = vec![folder.join(NODE)];
    files.extend(entries(folder));

    for file in files {
        if !is_of_a_node(&file) || !file.exists() {
            continue;
        }
        if file.ends_with(VOLUMES) {
            // This removes only an empty directory: `leave` promises to keep the data of volumes.
            let _ = std::fs::remove_dir(&file);
        } else {
            remove_entry(&file)?;
        }
    }
    Ok(())
}

/// The first entry that does not belong to a node.
fn foreign(folder: &Path) -> Option<PathBuf> {
    entries(folder)
        .into_iter()
        .find(|entry| !is_of_a_node(entry))
}

/// Whether a node creates this entry. To replace a file such as `settings.json`, a node first
/// writes `settings.new`. To replace its socket, it first creates a hidden one.
fn is_of_a_node(entry: &Path) -> bool {
    let name = entry.file_name().unwrap_or_default().to_string_lossy();
    if name.starts_with(&format!(".{SOCKET_NAME}.")) || is_own_cache(entry) {
        return true;
    }

    let replaced = name.strip_suffix(".new");
    layout::ENTRIES.iter().chain(&OWN_ENTRIES).any(|&known| {
        let stem = known.split('.').next();
        name == known || (replaced.is_some() && replaced == stem)
    })
}

/// The entries of a directory, or none if it cannot be read. That of the file system itself is left out.
pub(crate) fn entries(folder: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .filter(|entry| !entry.ends_with(LOST_AND_FOUND))
        .collect()
}

/// Removes a file, or a directory with its content.
pub(crate) fn remove_entry(path: &Path) -> std::io::Result<()> {
    if path.is_dir() {
        remove_tree(path)
    } else {
        std::fs::remove_file(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder_with(files: &[&str]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for file in files {
            std::fs::create_dir_all(folder.path().join(file).parent().unwrap()).unwrap();
            std::fs::write(folder.path().join(file), "").unwrap();
        }
        folder
    }

    #[test]
    fn a_folder_named_cache_is_a_leftover_only_if_a_node_has_filled_it() {
        assert!(is_free(folder_with(&["cache/wasmtime-1/a.cwasm"]).path()));
        assert!(!is_free(folder_with(&["cache/photos/a.png"]).path()));
    }

    #[test]
    fn the_top_of_a_disk_is_free_and_keeps_what_fsck_has_found() {
        let folder = folder_with(&["lost+found/#12"]);
        assert!(is_free(folder.path()));
        remove(folder.path()).unwrap();
        assert!(folder.path().join("lost+found/#12").exists());
    }

    #[test]
    fn leftovers_are_removed_but_volumes_and_other_files_are_not() {
        let folder = folder_with(&[
            "identity/node.pem",
            "settings.json",
            "settings.new",
            "minicloud.lock",
            "volumes/db/data",
        ]);
        assert!(is_free(folder.path()));
        remove(folder.path()).unwrap();
        assert_eq!(entries(folder.path()), [folder.path().join("volumes")]);
        assert!(folder.path().join("volumes/db/data").exists());

        let folder = folder_with(&["settings.json", "letter.txt"]);
        assert!(!is_free(folder.path()));
        let refused = remove(folder.path()).unwrap_err().to_string();
        assert!(
            refused.contains("letter.txt") && refused.contains("--data-dir"),
            "{refused}"
        );
        assert!(
            folder.path().join("settings.json").exists()
                && folder.path().join("letter.txt").exists()
        );

        assert!(
            !is_free(folder_with(&[NODE]).path()),
            "a directory with a node is not free"
        );

        remove(&folder.path().join("absent")).unwrap();
        assert!(!folder.path().join("absent").exists());
    }

    #[test]
    fn files_that_a_process_uses_are_kept() {
        let folder = folder_with(&["settings.json"]);
        let held = DataDir::lock(folder.path()).unwrap();
        assert!(remove(folder.path()).is_err());
        assert!(folder.path().join("settings.json").exists());
        drop(held);
        remove(folder.path()).unwrap();
        assert!(entries(folder.path()).is_empty());
    }
}
