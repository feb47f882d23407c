//! The form in which executors for version 0.3 get a task. It does not grow.
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use minicloud_core::id::TaskId;
use minicloud_core::limits::TASK_MEMORY_DEFAULT_BYTES;
use minicloud_core::spec::Digest;
pub use minicloud_core::task::HostMount as RunMount;

use super::{Launch, RunBucket, RunFile};

/// Everything that the start of a task needs, with all default values filled in.
#[derive(Clone, Debug, PartialEq)]
pub struct RunTask {
    pub id: TaskId,
    pub service: String,
    /// The number of the replica, or the id of the node for a global service.
    pub slot: String,
    /// The id of the node.
    pub node: String,
    pub hostname: String,
    pub digest: Digest,
    /// The file that contains the component.
    pub component: PathBuf,
    pub args: Vec<String>,
    pub env: BTreeMap<String, String>,
    /// The maximum size of all memories and buffers of the task together.
    pub memory_bytes: u64,
    /// The maximum CPU time per second, in thousandths of a core. 0 means no limit.
    pub cpu_millis: u32,
    /// The port on which an HTTP component serves requests at the address of the task.
    pub http_port: u16,
    /// The maximum number of requests that an HTTP component processes at a time. `None` means the
    /// default of the image.
    pub concurrency: Option<u32>,
    /// `None` means no limit.
    pub request_timeout: Option<Duration>,
    pub mounts: Vec<RunMount>,
    pub files: Vec<RunFile>,
    pub buckets: Vec<RunBucket>,
}

impl From<Launch> for RunTask {
    fn from(task: Launch) -> RunTask {
        let (assigned, template) = (&task.assigned, &task.assigned.template);
        RunTask {
            id: assigned.id,
            service: assigned.service_name.clone(),
            slot: assigned.slot.to_string(),
            node: task.node.to_string(),
            hostname: assigned.hostname.clone(),
            digest: task.digest,
            component: task.component,
            args: template.args.clone(),
            env: template.env.clone(),
            memory_bytes: match template.resources.limit_memory_bytes {
                0 => TASK_MEMORY_DEFAULT_BYTES,
                bytes => bytes,
            },
            cpu_millis: template.resources.limit_cpu_millis,
            http_port: template.http_port,
            concurrency: template.concurrency,
            request_timeout: template.request_timeout(),
            mounts: task.mounts,
            files: task.files,
            buckets: task.buckets,
        }
    }
}
