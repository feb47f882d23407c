//! The size limit of a mount, as a task sees it. `minicloud_mount` does the counting.
use std::fs::File;
use std::path::PathBuf;
use std::sync::{Arc, Once};
use std::time::Instant;

use minicloud_core::task::LogStream;
use minicloud_core::units::format_size;
use minicloud_mount::{Grant, Limit, NoRoom};
use minicloud_net::TaskNet;
use minicloud_net::monitor::{Cause, Refusals};
use parking_lot::Mutex;

use super::tree::FileError;
use super::{ROOT_FOLDER, unsaved};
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
    root: Option<(PathBuf, TaskNet)>,
    refusals: Refusals,
}

impl Quota {
    /// Returns `None` if the mount has no size limit.
    pub fn of(mount: &HostMount, spec: &RunSpec, net: &TaskNet) -> Option<Arc<Quota>> {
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
            log: log_and_console(spec),
            explained: Once::new(),
            root: (is_root && !spec.slot.is_empty()).then(|| (mount.host.clone(), net.clone())),
            refusals: net.refusals().clone(),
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

    /// Reports a database or an upload in the root of a task. `file` is open for writing. Blocks.
    pub fn warn_of_data(&self, path: &str, file: &File) {
        if let Some((root, net)) = &self.root
            && let Some(data) = unsaved::recognise(root, path, file)
        {
            let line = format!("minicloud: {data}");
            if net.report_unsaved(data) {
                (self.log)(LogStream::Stderr, line.as_bytes());
            }
        }
    }

    /// Writes the reason to the log of the task. The error of WASI has no room for one.
    fn explain(&self, reason: &NoRoom) {
        let problem = match reason {
            NoRoom::Full if self.target == "/" => format!(
                "has reached its size limit of {}; remove files, or mount a volume for them",
                format_size(self.limit.bytes())
            ),
            NoRoom::Full => format!(
                "has reached its size limit of {}; remove files, or mount it with a larger 'size='",
                format_size(self.limit.bytes())
            ),
            other => other.to_string(),
        };
        let line = match self.target.as_str() {
            "/" => format!("minicloud: the folder with the files of the image {problem}"),
            target => format!("minicloud: the volume at {target} {problem}"),
        };
        (self.log)(LogStream::Stderr, line.as_bytes());
    }
}

/// The log of a command in the foreground is removed with its task. A quota writes only a few lines.
fn log_and_console(spec: &RunSpec) -> LogSink {
    let Some(console) = spec.console.as_ref().map(|it| it.output.downgrade()) else {
        return spec.log.clone();
    };

    let log = spec.log.clone();
    Arc::new(move |stream, line| {
        log(stream, line);
        if let Some(console) = console.upgrade() {
            console.send((stream, [line, b"\n"].concat().into())).ok();
        }
    })
}
