//! Remembers on disk which tasks of jobs have started, because such a task must not start twice.
//!
//! After a restart of the node, the view still contains the tasks that ran before, and the agent
//! starts them again. That is right for tasks of services, but not for tasks of jobs.
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use minicloud_core::id::TaskId;
use minicloud_core::view::NodeView;
use minicloud_node_base::disk::create_dir;
use minicloud_node_base::env::spawn_blocking;
use parking_lot::Mutex;
use tracing::warn;

use crate::worker::executor::TaskError;

/// A folder with an empty file for each task of a job that has started.
#[derive(Clone, Debug)]
pub struct StartedJobs {
    folder: PathBuf,
    /// The tasks that may have a file. The end of any other task needs no disk.
    recorded: Arc<Mutex<BTreeSet<TaskId>>>,
}

impl StartedJobs {
    pub fn new(folder: PathBuf) -> StartedJobs {
        StartedJobs {
            folder,
            recorded: Arc::default(),
        }
    }

    fn path(&self, task: TaskId) -> PathBuf {
        self.folder.join(task.to_string())
    }

    /// Records that a task is about to start. Fails if it has started before.
    pub(super) async fn start(&self, task: TaskId) -> Result<(), TaskError> {
        self.recorded.lock().insert(task);
        let path = self.path(task);
        let recorded = spawn_blocking(move || record(&path)).await;

        match recorded.unwrap_or_else(|panic| Err(io::Error::other(panic))) {
            Ok(()) => Ok(()),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Err(TaskError::new(
                "the node stopped while the task was running; a task of a job starts only once",
            )),
            Err(error) => Err(TaskError::new(format!(
                "cannot record the start of the task: {error}"
            ))),
        }
    }

    /// Removes the record of a task that the view no longer contains.
    pub(super) fn forget(&self, task: TaskId) {
        if !self.recorded.lock().remove(&task) {
            return;
        }

        let path = self.path(task);
        spawn_blocking(move || match fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                warn!(%task, %error, "cannot remove the record of a started task");
            }
            _ => {}
        });
    }

    /// Removes the records of all tasks that the view does not contain.
    pub(super) fn keep_those_in(&self, view: &NodeView) {
        let entries = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        for entry in entries {
            let name = entry.file_name();
            let Some(task) = name.to_str().and_then(|name| name.parse().ok()) else {
                continue;
            };
            self.recorded.lock().insert(task);
            if !view.tasks.contains_key(&task) {
                self.forget(task);
            }
        }
    }
}

/// Creates the file durably. Fails if it exists.
fn record(path: &Path) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    create_dir(folder).map_err(io::Error::other)?;

    File::create_new(path)?;
    File::open(folder)?.sync_all()
}
