//! The thread that writes the output of all tasks to their log files.
//!
//! A task with unwritten lines is in the queue once. Therefore the queue is never longer than the
//! number of tasks. The thread pauses after each round, so that a line for each request does not cost a
//! wake-up and a write for each request.
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::SystemTime;

use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::task::LogStream;
use rustix::io::Errno;
use tokio::sync::oneshot;
use tracing::warn;

use super::{LogRecord, TaskLog, file, previews};
use crate::limits::{LOG_BATCH_PAUSE, LOG_FILE_BYTES_MAX, LOG_FILES_MAX, LOG_TOTAL_BYTES_MAX};

/// After this number of bytes, the thread checks the total size of all log files.
const SWEEP_AFTER_BYTES: u64 = LOG_TOTAL_BYTES_MAX / 16;
/// After this number of new files, the thread checks the total number of log files.
const SWEEP_AFTER_FILES: usize = 1_000;
/// The priority of the thread. Guests and requests are more important.
#[cfg(target_os = "linux")]
const NICENESS: i32 = 5;

pub(super) struct Writer {
    queue: Sender<Work>,
    thread: std::thread::Thread,
}

enum Work {
    Write(Arc<TaskLog>),
    Mark(TaskId, ServiceId),
    Purge(TaskId, ServiceId),
    Flushed(oneshot::Sender<()>),
}

impl Writer {
    /// Starts the thread. When the writer is dropped, the thread writes the remaining lines and
    /// ends.
    pub(super) fn start(directory: PathBuf, has_space: fn(&File) -> bool) -> io::Result<Writer> {
        let thread = Thread::new(directory, has_space)?;
        let (queue, work) = channel();
        let started = std::thread::Builder::new()
            .name("logs".into())
            .spawn(move || {
                // A guest continues before its lines are on disk, so they can wait. If the system
                // refuses the lower priority, the thread keeps the normal one.
                #[cfg(target_os = "linux")]
                let _ = rustix::process::setpriority_process(None, NICENESS);
                thread.run(&work);
            })?;

        let thread = started.thread().clone();
        Ok(Writer { queue, thread })
    }

    pub(super) fn wake(&self, log: &Arc<TaskLog>) {
        let _ = self.queue.send(Work::Write(log.clone()));
    }

    /// Marks the log of a task as that of a preview, before its first line is written.
    pub(super) fn mark(&self, task: TaskId, service: ServiceId) {
        let _ = self.queue.send(Work::Mark(task, service));
    }

    /// Deletes a marked log, after the lines that wait have been written.
    pub(super) fn purge(&self, task: TaskId, service: ServiceId) {
        let _ = self.queue.send(Work::Purge(task, service));
    }

    pub(super) fn end_pause(&self) {
        self.thread.unpark();
    }

    pub(super) async fn flush(&self) {
        let (flushed, done) = oneshot::channel();
        let _ = self.queue.send(Work::Flushed(flushed));
        self.end_pause();
        let _ = done.await;
    }
}

struct Thread {
    directory: PathBuf,
    /// The open directory, for `has_space`.
    disk: File,
    /// Whether tasks may write more data to the disk of a file.
    has_space: fn(&File) -> bool,
    unswept_bytes: u64,
    unswept_files: usize,
    /// Whether the disk refuses writes. This is logged once, until a write succeeds.
    failing: bool,
}

impl Thread {
    fn new(directory: PathBuf, has_space: fn(&File) -> bool) -> io::Result<Thread> {
        Ok(Thread {
            disk: File::open(&directory)?,
            directory,
            has_space,
            unswept_bytes: SWEEP_AFTER_BYTES,
            unswept_files: 0,
            failing: false,
        })
    }

    fn run(mut self, queue: &Receiver<Work>) {
        while let Ok(first) = queue.recv() {
            let mut round = vec![first];
            round.extend(queue.try_iter());
            for work in round {
                self.handle(work);
            }

            std::thread::park_timeout(LOG_BATCH_PAUSE);
        }
    }

    fn handle(&mut self, work: Work) {
        match work {
            Work::Write(log) => self.write(&log),
            Work::Mark(task, service) => {
                if let Err(error) = File::create(previews::marker(&self.directory, task, service)) {
                    warn!(%task, %error, "cannot mark the log of a preview");
                }
            }
            Work::Purge(task, service) => {
                if let Err(error) = purge(&self.directory, task, service) {
                    warn!(%task, %error, "cannot delete the log of a preview");
                }
            }
            Work::Flushed(done) => drop(done.send(())),
        }

        if self.unswept_bytes >= SWEEP_AFTER_BYTES || self.unswept_files >= SWEEP_AFTER_FILES {
            (self.unswept_bytes, self.unswept_files) = (0, 0);
            if let Err(error) = sweep(&self.directory) {
                warn!(%error, "cannot check the size of the task logs");
            }
        }
    }

    fn write(&mut self, log: &TaskLog) {
        let (mut lines, dropped) = log.buffer.lock().drain();
        if dropped > 0 {
            let text = format!(
                "{dropped} lines were dropped: the task wrote them faster than they could be stored"
            );
            lines.push(notice(lines.last(), &text));
        }

        match self.store(log, lines) {
            Ok(()) => self.failing = false,
            Err(error) if !self.failing => {
                self.failing = true;
                warn!(task = %log.task, %error, "cannot write the log of a task; its output is lost");
            }
            Err(_) => {}
        }
        log.ended.send_modify(|_| {});
    }

    /// Writes lines to the log of a task. If the disk has no space for tasks, drops them and fails.
    /// The log then says where lines are missing.
    fn store(&mut self, log: &TaskLog, mut lines: Vec<LogRecord>) -> io::Result<()> {
        let is_full = !(self.has_space)(&self.disk);
        let was_full = log.is_disk_full.swap(is_full, Ordering::Relaxed);

        if is_full {
            if !was_full {
                let text = "the disk of this node is almost full, so further output is dropped";
                self.append(log, &[notice(lines.first(), text)])?;
            }
            return Err(Errno::NOSPC.into());
        }

        if was_full {
            let text = "the disk has space again; the output before this line was dropped";
            lines.insert(0, notice(lines.first(), text));
        }
        self.append(log, &lines)
    }

    fn append(&mut self, log: &TaskLog, lines: &[LogRecord]) -> io::Result<()> {
        let bytes = file::encode(lines);
        let path = file::current(&self.directory, log.task);
        let mut file = open(&path)?;
        let length = file.metadata()?.len();
        self.unswept_bytes += bytes.len() as u64;
        self.unswept_files += usize::from(length == 0);

        if length > 0 && !ends_a_line(&file, length)? {
            // A crash or a full disk truncated the last line. The next record needs a line of its
            // own, or it could not be read either.
            file.write_all(b"\n")?;
        }
        if length > 0 && length + bytes.len() as u64 > LOG_FILE_BYTES_MAX {
            file = log.rotations.rotate(|| {
                fs::rename(&path, file::rotated(&self.directory, log.task))?;
                open(&path)
            })?;
        }
        file.write_all(&bytes)
    }
}

fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new()
        .read(true)
        .append(true)
        .create(true)
        .open(path)
}

fn ends_a_line(file: &File, length: u64) -> io::Result<bool> {
    let mut last = [0];
    file.read_exact_at(&mut last, length - 1)?;
    Ok(last == *b"\n")
}

/// A message of the node, with the time of a line next to it.
fn notice(next_to: Option<&LogRecord>, text: &str) -> LogRecord {
    LogRecord {
        at_ms: next_to.map_or(0, |line| line.at_ms),
        stream: LogStream::Stderr,
        text: format!("[minicloud] {text}"),
    }
}

/// The marker is removed last, so that the next process completes an interrupted purge.
fn purge(directory: &Path, task: TaskId, service: ServiceId) -> io::Result<()> {
    for path in [
        file::rotated(directory, task),
        file::current(directory, task),
        previews::marker(directory, task, service),
    ] {
        match fs::remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => removed?,
        }
    }
    Ok(())
}

/// Removes the oldest log files while there are too many or their total size is too large.
fn sweep(directory: &Path) -> io::Result<()> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if previews::is_marker(&entry.path()) {
            continue;
        }
        // If the file was just rotated, the next sweep includes it.
        if let Ok(metadata) = entry.metadata() {
            let modified = metadata.modified().unwrap_or(SystemTime::UNIX_EPOCH);
            files.push((modified, metadata.len(), entry.path()));
        }
    }

    files.sort();

    let mut count = files.len();
    let mut bytes: u64 = files.iter().map(|(_, length, _)| length).sum();
    for (_, length, path) in files {
        if count <= LOG_FILES_MAX && bytes <= LOG_TOTAL_BYTES_MAX {
            break;
        }
        fs::remove_file(path)?;
        count -= 1;
        bytes -= length;
    }
    Ok(())
}
