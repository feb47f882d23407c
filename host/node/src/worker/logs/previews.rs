//! Remembers which logs belong to previews. They can contain data of the original, so they end with their service.
//!
//! An empty file `<task id>.<service id>.preview` marks such a log. It outlives the process, so a node that was down
//! deletes the log when it returns.
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};

use minicloud_core::id::{ServiceId, TaskId};

const EXTENSION: &str = "preview";

pub(super) fn marker(directory: &Path, task: TaskId, service: ServiceId) -> PathBuf {
    directory.join(format!("{task}.{service}.{EXTENSION}"))
}

pub(super) fn is_marker(path: &Path) -> bool {
    path.extension() == Some(OsStr::new(EXTENSION))
}

/// Returns the service of each task with a marked log.
pub(super) fn read(directory: &Path) -> io::Result<BTreeMap<TaskId, ServiceId>> {
    let mut marked = BTreeMap::new();
    for entry in std::fs::read_dir(directory)? {
        marked.extend(parse(&entry?.path()));
    }
    Ok(marked)
}

fn parse(path: &Path) -> Option<(TaskId, ServiceId)> {
    let stem = path.file_stem().filter(|_| is_marker(path))?;
    let (task, service) = stem.to_str()?.split_once('.')?;
    Some((task.parse().ok()?, service.parse().ok()?))
}
