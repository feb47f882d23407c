//! The folders in which the engine keeps the temporary files of tasks. Each is removed after its task,
//! unless the task keeps its files: see `lasting`.
mod lasting;

use std::collections::{HashMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use minicloud_core::id::TaskId;
use minicloud_core::view::{AssignedTask, NodeView};
use minicloud_node::node::data_dir::{TASK_FILES, TASK_TMP};
use minicloud_node_base::disk::remove_tree;
use tokio::runtime::Handle;
use tokio::sync::OnceCell;
use tracing::warn;

use lasting::{Lasting, LastingFolders};

pub(super) struct ScratchFolders {
    top: PathBuf,
    cleared: OnceCell<()>,
    /// A task can start again while its earlier folder is being removed.
    launches: AtomicU64,
    kept: Kept,
    /// The newest folder of each task.
    current: Kept,
    removals: Removals,
    lasting: LastingFolders,
}

/// The folder need not exist. It is removed when this is dropped, unless it is a lasting one.
pub(super) struct Scratch {
    pub folder: PathBuf,
    task: TaskId,
    lists: [Kept; 2],
    removals: Removals,
    lasting: Option<Arc<Lasting>>,
}

/// The folders that the next instance of a sleeping task finds again.
#[derive(Clone, Default)]
struct Kept(Arc<Mutex<HashMap<TaskId, Weak<Scratch>>>>);

/// The folders to remove. One thread works through them, and each stays in the queue until it is gone.
///
/// A thread for each folder would delay other work on files, and its stack would stay in memory.
#[derive(Clone, Default)]
struct Removals(Arc<parking_lot::Mutex<VecDeque<PathBuf>>>);

impl ScratchFolders {
    pub(super) fn new(data_dir: &Path) -> ScratchFolders {
        let removals = Removals::default();
        ScratchFolders {
            top: data_dir.join(TASK_TMP),
            cleared: OnceCell::new(),
            launches: AtomicU64::new(0),
            kept: Kept::default(),
            current: Kept::default(),
            lasting: LastingFolders::open(data_dir.join(TASK_FILES), &removals),
            removals,
        }
    }

    pub(super) async fn for_assignment(&self, assigned: &AssignedTask) -> Arc<Scratch> {
        let is_awake_again = self.kept.lock().contains_key(&assigned.id);
        let lasting = match assigned.template.settings.keeps_files && !is_awake_again {
            true => Some(self.lasting.take(assigned).await),
            false => None,
        };
        self.for_task(assigned.id, lasting).await
    }

    pub(super) fn remove_those_of_removed_services(&self, view: &NodeView) {
        self.lasting.keep_those_of(view);
    }

    /// The first call removes what an earlier process has left. By then, the node has locked its directory.
    async fn for_task(&self, task: TaskId, lasting: Option<Arc<Lasting>>) -> Arc<Scratch> {
        let clear = async || {
            let top = self.top.clone();
            tokio::task::spawn_blocking(move || remove(&top)).await.ok();
        };
        self.cleared.get_or_init(clear).await;

        let kept = self.kept.lock().get(&task).cloned();
        kept.and_then(|kept| kept.upgrade()).unwrap_or_else(|| {
            let number = self.launches.fetch_add(1, Ordering::Relaxed);
            let scratch = Arc::new(Scratch {
                folder: match &lasting {
                    Some(lasting) => lasting.folder.clone(),
                    None => self.top.join(format!("{task}-{number}")),
                },
                lasting,
                task,
                lists: [self.kept.clone(), self.current.clone()],
                removals: self.removals.clone(),
            });
            self.current.lock().insert(task, Arc::downgrade(&scratch));
            scratch
        })
    }

    /// The folder of a task that runs or sleeps on this node.
    pub(super) fn of_running(&self, task: TaskId) -> Option<Arc<Scratch>> {
        let current = self.current.lock().get(&task).cloned();
        current?.upgrade()
    }
}

impl Scratch {
    /// While the result exists, further instances of the task get this folder.
    pub(super) fn keep(self: &Arc<Self>) -> Arc<Scratch> {
        let [kept, _] = &self.lists;
        kept.lock().insert(self.task, Arc::downgrade(self));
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
        for list in &self.lists {
            let mut list = list.lock();
            if list
                .get(&self.task)
                .is_some_and(|it| it.strong_count() == 0)
            {
                list.remove(&self.task);
            }
        }

        if self.lasting.is_none() {
            self.removals.push(std::mem::take(&mut self.folder));
        }
    }
}

impl Removals {
    /// Without a runtime, the process is ending, and the next one removes the folder.
    fn push(&self, folder: PathBuf) {
        let Ok(runtime) = Handle::try_current() else {
            return;
        };
        let mut queue = self.0.lock();
        queue.push_back(folder);
        if queue.len() == 1 {
            let removals = self.clone();
            runtime.spawn_blocking(move || removals.remove_all());
        }
    }

    fn remove_all(&self) {
        let mut queue = self.0.lock();
        while let Some(folder) = queue.front().cloned() {
            parking_lot::MutexGuard::unlocked(&mut queue, || remove(&folder));
            queue.pop_front();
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn tasks_that_end_together_do_not_start_a_thread_each() {
        static THREADS: AtomicU64 = AtomicU64::new(0);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .on_thread_start(|| _ = THREADS.fetch_add(1, Ordering::Relaxed))
            .build()
            .unwrap();
        let data_dir = tempfile::tempdir().unwrap();
        let folders = ScratchFolders::new(data_dir.path());

        runtime.block_on(async {
            let mut tasks = Vec::new();
            for task in 0..200 {
                let scratch = folders.for_task(TaskId(task), None).await;
                std::fs::create_dir_all(scratch.folder.join("a/".repeat(10))).unwrap();
                tasks.push(scratch);
            }
            drop(tasks);
        });

        let deadline = std::time::Instant::now() + Duration::from_secs(60);
        while folders.top.read_dir().unwrap().next().is_some() {
            assert!(std::time::Instant::now() < deadline, "folders remain");
            std::thread::yield_now();
        }
        assert!(THREADS.load(Ordering::Relaxed) < 10, "{THREADS:?} threads");
    }
}
