//! The names of log files, and their format: one JSON object per line.
use std::path::{Path, PathBuf};

use minicloud_core::id::TaskId;

use super::LogRecord;

pub(super) fn current(directory: &Path, task: TaskId) -> PathBuf {
    directory.join(format!("{task}.log"))
}

pub(super) fn rotated(directory: &Path, task: TaskId) -> PathBuf {
    directory.join(format!("{task}.log.1"))
}

pub(super) fn encode(lines: &[LogRecord]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in lines {
        serde_json::to_writer(&mut bytes, line).expect("a record is plain data");
        bytes.push(b'\n');
    }
    bytes
}

/// Returns `None` for a damaged line. A crash can truncate the last line of a file.
pub(super) fn decode(line: &[u8]) -> Option<LogRecord> {
    serde_json::from_slice(line).ok()
}
