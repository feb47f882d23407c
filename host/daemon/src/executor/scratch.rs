//! The folders in which the engine keeps the temporary files of tasks. Each is removed after its task.
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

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
}

/// The folder need not exist. It is removed when this is dropped.
pub struct Scratch(pub PathBuf);

impl ScratchFolders {
    pub fn new(data_dir: &Path) -> ScratchFolders {
        ScratchFolders {
            top: data_dir.join(TASK_TMP),
            cleared: OnceCell::new(),
            launches: AtomicU64::new(0),
        }
    }

    /// The first call removes what an earlier process has left. By then, the node has locked its directory.
    pub async fn for_task(&self, task: TaskId) -> Scratch {
        let clear = async || {
            let top = self.top.clone();
            tokio::task::spawn_blocking(move || remove(&top)).await.ok();
        };
        self.cleared.get_or_init(clear).await;

        let number = self.launches.fetch_add(1, Ordering::Relaxed);
        Scratch(self.top.join(format!("{task}-{number}")))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let folder = std::mem::take(&mut self.0);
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
