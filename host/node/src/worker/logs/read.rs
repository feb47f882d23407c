//! Reads the log of a task on this node: the last lines, the lines since a certain time, or new
//! lines as they are written.
use std::io;
use std::path::Path;
use std::sync::Arc;

use minicloud_core::id::TaskId;
use tokio::fs::File;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::{mpsc, watch};
use tracing::debug;

use super::{LogEvent, LogRecord, LogSource, Logs, TaskLog, file};
use crate::limits::LOG_EVENTS_WAITING_MAX;
use minicloud_client::types::LogQuery;

/// The number of bytes to read at a time.
const READ_BYTES: usize = 32 << 10;
/// The number of files per task: the current one, and the rotated one.
const FILES_KEPT: u64 = 2;

/// Reads the log of `task` on this node. It ends after `CaughtUp`, unless the query follows the
/// log.
pub fn read(logs: &Logs, task: TaskId, query: LogQuery) -> LogSource {
    let (events, source) = mpsc::channel(LOG_EVENTS_WAITING_MAX);
    let reader = Reader {
        logs: logs.clone(),
        task,
        query,
        events,
    };

    crate::spawn(async move {
        let events = reader.events.clone();
        tokio::select! {
            ended = reader.run() => {
                if let Err(Stop::Failed(error)) = ended {
                    debug!(%task, %error, "cannot read a log");
                    let problem = format!("cannot read the log of task {task}: {error}");
                    let _ = events.send(LogEvent::Problem(problem)).await;
                }
            }
            () = events.closed() => {}
        }
    });
    source
}

/// Why reading stops early.
enum Stop {
    /// The receiver of the log was dropped.
    Closed,
    Failed(io::Error),
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Stop {
        Stop::Failed(error)
    }
}

struct Reader {
    logs: Logs,
    task: TaskId,
    query: LogQuery,
    events: mpsc::Sender<LogEvent>,
}

/// An open log file and the position in it.
struct Open {
    lines: BufReader<File>,
    inode: u64,
    /// The beginning of a line whose end is not written yet.
    partial: Vec<u8>,
}

/// The files of a task at one moment. They stay readable after they are rotated.
struct Files {
    rotated: Option<Open>,
    current: Option<Open>,
    /// The number of rotations before `current` was created.
    rotations: u64,
}

impl Reader {
    async fn run(self) -> Result<(), Stop> {
        let log = self.logs.task_log(self.task);
        // The subscription starts before the files are read, so that later lines cause another
        // read.
        let ended = log.ended.subscribe();
        self.logs.flush().await;

        let mut files = self.files(&log).await?;
        if self.wants_all() && files.rotations >= FILES_KEPT {
            let missing = format!(
                "the first lines of task {} are not kept: it wrote more than its log can hold",
                self.task
            );
            self.send(LogEvent::Problem(missing)).await?;
        }

        self.send_existing(&mut files).await?;
        self.send(LogEvent::CaughtUp).await?;
        if self.query.follow {
            self.follow(log, ended, &mut files).await
        } else {
            Ok(())
        }
    }

    /// Returns whether the caller expects every line that the task ever wrote.
    fn wants_all(&self) -> bool {
        self.query.until_end && self.query.tail.is_none() && self.query.since_ms.is_none()
    }

    /// Opens both files of the task. Tries again if they are rotated at the same time.
    async fn files(&self, log: &TaskLog) -> io::Result<Files> {
        let directory = &self.logs.shared.directory;
        loop {
            let before = log.rotations.count();
            let rotated = open(&file::rotated(directory, self.task)).await?;
            let current = open(&file::current(directory, self.task)).await?;

            let after = log.rotations.count();
            if let Some(rotations) = before
                && before == after
            {
                return Ok(Files {
                    rotated,
                    current,
                    rotations,
                });
            }
            tokio::task::yield_now().await;
        }
    }

    /// Sends the existing lines of the files.
    async fn send_existing(&self, files: &mut Files) -> Result<(), Stop> {
        let mut skip = 0;
        if let Some(tail) = self.query.tail {
            let lines = count_lines(&self.logs.shared.directory, self.task).await?;
            skip = lines.saturating_sub(tail);
        }

        for open in files.rotated.iter_mut().chain(&mut files.current) {
            self.drain(open, &mut skip).await?;
        }
        Ok(())
    }

    /// Sends new lines as they are written.
    async fn follow(
        &self,
        log: Arc<TaskLog>,
        mut ended: watch::Receiver<bool>,
        files: &mut Files,
    ) -> Result<(), Stop> {
        loop {
            if self.query.until_end && *ended.borrow() {
                self.logs.flush().await;
                return self.send_new(&log, files).await;
            }

            if ended.changed().await.is_err() {
                return Ok(());
            }

            self.send_new(&log, files).await?;
        }
    }

    /// Sends the lines that were written since the last call. They can be in the file that was
    /// open, in one that was created and rotated since then, and in the current one. If the task
    /// has written even more, lines are missing, and this is reported.
    async fn send_new(&self, log: &TaskLog, files: &mut Files) -> Result<(), Stop> {
        if let Some(current) = &mut files.current {
            self.drain(current, &mut 0).await?;
        }

        let mut latest = self.files(log).await?;
        let Some(newest) = &latest.current else {
            return Ok(());
        };

        // The next file to read. The number of a file is the number of rotations before it was
        // created.
        let next = match &mut files.current {
            Some(old) if old.inode == newest.inode => return Ok(()),
            Some(old) => {
                // The task can have written more lines to this file before it was rotated.
                self.drain(old, &mut 0).await?;
                files.rotations + 1
            }
            None => files.rotations,
        };

        if latest.rotations >= next + FILES_KEPT {
            let missing = format!(
                "lines of task {} are missing here: the task wrote them faster than they were read",
                self.task
            );
            self.send(LogEvent::Problem(missing)).await?;
        }

        let rotated = latest.rotated.take();
        if latest.rotations > next
            && let Some(mut rotated) = rotated
        {
            self.drain(&mut rotated, &mut 0).await?;
        }
        if let Some(current) = &mut latest.current {
            self.drain(current, &mut 0).await?;
        }

        *files = latest;
        Ok(())
    }

    /// Sends the remaining lines of a file, except for the next `skip` ones.
    async fn drain(&self, open: &mut Open, skip: &mut u64) -> Result<(), Stop> {
        while let Some(line) = open.next_line().await? {
            if *skip > 0 {
                *skip -= 1;
            } else if let Some(record) = file::decode(&line).filter(|record| self.wanted(record)) {
                self.send(LogEvent::Line(self.task, record)).await?;
            }
        }
        Ok(())
    }

    fn wanted(&self, record: &LogRecord) -> bool {
        self.query
            .since_ms
            .is_none_or(|since_ms| record.at_ms >= since_ms)
    }

    async fn send(&self, event: LogEvent) -> Result<(), Stop> {
        self.events.send(event).await.map_err(|_| Stop::Closed)
    }
}

impl Open {
    /// Returns the next complete line, or `None` at the end of the file.
    async fn next_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        self.lines.read_until(b'\n', &mut self.partial).await?;
        if self.partial.last() != Some(&b'\n') {
            return Ok(None);
        }
        Ok(Some(std::mem::take(&mut self.partial)))
    }
}

async fn open(path: &Path) -> io::Result<Option<Open>> {
    use std::os::unix::fs::MetadataExt;
    let file = match File::open(path).await {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let inode = file.metadata().await?.ino();
    Ok(Some(Open {
        lines: BufReader::with_capacity(READ_BYTES, file),
        inode,
        partial: Vec::new(),
    }))
}

async fn count_lines(directory: &Path, task: TaskId) -> io::Result<u64> {
    let mut count = 0;
    for path in [
        file::rotated(directory, task),
        file::current(directory, task),
    ] {
        match tokio::fs::read(&path).await {
            Ok(bytes) => count += bytes.iter().filter(|byte| **byte == b'\n').count() as u64,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(count)
}
