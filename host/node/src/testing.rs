//! Fakes for the tests of this crate and of crates that use it: an executor, a replicated state,
//! and a network of streams.
//!
//! They use tokio's clock, so tests can pause time. A real node uses none of them.
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use minicloud_core::id::TaskId;
use minicloud_core::spec::Digest;
use minicloud_core::time::Timestamp;
use minicloud_core::view::AssignedTask;
use minicloud_node_base::env::{Clock, Random};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::manager::files::Content;
use crate::worker::agent::{ImageSource, LogSink};
use crate::worker::executor::{LogFn, RunFile};
use crate::worker::files::FileSource;

mod cluster;
mod executor;
mod streams;

pub use cluster::{FakeCluster, FakeManager};
pub use executor::{Behaviour, FakeExecutor};
pub use streams::FakeStreams;

/// A wall clock that follows tokio's clock, which may be paused.
pub struct TestClock {
    started: Instant,
}

impl TestClock {
    #[expect(clippy::new_ret_no_self, reason = "clocks are always shared")]
    pub fn new() -> Arc<dyn Clock> {
        Arc::new(TestClock {
            started: Instant::now(),
        })
    }
}

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        Timestamp(1_000_000_000_000) + self.started.elapsed()
    }
}

/// A random source that returns the same numbers for the same seed.
pub struct TestRandom(AtomicU64);

impl TestRandom {
    #[expect(clippy::new_ret_no_self, reason = "random sources are always shared")]
    pub fn new(seed: u64) -> Arc<dyn Random> {
        Arc::new(TestRandom(AtomicU64::new(seed)))
    }
}

impl Random for TestRandom {
    fn fill(&self, bytes: &mut [u8]) {
        for chunk in bytes.chunks_mut(8) {
            // splitmix64
            let mut value = self.0.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
            value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            chunk.copy_from_slice(&(value ^ (value >> 31)).to_le_bytes()[..chunk.len()]);
        }
    }
}

/// Has every image except those that a test removes. The path of an image exists, but it is not a
/// component.
#[derive(Default)]
pub struct FakeImages {
    missing: Mutex<Vec<Digest>>,
}

impl FakeImages {
    /// From now on, this image is missing.
    pub fn lose(&self, digest: Digest) {
        self.missing.lock().push(digest);
    }
}

#[async_trait]
impl ImageSource for FakeImages {
    async fn ensure(&self, digest: Digest) -> Result<PathBuf, String> {
        if self.missing.lock().contains(&digest) {
            Err(format!("no node has image {digest}"))
        } else {
            Ok(PathBuf::from("/"))
        }
    }
}

/// Returns every secret and config with its own name as content, unless a test sets an error.
#[derive(Default)]
pub struct FakeFiles {
    asked: Mutex<Vec<TaskId>>,
    refusal: Mutex<Option<String>>,
}

impl FakeFiles {
    /// From now on, every request fails for this reason.
    pub fn refuse(&self, reason: &str) {
        *self.refusal.lock() = Some(reason.to_owned());
    }

    /// Returns the tasks whose files were requested.
    pub fn asked(&self) -> Vec<TaskId> {
        self.asked.lock().clone()
    }
}

#[async_trait]
impl FileSource for FakeFiles {
    async fn files(&self, assigned: &AssignedTask) -> Result<Vec<RunFile>, String> {
        self.asked.lock().push(assigned.id);
        if let Some(reason) = self.refusal.lock().clone() {
            return Err(reason);
        }

        let mut files = Vec::new();
        for (kind, file) in assigned.template.files() {
            let content = file.name.as_bytes().to_vec();
            files.push(RunFile {
                id: file.id,
                kind,
                target: file.target.clone(),
                mode: file.mode,
                content: Arc::new(Content::new(content.into())),
            });
        }
        Ok(files)
    }
}

/// Discards the output of tasks.
pub struct NoLogs;

impl LogSink for NoLogs {
    fn open(&self, _task: TaskId) -> LogFn {
        Arc::new(|_, _| {})
    }

    fn ended(&self, _task: TaskId) {}
}
