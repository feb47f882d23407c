//! The size limit of a mount, as a task sees it. `minicloud_mount` does the counting.
use std::fs::File;
use std::sync::{Arc, Once};
use std::time::Instant;

use minicloud_core::task::LogStream;
use minicloud_mount::{Grant, Limit, NoRoom};
use minicloud_net::monitor::{Cause, Refusals};
use parking_lot::Mutex;

use super::ROOT_FOLDER;
use super::tree::{FileError, path_segments};
use crate::error::bytes_text;
use crate::spec::{HostMount, LogSink, RunSpec};

/// The space of one volume. All instances of a task share it.
pub struct Quota {
    limit: Limit,
    target: String,
    /// Until then, the disk of the volume certainly has space.
    pub(super) ample_until: Mutex<Instant>,
    log: LogSink,
    explained: Once,
    /// `Some` for the root of a task of a service.
    warned_of_data: Option<Once>,
    refusals: Refusals,
}

impl Quota {
    /// Returns `None` if the mount has no size limit.
    pub fn of(mount: &HostMount, spec: &RunSpec, refusals: &Refusals) -> Option<Arc<Quota>> {
        let recorder = spec.recorders.get(&mount.host);
        let usage = recorder.map_or_else(Arc::default, |recorder| recorder.usage());
        let is_root = spec
            .scratch
            .as_ref()
            .is_some_and(|it| mount.host == it.join(ROOT_FOLDER));
        Some(Arc::new(Quota {
            limit: Limit::new(usage, mount.host.clone(), mount.size_bytes?),
            target: mount.guest.clone(),
            ample_until: Mutex::new(Instant::now()),
            log: spec.log.clone(),
            explained: Once::new(),
            warned_of_data: (is_root && !spec.slot.is_empty()).then(Once::new),
            refusals: refusals.clone(),
        }))
    }

    /// See [`Limit::take`].
    pub fn take(&self, growth_bytes: impl Fn() -> u64) -> Result<Grant<'_>, FileError> {
        self.limit.take(growth_bytes).map_err(|reason| {
            self.refusals.count(Cause::SizeLimit, &self.target);
            self.explained.call_once(|| self.explain(&reason));
            FileError::NoSpace
        })
    }

    /// See [`Limit::watch`].
    pub fn watch(&self, file: &Arc<File>) {
        self.limit.watch(file);
    }

    /// Says once that a database or an upload in the root of a task will be lost. `path` is open for writing.
    pub fn warn_of_data(&self, path: &str) {
        let Some(once) = self
            .warned_of_data
            .as_ref()
            .filter(|once| !once.is_completed())
        else {
            return;
        };
        let names = path_segments(path);
        let Some((name, folders)) = names.split_last().filter(|(_, it)| !it.contains(&"tmp"))
        else {
            return;
        };

        let is_database = [".db", ".sqlite", ".sqlite3"]
            .iter()
            .any(|it| name.ends_with(it));
        let uploads = folders
            .iter()
            .position(|it| ["media", "mediafiles", "uploads"].contains(it));
        if let Some(count) = uploads
            .map(|last| last + 1)
            .or(is_database.then_some(folders.len()))
        {
            let (file, folder) = (names.join("/"), folders[..count].join("/"));
            let line = format!(
                "minicloud: /{file:.200} is on no volume, so an update or a restart loses it; mount a volume at /{folder:.200}, or move the file to one"
            );
            once.call_once(|| (self.log)(LogStream::Stderr, line.as_bytes()));
        }
    }

    /// Writes the reason to the log of the task. The error of WASI has no room for one.
    fn explain(&self, reason: &NoRoom) {
        let problem = match reason {
            NoRoom::Full => format!(
                "has reached its size limit of {}; remove files, or mount it with a larger 'size='",
                bytes_text(self.limit.bytes())
            ),
            other => other.to_string(),
        };
        let line = format!("minicloud: the volume at {} {problem}", self.target);
        (self.log)(LogStream::Stderr, line.as_bytes());
    }
}
