//! Access to files, and the search for the compose file of a folder.
use std::io;
use std::path::{Component, Path, PathBuf};

use minicloud_core::text;

use crate::limits::{Budget, Size};
use crate::place::{Error, Result};

/// Reads the files of a project. The command line reads from the disk, tests from memory.
pub trait Files {
    /// The text of a file. It may have a byte order mark and any line ends.
    fn read(&self, path: &Path) -> io::Result<String>;
    fn is_file(&self, path: &Path) -> bool;
    fn is_folder(&self, path: &Path) -> bool;
}

/// Names of the main file, the preferred one first.
const MAIN: [&str; 4] = [
    "compose.yaml",
    "compose.yml",
    "docker-compose.yml",
    "docker-compose.yaml",
];
/// Names of the file that overrides the main file, the preferred one first.
const OVERRIDE: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// The files to load when the user names none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discovery {
    /// The main file, and the file that overrides it if there is one.
    pub files: Vec<PathBuf>,
    /// Other main files in the same folder, which are not loaded.
    pub ignored: Vec<PathBuf>,
}

/// Looks for a main file in `folder`, then in its parent folders, and for an override file next to
/// it.
pub fn discover(files: &dyn Files, folder: &Path) -> Result<Discovery> {
    for folder in folder.ancestors() {
        let existing = |names: [&str; 4]| -> Vec<PathBuf> {
            let paths = names.iter().map(|name| folder.join(name));
            paths.filter(|path| files.is_file(path)).collect()
        };

        let mut found = existing(MAIN);
        if found.is_empty() {
            continue;
        }

        let ignored = found.split_off(1);
        found.extend(existing(OVERRIDE).into_iter().next());
        return Ok(Discovery {
            files: found,
            ignored,
        });
    }

    Err(Error::new(format!(
        "no compose file ({}) in {} or its parent directories: specify one with -f",
        MAIN.join(", "),
        folder.display()
    )))
}

/// Reads a file as clean text. `shown` is its name in messages.
pub(crate) fn read(files: &dyn Files, path: &Path, shown: &str, budget: &Budget) -> Result<String> {
    let failed = |reason: String| Error::new(format!("cannot read {shown}: {reason}"));
    let charge = |size| budget.charge(size).map_err(|error| failed(error.message));

    charge(Size::value(0))?;
    let content = files
        .read(path)
        .map_err(|error| failed(error.to_string()))?;
    charge(Size::text(content.len()))?;
    Ok(text::clean(&content))
}

/// Removes `.` and `..` from `path` without looking at the disk, so symbolic links are not
/// followed.
pub(crate) fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if normal.file_name().is_some() => {
                normal.pop();
            }
            other => normal.push(other),
        }
    }
    normal
}
