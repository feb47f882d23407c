//! Connects the node to the engine: implements the executor of the node with `minicloud-engine`.
mod scratch;

use std::any::Any;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use minicloud_client::types::ImageImports;
use minicloud_core::spec::{Digest, FileKind};
use minicloud_core::task::{Exit, TaskState, TaskUsage};
use minicloud_core::view::NodeView;
use minicloud_engine::{
    CompilerCommand, ComponentSource, Console, Engine, EngineError, EngineOptions, GuestBucket,
    GuestFile, GuestFileKind, RunSpec, Task,
};
use minicloud_net::TaskNet;
use minicloud_node::worker::executor::{
    Executor, Launch, LogFn, RunBucket, RunFile, RunningTask, Streams, TaskError,
};
use minicloud_node_base::open_files;

use minicloud_bundled::cache;
use scratch::{Scratch, ScratchFolders};

/// Name of the hidden subcommand that compiles a component for a node.
pub const COMPILER_SUBCOMMAND: &str = "compile-for-node";

/// Runs the tasks of the node on an engine.
pub(crate) struct EngineExecutor {
    engine: Engine,
    scratch: ScratchFolders,
}

impl EngineExecutor {
    /// Creates an engine that is sized for this machine.
    pub(crate) fn new(data_dir: &Path) -> anyhow::Result<EngineExecutor> {
        let compiler = compiler()?;
        let engine = cache::engine(data_dir, |cache| EngineOptions {
            descriptors_max: open_files::for_tasks(),
            compiler: Some(compiler.clone()),
            ..EngineOptions::new(cache)
        })?;
        let scratch = ScratchFolders::new(data_dir);
        Ok(EngineExecutor { engine, scratch })
    }
}

fn compiler() -> anyhow::Result<CompilerCommand> {
    // On Linux, this path leads to the running program even after an upgrade has replaced its file.
    let running = Path::new("/proc/self/exe");
    let program = if running.exists() {
        running.to_owned()
    } else {
        std::env::current_exe().context("cannot find the path of this program")?
    };

    let args = vec![COMPILER_SUBCOMMAND.to_owned()];
    Ok(CompilerCommand { program, args })
}

#[async_trait]
impl Executor for EngineExecutor {
    async fn prepare(&self, digest: Digest, component: &Path) -> Result<(), TaskError> {
        self.engine
            .load(digest, ComponentSource::File(component.to_owned()))
            .await
            .map(|_| ())
            .map_err(task_error)
    }

    async fn compile(&self, digest: Digest, component: &Path) -> Result<(), TaskError> {
        let source = ComponentSource::File(component.to_owned());
        self.engine
            .compile(digest, source)
            .await
            .map_err(task_error)
    }

    async fn imports(&self, digest: Digest, component: &Path) -> Result<ImageImports, TaskError> {
        let source = ComponentSource::File(component.to_owned());
        let (all, unsupported) = match self.engine.load(digest, source).await {
            Ok(component) => (component.imports().to_vec(), Vec::new()),
            Err(EngineError::UnknownImports { names, imports }) => (imports, names),
            Err(error) => return Err(task_error(error)),
        };

        Ok(ImageImports {
            all,
            unsupported,
            error: None,
        })
    }

    async fn launch(
        &self,
        task: Launch,
        net: TaskNet,
        streams: Streams,
    ) -> Result<Arc<dyn RunningTask>, TaskError> {
        let component = self
            .engine
            .load(task.digest, ComponentSource::File(task.component))
            .await
            .map_err(task_error)?;

        let scratch = match task.assigned.template.settings.beside {
            Some(other) => self.scratch.of_running(other).ok_or_else(|| {
                TaskError::new(format!("task {other} does not run on this node: try again"))
            })?,
            None => self.scratch.for_assignment(&task.assigned).await,
        };
        let spec = RunSpec {
            scratch: Some(scratch.folder.clone()),
            mounts: task.mounts,
            recorders: task.recorders,
            files: task.files.into_iter().map(guest_file).collect(),
            buckets: task.buckets.into_iter().map(guest_bucket).collect(),
            log: with_line_breaks(streams.log),
            console: streams.console.map(|console| Console {
                input: console.input,
                output: console.output,
            }),
            ..RunSpec::assigned(&task.assigned, task.node)
        };

        let started = match task.assigned.desired {
            TaskState::Complete => self.engine.start_job(spec, &component, net).await,
            _ => self.engine.start(spec, &component, net).await,
        };
        let task = started.map_err(task_error)?;
        Ok(Arc::new(EngineTask(Arc::new(task), Some(scratch))))
    }

    fn note_view(&self, view: &NodeView) {
        self.scratch.remove_those_of_removed_services(view);
    }

    fn tasks_max(&self) -> u32 {
        self.engine.tasks_max()
    }
}

fn guest_file(file: RunFile) -> GuestFile {
    let kind = match file.kind {
        FileKind::Secret => GuestFileKind::Secret,
        FileKind::Config => GuestFileKind::Config,
    };
    GuestFile {
        kind,
        path: file.target,
        content: file.content.bytes().clone(),
    }
}

fn guest_bucket(bucket: RunBucket) -> GuestBucket {
    GuestBucket {
        spec: bucket.spec,
        password: bucket.password.map(|content| content.bytes().clone()),
    }
}

/// Adds the line breaks: the engine passes lines without them, but the node's logs expect the bytes
/// as the task wrote them.
fn with_line_breaks(log: LogFn) -> LogFn {
    Arc::new(move |stream, line| log(stream, &[line, b"\n"].concat()))
}

fn task_error(error: EngineError) -> TaskError {
    TaskError::new(error.to_string())
}

struct EngineTask(Arc<Task>, Option<Arc<Scratch>>);

impl Drop for EngineTask {
    /// Kills the task, and removes its temporary files when it has ended.
    fn drop(&mut self) {
        self.0.abort();
        let (task, scratch) = (Arc::clone(&self.0), self.1.take());
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async move {
                task.wait().await;
                drop(scratch);
            });
        }
    }
}

#[async_trait]
impl RunningTask for EngineTask {
    async fn wait(&self) -> Exit {
        self.0.wait().await
    }

    async fn stop(&self, grace: Duration) {
        self.0.stop(grace).await;
    }

    fn kill(&self) {
        self.0.abort();
    }

    fn usage(&self) -> TaskUsage {
        self.0.usage()
    }

    async fn profile(&self, duration: Duration) -> Option<BTreeMap<String, u64>> {
        Some(self.0.profile(duration).await)
    }

    fn keep_temporary_files(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.1.as_ref()?.keep())
    }
}
