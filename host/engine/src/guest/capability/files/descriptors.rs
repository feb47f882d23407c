//! Limits the file descriptors that the host holds for a task, and for all tasks together.
//!
//! Half of the total is reserved for the first few descriptors of each task. Tasks that open as many
//! files as they can therefore leave enough for ordinary ones. Of the other half, each task leaves as
//! many as it takes.
use std::fs::File;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Once, Weak};

use minicloud_core::task::LogStream;
use minicloud_net::monitor::{Cause, Refusals};
use parking_lot::Mutex;

use super::tree::FileError;
use crate::limits::{DESCRIPTORS_PER_TASK_MAX, DESCRIPTORS_PER_TASK_RESERVED};
use crate::spec::LogSink;

/// The descriptors of all tasks of an engine.
pub(crate) struct DescriptorPool {
    size: usize,
    used: AtomicUsize,
}

/// The descriptors of one task. All of its instances share them.
pub struct DescriptorShare {
    pool: Arc<DescriptorPool>,
    used: Mutex<usize>,
    log: LogSink,
    explained: Once,
    refusals: Refusals,
}

/// Counts one descriptor until it is dropped.
pub struct Permit(Arc<DescriptorShare>);

/// The open files of one instance.
pub struct OpenFiles {
    share: Arc<DescriptorShare>,
    /// A stream keeps its file open after the guest has closed the descriptor. The weak reference shows
    /// when the file is really closed.
    files: Vec<(Weak<File>, Permit)>,
    _mounts: Vec<Permit>,
}

impl DescriptorPool {
    pub(crate) fn new(size: usize) -> Arc<DescriptorPool> {
        let used = AtomicUsize::new(0);
        Arc::new(DescriptorPool { size, used })
    }

    pub(crate) fn share(
        self: &Arc<Self>,
        log: LogSink,
        refusals: Refusals,
    ) -> Arc<DescriptorShare> {
        Arc::new(DescriptorShare {
            pool: self.clone(),
            used: Mutex::new(0),
            log,
            explained: Once::new(),
            refusals,
        })
    }

    /// Takes a descriptor for a task that already has `held` of them.
    fn take(&self, held: usize) -> bool {
        let limit = match held {
            ..DESCRIPTORS_PER_TASK_RESERVED => self.size,
            DESCRIPTORS_PER_TASK_MAX.. => return false,
            _ => (self.size / 2).saturating_sub(held),
        };
        let add = |used| (used < limit).then_some(used + 1);
        self.used
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, add)
            .is_ok()
    }
}

impl DescriptorShare {
    pub(super) fn reserve(self: &Arc<Self>) -> Option<Permit> {
        let mut used = self.used.lock();
        if self.pool.take(*used) {
            *used += 1;
            return Some(Permit(self.clone()));
        }

        let (limit, advice) = if *used >= DESCRIPTORS_PER_TASK_MAX {
            ("task", "that is the maximum for a task")
        } else {
            (
                "node",
                "raise the limit of open files of the node (LimitNOFILE or 'ulimit -n')",
            )
        };
        self.refusals.count(Cause::OpenFiles, limit);

        // WASI has no error code for this, so the log explains it.
        self.explained.call_once(|| {
            let line = format!("minicloud: the task cannot open more than {used} files; {advice}");
            (self.log)(LogStream::Stderr, line.as_bytes());
        });
        None
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.0.used.lock() -= 1;
        self.0.pool.used.fetch_sub(1, Ordering::Relaxed);
    }
}

impl OpenFiles {
    /// Counts the mounted folders, which each instance opens. Returns `None` if they exceed the limit.
    pub fn new(share: &Arc<DescriptorShare>, mounts: usize) -> Option<OpenFiles> {
        let mut permits = Vec::new();
        for _ in 0..mounts {
            permits.push(share.reserve()?);
        }

        Some(OpenFiles {
            share: share.clone(),
            files: Vec::new(),
            _mounts: permits,
        })
    }

    /// Counts a descriptor that is about to be opened.
    pub fn reserve(&mut self) -> Result<Permit, FileError> {
        self.release_closed();
        self.share.reserve().ok_or(FileError::TooManyOpen)
    }

    /// Keeps the permit until the file is closed.
    pub fn keep(&mut self, file: &Arc<File>, permit: Permit) {
        self.files.push((Arc::downgrade(file), permit));
    }

    pub fn release_closed(&mut self) {
        self.files.retain(|(file, _)| file.strong_count() > 0);
    }
}
