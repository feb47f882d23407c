//! The interface that runs tasks: it prepares components, and starts and stops tasks.
//!
//! The `minicloud` binary implements it with the engine, so that this crate does not depend on
//! wasmtime. Tests use `testing::FakeExecutor`. `agent` runs tasks with it, and the API checks
//! uploaded components with it.

use std::any::Any;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_client::types::ImageImports;
use minicloud_core::id::{FileId, NodeId};
use minicloud_core::spec::{BucketSpec, Digest, FileKind};
use minicloud_core::task::{Exit, HostMount, LogStream, TaskUsage};
use minicloud_core::view::{AssignedTask, NodeView};
use minicloud_mount::Recorder;
use minicloud_net::{PipeReader, TaskNet};
use tokio::sync::mpsc;

use crate::manager::files::Content;

/// Runs components as tasks.
#[async_trait]
pub trait Executor: Send + Sync + 'static {
    /// Prepares a component for quick starts: it is validated, compiled, and cached by digest.
    ///
    /// There can be several calls for the same digest, even at the same time. An error means that
    /// no task of this component can run on this node (`rejected`). Dropping the future cancels the
    /// preparation.
    async fn prepare(&self, digest: Digest, component: &Path) -> Result<(), TaskError>;

    /// Like [`Executor::prepare`], for a component that may never run here. It should not stay in memory.
    async fn compile(&self, digest: Digest, component: &Path) -> Result<(), TaskError> {
        self.prepare(digest, component).await
    }

    /// Lists the imports of a component, even if some of them are not supported.
    async fn imports(&self, _: Digest, _component: &Path) -> Result<ImageImports, TaskError> {
        Ok(ImageImports::default())
    }

    /// Starts a task, and returns as soon as it runs.
    ///
    /// The agent waits for this even if the task should stop in the meantime, so it must be quick, or
    /// return after [`TaskNet::unwanted`]. The agent drops the returned task only after `wait` has returned or `kill` was
    /// called.
    async fn launch(
        &self,
        task: Launch,
        net: TaskNet,
        streams: Streams,
    ) -> Result<Arc<dyn RunningTask>, TaskError>;

    /// Called with each new view. The executor may drop what it keeps for services that have been removed.
    fn note_view(&self, _: &NodeView) {}

    /// Returns how many tasks this process has room for. 0 means that this is unknown.
    fn tasks_max(&self) -> u32 {
        0
    }
}

/// A running task. Dropping the last handle kills it.
#[async_trait]
pub trait RunningTask: Send + Sync {
    /// Waits until the task has ended, in any way. Every call returns the same result, even after
    /// the end.
    async fn wait(&self) -> Exit;
    /// Asks the task to stop, lets it drain for at most `grace`, and then ends it. Returns when it
    /// has ended.
    async fn stop(&self, grace: Duration);
    /// Ends the task immediately. `wait` returns soon afterwards.
    fn kill(&self);
    fn usage(&self) -> TaskUsage;

    /// Samples the task for some time, and returns the number of samples of each stack. The lines of a stack are
    /// its functions from the outermost one on. `None` means that this executor cannot do so.
    async fn profile(&self, _: Duration) -> Option<BTreeMap<String, u64>> {
        None
    }

    /// While the result exists, the temporary files stay, and the next launch of this task gets them.
    fn keep_temporary_files(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        None
    }
}

/// The standard streams of a task.
pub struct Streams {
    pub log: LogFn,
    /// Gets the output in addition to the log.
    pub console: Option<Console>,
}

/// The task's end of a console.
pub struct Console {
    pub input: PipeReader,
    /// The executor must limit the number of bytes that the receiver has not dropped yet. It drops this
    /// sender when the task has ended.
    pub output: mpsc::UnboundedSender<(LogStream, Bytes)>,
}

/// Receives the bytes that a task writes to its output streams, in order. Never blocks.
pub type LogFn = Arc<dyn Fn(LogStream, &[u8]) + Send + Sync>;

/// A task that is ready to start: its assignment, and what the node has prepared for it.
#[derive(Clone, Debug)]
pub struct Launch {
    /// Contains the template, with all settings of the task.
    pub assigned: Arc<AssignedTask>,
    pub node: NodeId,
    pub digest: Digest,
    /// The file that contains the component.
    pub component: PathBuf,
    pub mounts: Vec<HostMount>,
    /// The executor must report all changes to these mounts, by their folder on the host.
    pub recorders: BTreeMap<PathBuf, Arc<dyn Recorder>>,
    pub files: Vec<RunFile>,
    pub buckets: Vec<RunBucket>,
}

/// A bucket of `wasi:keyvalue`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunBucket {
    pub spec: BucketSpec,
    pub password: Option<Arc<Content>>,
}

/// A secret or config that is a file inside the task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunFile {
    pub id: FileId,
    pub kind: FileKind,
    /// The absolute path inside the task. It is empty for the password of a bucket.
    pub target: String,
    pub mode: u32,
    pub content: Arc<Content>,
}

/// The reason why a task could not be prepared or started. It is one line for `service ps`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct TaskError {
    pub message: String,
}

impl TaskError {
    pub fn new(message: impl Into<String>) -> Self {
        TaskError {
            message: message.into(),
        }
    }
}
