//! The folders in which the engine keeps the temporary files of tasks. Each is removed after its task.
use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use minicloud_core::id::TaskId;
use minicloud_node::disk::remove_tree;
use minicloud_node::node::data_dir::TASK_TMP;
use tokio::runtime::Handle;
use tokio::sync::OnceCell;
use tracing::warn;

pub struct ScratchFolders {
    top: PathBuf,
    cleared: OnceCell<()>,
    /// A task can start again while its earlier folder is being removed.
    launches: AtomicU64,
    kept: Kept,
}

/// The folder need not exist. It is removed when this is dropped.
pub struct Scratch {
    pub folder: PathBuf,
    task: TaskId,
    kept: Kept,
}

/// The folders that the next instance of a sleeping task finds again.
#[derive(Clone, Default)]
struct Kept(Arc<Mutex<HashMap<TaskId, Weak<Scratch>>>>);

impl ScratchFolders {
    pub fn new(data_dir: &Path) -> ScratchFolders {
        ScratchFolders {
            top: data_dir.join(TASK_TMP),
            cleared: OnceCell::new(),
            launches: AtomicU64::new(0),
            kept: Kept::default(),
        }
    }

    /// The first call removes what an earlier process has left. By then, the node has locked its directory.
    pub async fn for_task(&self, task: TaskId) -> Arc<Scratch> {
        let clear = async || {
            let top = self.top.clone();
            tokio::task::spawn_blocking(move || remove(&top)).await.ok();
        };
        self.cleared.get_or_init(clear).await;

        let kept = self.kept.lock().get(&task).cloned();
        kept.and_then(|kept| kept.upgrade()).unwrap_or_else(|| {
            let number = self.launches.fetch_add(1, Ordering::Relaxed);
            Arc::new(Scratch {
                folder: self.top.join(format!("{task}-{number}")),
                task,
                kept: self.kept.clone(),
            })
        })
    }
}

impl Scratch {
    /// While the result exists, further instances of the task get this folder.
    pub fn keep(self: &Arc<Self>) -> Arc<Scratch> {
        self.kept.lock().insert(self.task, Arc::downgrade(self));
        self.clone()
    }
}

impl Kept {
    fn lock(&self) -> MutexGuard<'_, HashMap<TaskId, Weak<Scratch>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let mut kept = self.kept.lock();
        if kept
            .get(&self.task)
            .is_some_and(|kept| kept.strong_count() == 0)
        {
            kept.remove(&self.task);
        }

        let folder = std::mem::take(&mut self.folder);
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn_blocking(move || remove(&folder));
        }
    }
}

fn remove(folder: &Path) {
    match remove_tree(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            warn!(%error, folder = %folder.display(), "cannot remove temporary files");
        }
        _ => {}
    }
}
