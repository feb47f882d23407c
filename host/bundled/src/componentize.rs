//! Runs the bundled guest `componentize` for `minicloud build`.
//!
//! The guest runs on an engine in the calling process. It needs no node, and gets no network.
use std::path::Path;
use std::sync::Arc;

use anyhow::bail;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::task::{Exit, LogStream};
use minicloud_engine::{ComponentSource, EngineOptions, HostMount, RunSpec};
use minicloud_net::{NoUplink, Switch};
use parking_lot::Mutex;

use crate::cache;
use crate::components::componentize;

/// Memory limit of the guest in bytes. It keeps several copies of the component.
const MEMORY_BYTES_MAX: u64 = 2 << 30;

/// Converts the file `input` in the directory `work` to the file `output` there. Returns the standard
/// output of the guest. The compiled guest may be kept in `data_dir`.
pub async fn run_componentize(work: &Path, data_dir: &Path) -> anyhow::Result<Vec<String>> {
    let guest = componentize()?;
    let engine = cache::engine(data_dir, EngineOptions::new)?;
    let component = engine
        .load(
            guest.digest(),
            ComponentSource::Bytes(guest.unpack().into()),
        )
        .await?;

    let stdout = Lines::default();
    let stderr = Lines::default();
    let (stdout_log, stderr_log) = (stdout.clone(), stderr.clone());
    let mut spec = RunSpec::new(TaskId(1), "componentize");
    spec.memory_bytes = MEMORY_BYTES_MAX;
    spec.mounts = vec![HostMount {
        host: work.to_owned(),
        guest: "/work".into(),
        read_only: false,
        size_bytes: None,
    }];
    spec.log = Arc::new(move |stream, line| match stream {
        LogStream::Stdout => stdout_log.push(line),
        LogStream::Stderr => stderr_log.push(line),
    });

    let net =
        Switch::new(NodeId(1), Arc::new(NoUplink)).attach(TaskId(1), None, Default::default());
    let task = engine.start(spec, &component, net).await?;
    match task.wait().await {
        Exit::Completed => Ok(stdout.take()),
        _ => bail!("{}", stderr.take().join("; ")),
    }
}

/// Lines that the guest has written.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<String>>>);

impl Lines {
    fn push(&self, line: &[u8]) {
        self.0
            .lock()
            .push(String::from_utf8_lossy(line).into_owned());
    }

    fn take(&self) -> Vec<String> {
        std::mem::take(&mut *self.0.lock())
    }
}
