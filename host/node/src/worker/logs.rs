//! Logs of tasks: their output to stdout and stderr, stored in files of limited size on the node
//! that runs them.
//!
//! The output of a task goes into a buffer of limited size, so that the task never waits. One
//! thread writes it to `<task id>.log`, which is rotated to `<task id>.log.1`. Readers follow the
//! files, so a slow reader does not slow down others. While the disk has no space for tasks, the
//! output is dropped.
//!
//! The logs of tasks on other nodes arrive over streams of kind `Logs`. `merge` combines several
//! logs in chronological order.
mod buffer;
mod cursor;
mod file;
mod merge;
mod previews;
mod read;
mod remote;
mod rotations;
mod writer;

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::task::LogStream;
use minicloud_node_base::env::Clock;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};

use crate::worker::agent::LogSink;
use crate::worker::executor::LogFn;
use buffer::Buffer;
use rotations::Rotations;
use writer::Writer;

pub use cursor::Cursor;
pub use merge::merge;
pub use read::read;
pub use remote::{LogsService, read_remote};

/// A line of a task's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogRecord {
    /// Milliseconds since the Unix epoch, by the clock of the node.
    pub at_ms: u64,
    pub stream: LogStream,
    /// The line without its line break.
    pub text: String,
}

/// An event for the reader of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogEvent {
    Line(TaskId, LogRecord),
    /// All lines that existed when the reader started have been sent. New lines follow as they are
    /// written.
    CaughtUp,
    /// Lines are missing. The text contains the reason.
    Problem(String),
}

/// The lines of one or more tasks, in chronological order up to [`LogEvent::CaughtUp`]. Dropping it
/// stops the reader.
pub type LogSource = mpsc::Receiver<LogEvent>;

/// The logs of all tasks that run or ran on this node. Cheap to clone. All clones share the same
/// logs.
#[derive(Clone)]
pub struct Logs {
    shared: Arc<Shared>,
}

struct Shared {
    directory: PathBuf,
    clock: Arc<dyn Clock>,
    writer: Writer,
    tasks: Mutex<HashMap<TaskId, Arc<TaskLog>>>,
    /// The tasks of previews, with their services.
    of_previews: Mutex<BTreeMap<TaskId, ServiceId>>,
}

/// The log of a task that was written or read since the process started.
struct TaskLog {
    task: TaskId,
    buffer: Mutex<Buffer>,
    /// Whether the task has ended, so that no more lines follow. It also notifies after lines were written.
    ended: watch::Sender<bool>,
    rotations: Rotations,
    /// Whether the last lines were dropped, because the disk had no space for them.
    is_disk_full: AtomicBool,
}

impl Logs {
    /// Opens the logs in this directory. `has_space` says whether tasks may write more data to the
    /// disk of a file.
    pub fn open(
        directory: &Path,
        clock: Arc<dyn Clock>,
        has_space: fn(&File) -> bool,
    ) -> io::Result<Logs> {
        std::fs::create_dir_all(directory)?;
        let writer = Writer::start(directory.to_owned(), has_space)?;
        Ok(Logs {
            shared: Arc::new(Shared {
                directory: directory.to_owned(),
                clock,
                writer,
                tasks: Mutex::default(),
                of_previews: Mutex::new(previews::read(directory)?),
            }),
        })
    }

    /// Returns a function that receives the output of a task. It never blocks. Dropping it writes
    /// the last line, even without a line break.
    pub fn sink(&self, task: TaskId) -> LogFn {
        let sink = Sink {
            logs: self.clone(),
            log: self.task_log(task),
        };
        sink.log.ended.send_replace(false);
        Arc::new(move |stream, bytes| sink.take(stream, bytes))
    }

    /// Writes a message of the node to the log of a task, as a line on stderr.
    pub fn note(&self, task: TaskId, text: &str) {
        let log = self.task_log(task);
        let text = format!("[minicloud] {text}");
        let needs_writer = log
            .buffer
            .lock()
            .line(LogStream::Stderr, self.now_ms(), text);
        if needs_writer {
            self.shared.writer.wake(&log);
        }
    }

    /// Waits until all output so far is in the files.
    pub async fn flush(&self) {
        self.shared.writer.flush().await;
    }

    /// Writes the last line of each stream, even without a line break.
    fn end_lines(&self, log: &Arc<TaskLog>) {
        // The lock is held until the line is in the queue. A `flush` by a second caller then includes it.
        let mut buffer = log.buffer.lock();
        if buffer.end_lines(self.now_ms()) {
            self.shared.writer.wake(log);
        }
    }

    fn now_ms(&self) -> u64 {
        self.shared.clock.now().0
    }

    fn task_log(&self, task: TaskId) -> Arc<TaskLog> {
        let mut tasks = self.shared.tasks.lock();
        if tasks.len() >= TASK_LOGS_SWEEP && tasks.len().is_power_of_two() {
            tasks.retain(|_, log| Arc::strong_count(log) > 1);
        }

        let log = tasks.entry(task).or_insert_with(|| {
            Arc::new(TaskLog {
                task,
                buffer: Mutex::default(),
                rotations: Rotations::default(),
                is_disk_full: AtomicBool::default(),
                ended: watch::Sender::default(),
            })
        });
        log.clone()
    }
}

/// When this many logs are in memory, those that nobody writes or reads are removed. This happens
/// again whenever the number has doubled.
const TASK_LOGS_SWEEP: usize = 64;

struct Sink {
    logs: Logs,
    log: Arc<TaskLog>,
}

impl Sink {
    fn take(&self, stream: LogStream, bytes: &[u8]) {
        let mut buffer = self.log.buffer.lock();
        let needs_writer = buffer.push(stream, self.logs.now_ms(), bytes);
        let has_full_batch = buffer.has_full_batch();
        drop(buffer);

        let writer = &self.logs.shared.writer;
        if needs_writer {
            writer.wake(&self.log);
        }
        if has_full_batch {
            writer.end_pause();
        }
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        self.logs.end_lines(&self.log);
    }
}

impl LogSink for Logs {
    fn open(&self, task: TaskId) -> LogFn {
        self.sink(task)
    }

    fn ended(&self, task: TaskId) {
        // The executor can drop the sink later than this.
        let log = self.task_log(task);
        self.end_lines(&log);
        log.ended.send_replace(true);
    }

    fn mark_preview(&self, task: TaskId, service: ServiceId) {
        if self
            .shared
            .of_previews
            .lock()
            .insert(task, service)
            .is_none()
        {
            self.shared.writer.mark(task, service);
        }
    }

    fn purge_previews(&self, is_over: &dyn Fn(TaskId, ServiceId) -> bool) {
        let mut marked = self.shared.of_previews.lock();
        for (task, service) in marked.extract_if(.., |task, service| is_over(*task, *service)) {
            self.shared.writer.purge(task, service);
        }
    }

    fn release(&self, task: TaskId) {
        // Only the number of rotations tells a later reader that the first lines are missing.
        let is_needless =
            |log: &Arc<TaskLog>| Arc::strong_count(log) == 1 && log.rotations.count() == Some(0);
        let mut tasks = self.shared.tasks.lock();
        if tasks.get(&task).is_some_and(is_needless) {
            tasks.remove(&task);
        }
    }
}

#[cfg(test)]
mod tests;
