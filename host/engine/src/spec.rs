//! What the engine needs to know to run one task.
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::limits::{REQUEST_TIMEOUT_DEFAULT, TASK_MEMORY_DEFAULT_BYTES};
use minicloud_core::spec::BucketSpec;
use minicloud_core::spec::settings::TaskSettings;
pub use minicloud_core::task::HostMount;
use minicloud_core::task::LogStream;
use minicloud_core::view::AssignedTask;
use minicloud_mount::Recorder;
use minicloud_net::PipeReader;
use tokio::sync::mpsc;

/// Receives complete log lines, without the line break. It is called on the threads that run
/// guests, so it must not block.
pub type LogSink = Arc<dyn Fn(LogStream, &[u8]) + Send + Sync>;

/// The specification of one task: its names, its input and its limits.
pub struct RunSpec {
    pub task: TaskId,
    /// Name of the service, also passed to the guest as argument 0.
    pub service: String,
    pub slot: String,
    pub node: String,
    /// Value of the variable `HOSTNAME`, unless `env` sets it.
    pub hostname: String,
    /// Arguments after argument 0.
    pub args: Vec<String>,
    pub env: BTreeMap<String, String>,
    /// Limit for all memories and buffers of the task. 0 means the default.
    pub memory_bytes: u64,
    /// Limit for the CPU time, in thousandths of a core. 0 means no limit.
    pub cpu_millis: u32,
    /// Port on which an HTTP component receives requests.
    pub http_port: u16,
    /// Maximum number of requests that an HTTP component handles at the same time. `None` and 0
    /// mean the limit of the host.
    pub concurrency: Option<u32>,
    /// Time in which an HTTP component must begin its response. `None` means no limit.
    pub request_timeout: Option<Duration>,
    /// Whether the service sets that time. Otherwise, a server in the image can choose another one.
    pub has_own_request_timeout: bool,
    pub settings: TaskSettings,
    pub mounts: Vec<HostMount>,
    /// The recorders of those mounts that are volumes, by their folder on the host.
    pub recorders: BTreeMap<PathBuf, Arc<dyn Recorder>>,
    /// A folder for `/tmp` and each `tmpfs`. The engine creates it, and the caller removes it. Without
    /// it, the task has no temporary folders.
    pub scratch: Option<PathBuf>,
    pub files: Vec<GuestFile>,
    pub buckets: Vec<GuestBucket>,
    pub log: LogSink,
    /// Without a console, standard input is empty, and the output goes only to the log.
    pub console: Option<Console>,
}

/// The standard streams of a task, for a client that is attached to it.
pub struct Console {
    pub input: PipeReader,
    /// The task waits while too many of these bytes are not dropped yet. The channel closes when the
    /// task has ended.
    pub output: mpsc::UnboundedSender<(LogStream, Bytes)>,
}

impl RunSpec {
    /// Returns the default specification of a task. Its log is discarded.
    pub fn new(task: TaskId, service: impl Into<String>) -> RunSpec {
        let service = service.into();
        RunSpec {
            task,
            hostname: service.clone(),
            service,
            slot: String::new(),
            node: String::new(),
            args: Vec::new(),
            env: BTreeMap::new(),
            memory_bytes: 0,
            cpu_millis: 0,
            http_port: 80,
            concurrency: None,
            request_timeout: Some(REQUEST_TIMEOUT_DEFAULT),
            has_own_request_timeout: false,
            settings: TaskSettings::default(),
            mounts: Vec::new(),
            recorders: BTreeMap::new(),
            scratch: None,
            files: Vec::new(),
            buckets: Vec::new(),
            log: Arc::new(|_, _| {}),
            console: None,
        }
    }

    /// Returns the specification of a task on `node`, without its mounts, files and streams.
    pub fn assigned(task: &AssignedTask, node: NodeId) -> RunSpec {
        let template = &task.template;
        RunSpec {
            slot: task.slot.to_string(),
            node: node.to_string(),
            hostname: task.hostname.clone(),
            args: template.args.clone(),
            env: template.env.clone(),
            memory_bytes: template.resources.limit_memory_bytes,
            cpu_millis: template.resources.limit_cpu_millis,
            http_port: template.http_port,
            concurrency: template.concurrency,
            request_timeout: template.request_timeout(),
            has_own_request_timeout: template.request_timeout_ms.is_some(),
            settings: template.settings.clone(),
            ..RunSpec::new(task.id, &task.service_name)
        }
    }

    /// Returns the memory limit, or the default if none is set.
    pub fn memory_limit_bytes(&self) -> u64 {
        if self.memory_bytes == 0 {
            TASK_MEMORY_DEFAULT_BYTES
        } else {
            self.memory_bytes
        }
    }
}

impl fmt::Debug for RunSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RunSpec")
            .field("task", &self.task)
            .field("service", &self.service)
            .finish_non_exhaustive()
    }
}

/// A secret or config that the task reads as a file. It exists only in memory.
#[derive(Clone)]
pub struct GuestFile {
    pub kind: GuestFileKind,
    /// Absolute path inside the task.
    pub path: String,
    pub content: Bytes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GuestFileKind {
    Secret,
    /// Also available through `wasi:config/store`.
    Config,
}

/// A bucket of `wasi:keyvalue`. The guest cannot read its password.
#[derive(Clone)]
pub struct GuestBucket {
    pub spec: BucketSpec,
    pub password: Option<Bytes>,
}

/// Where to find the bytes of a component if it has to be compiled.
#[derive(Clone, Debug)]
pub enum ComponentSource {
    Bytes(Bytes),
    /// The file may be removed or replaced later, but not changed in place.
    File(PathBuf),
}
