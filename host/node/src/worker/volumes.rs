//! The volumes of this node. They are folders, `<data-dir>/volumes/<id>/`, which are created on
//! first use. One task at a time can hold a volume, or any number that all share it.
//!
//! The cluster state decides which volumes exist and on which node they are. `agent` takes the
//! volumes of a task before its start. `minicloud-node-volumes` keeps their copies equal.
mod archive;
mod copies;
mod folder;
mod hard_links;
mod import;
mod listing;
pub(crate) mod sizes;
pub(crate) mod work;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use futures::FutureExt;
use minicloud_core::id::{TaskId, VolumeId};
use minicloud_node_base::disk::remove_tree;
use minicloud_node_volumes::{Copies, Hold};
use parking_lot::Mutex;
use tokio::sync::{Notify, OnceCell};
use tokio::time::timeout;
use tracing::{info, warn};

use crate::limits::VOLUME_RETRY_DELAY;
use crate::worker::session::SessionHandle;
pub(crate) use copies::NodeHost;

/// The interface for all kinds of volumes.
#[async_trait]
pub trait Volumes: Send + Sync + 'static {
    /// Takes the volume for a task. Waits while another task holds it. Cancel safe.
    async fn hold(&self, volume: VolumeId, task: TaskId) -> Result<VolumeHold, VolumeError>;
    /// Like [`Volumes::hold`], but does not wait for other tasks that share the volume.
    async fn share(&self, volume: VolumeId, task: TaskId) -> Result<VolumeHold, VolumeError> {
        self.hold(volume, task).await
    }
    /// Whether the tasks that hold the volume share it.
    fn is_shared(&self, _: VolumeId) -> bool {
        false
    }
    /// Returns the task that holds the volume.
    fn holder(&self, volume: VolumeId) -> Option<TaskId>;
    /// Returns why [`Volumes::hold`] would wait for the other copies of the volume.
    fn obstacle(&self, _: VolumeId) -> Option<String> {
        None
    }
    /// Deletes the data of the volume, if there is any. Fails while a task holds the volume.
    async fn remove(&self, volume: VolumeId) -> Result<(), VolumeError>;
    /// Returns the volumes that have data on this node.
    async fn list(&self) -> Result<Vec<VolumeId>, VolumeError>;
}

#[derive(Debug, thiserror::Error)]
pub enum VolumeError {
    #[error("volume {volume} is in use by task {task}: stop it first")]
    Held { volume: VolumeId, task: TaskId },
    #[error("cannot {doing} {path}: {error}")]
    Io {
        doing: &'static str,
        path: PathBuf,
        error: io::Error,
    },
}

/// The right to use a volume. Dropping it releases the volume.
pub struct VolumeHold {
    path: PathBuf,
    volume: VolumeId,
    task: TaskId,
    holders: Arc<Holders>,
    /// `None` on a node without [`Copies`].
    pub(crate) copy: Option<Arc<Hold>>,
}

impl VolumeHold {
    /// Returns the folder with the data of the volume.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for VolumeHold {
    fn drop(&mut self) {
        let mut by_volume = self.holders.by_volume.lock();
        let Some(users) = by_volume.get_mut(&self.volume) else {
            return;
        };
        let own = users.tasks.iter().position(|task| *task == self.task);
        own.map(|index| users.tasks.remove(index));
        if !users.tasks.is_empty() {
            return;
        }

        if let Some(copy) = users.copy.get() {
            copy.close();
        }
        by_volume.remove(&self.volume);
        drop(by_volume);
        self.holders.released.notify_waiters();
    }
}

/// Volumes that are folders of this node.
pub struct LocalVolumes {
    folder: PathBuf,
    holders: Arc<Holders>,
    /// One import at a time writes to a volume, beside its task.
    importers: Arc<Holders>,
    copies: Option<Arc<Copies>>,
}

#[derive(Default)]
struct Holders {
    by_volume: Mutex<BTreeMap<VolumeId, Users>>,
    released: Notify,
}

struct Users {
    tasks: Vec<TaskId>,
    access: Access,
    /// One hold of the copy serves all tasks, so that their changes have one order.
    copy: Arc<OnceCell<Arc<Hold>>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Exclusive,
    Shared,
}

impl Holders {
    /// Takes the volume, unless another task holds it.
    fn take(self: &Arc<Self>, volume: VolumeId, task: TaskId, path: PathBuf) -> Option<VolumeHold> {
        self.join(volume, task, path, Access::Exclusive)
    }

    fn join(
        self: &Arc<Self>,
        volume: VolumeId,
        task: TaskId,
        path: PathBuf,
        access: Access,
    ) -> Option<VolumeHold> {
        let mut by_volume = self.by_volume.lock();
        let users = by_volume.entry(volume).or_insert_with(|| Users {
            tasks: Vec::new(),
            access,
            copy: Arc::default(),
        });
        // The tasks of a copy that no longer leads end first. The next one then asks for a new hold.
        let is_lost = users
            .copy
            .get()
            .is_some_and(|copy| copy.lost().now_or_never().is_some());
        let is_open = (users.access, access) == (Access::Shared, Access::Shared) && !is_lost;
        if !users.tasks.is_empty() && !is_open {
            return None;
        }

        users.tasks.push(task);
        Some(VolumeHold {
            path,
            volume,
            task,
            holders: Arc::clone(self),
            copy: None,
        })
    }

    /// Waits until the volume is free, and takes it.
    async fn wait_and_take(
        self: &Arc<Self>,
        volume: VolumeId,
        task: TaskId,
        path: &Path,
    ) -> VolumeHold {
        self.wait_and_join(volume, task, path, Access::Exclusive)
            .await
    }

    async fn wait_and_join(
        self: &Arc<Self>,
        volume: VolumeId,
        task: TaskId,
        path: &Path,
        access: Access,
    ) -> VolumeHold {
        loop {
            let released = self.released.notified();
            tokio::pin!(released);
            released.as_mut().enable();

            if let Some(hold) = self.join(volume, task, path.to_owned(), access) {
                return hold;
            }

            released.await;
        }
    }
}

impl LocalVolumes {
    /// `folder` is `<data-dir>/volumes`. The caller must hold the lock of the data directory, so
    /// that no other process uses the volumes.
    pub fn new(folder: PathBuf) -> Self {
        LocalVolumes {
            folder,
            holders: Arc::default(),
            importers: Arc::default(),
            copies: None,
        }
    }

    /// `copies` must have the same folder.
    pub(crate) fn with_copies(self, copies: Arc<Copies>) -> Self {
        let copies = Some(copies);
        LocalVolumes { copies, ..self }
    }

    pub(crate) fn copies(&self) -> Option<&Arc<Copies>> {
        self.copies.as_ref()
    }

    fn path(&self, volume: VolumeId) -> PathBuf {
        self.folder.join(volume.to_string())
    }

    async fn take(
        &self,
        volume: VolumeId,
        task: TaskId,
        access: Access,
    ) -> Result<VolumeHold, VolumeError> {
        let path = self.path(volume);
        let mut hold = self
            .holders
            .wait_and_join(volume, task, &path, access)
            .await;
        if let Some(copies) = &self.copies {
            let copy = self.holders.by_volume.lock()[&volume].copy.clone();
            hold.copy = Some(copy.get_or_init(|| copies.hold(volume)).await.clone());
        }

        tokio::fs::create_dir_all(&path)
            .await
            .map_err(|error| VolumeError::Io {
                doing: "create",
                path,
                error,
            })?;
        Ok(hold)
    }
}

#[async_trait]
impl Volumes for LocalVolumes {
    async fn hold(&self, volume: VolumeId, task: TaskId) -> Result<VolumeHold, VolumeError> {
        self.take(volume, task, Access::Exclusive).await
    }

    async fn share(&self, volume: VolumeId, task: TaskId) -> Result<VolumeHold, VolumeError> {
        self.take(volume, task, Access::Shared).await
    }

    fn is_shared(&self, volume: VolumeId) -> bool {
        let by_volume = self.holders.by_volume.lock();
        by_volume
            .get(&volume)
            .is_some_and(|users| users.access == Access::Shared)
    }

    fn holder(&self, volume: VolumeId) -> Option<TaskId> {
        self.holders
            .by_volume
            .lock()
            .get(&volume)?
            .tasks
            .first()
            .copied()
    }

    fn obstacle(&self, volume: VolumeId) -> Option<String> {
        self.copies.as_ref()?.obstacle(volume)
    }

    async fn remove(&self, volume: VolumeId) -> Result<(), VolumeError> {
        let path = self.path(volume);
        // Holds the volume while it is deleted, so that no task starts with incomplete data.
        let Some(hold) = self.holders.take(volume, TaskId(0), path.clone()) else {
            let task = self.holder(volume).unwrap_or_default();
            return Err(VolumeError::Held { volume, task });
        };

        let removed = match &self.copies {
            Some(copies) => copies.remove(volume).await,
            None => {
                let remove = move || remove_tree(hold.path());
                let removal = minicloud_node_base::env::spawn_blocking(remove);
                removal.await.unwrap_or_else(|error| Err(error.into()))
            }
        };
        match removed {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(VolumeError::Io {
                doing: "remove",
                path,
                error,
            }),
            _ => Ok(()),
        }
    }

    async fn list(&self) -> Result<Vec<VolumeId>, VolumeError> {
        let failed = |error| VolumeError::Io {
            doing: "read",
            path: self.folder.clone(),
            error,
        };
        let folder = self.folder.clone();
        let listed = minicloud_node_base::env::spawn_blocking(move || volumes_in(&folder)).await;
        listed
            .unwrap_or_else(|error| Err(error.into()))
            .map_err(failed)
    }
}

fn volumes_in(folder: &Path) -> io::Result<Vec<VolumeId>> {
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };

    let mut volumes = Vec::new();
    for entry in entries {
        let name = entry?.file_name();
        volumes.extend(name.to_str().and_then(|name| name.parse::<VolumeId>().ok()));
    }
    volumes.sort();
    Ok(volumes)
}

/// Removes the data of the volumes that the leader names. Runs forever. If a volume cannot be
/// removed, for example because a task still holds it, this tries again later.
pub async fn remove_requested_volumes(volumes: Arc<dyn Volumes>, session: SessionHandle) {
    let mut leaving = session.volumes_to_delete();
    loop {
        let wanted = leaving.borrow_and_update().clone();
        let mut gone = Vec::with_capacity(wanted.len());
        for volume in &wanted {
            match volumes.remove(*volume).await {
                Ok(()) => {
                    info!(%volume, "removed the data of a volume");
                    gone.push(*volume);
                }
                Err(error) => warn!(%error, "cannot remove the data of a volume; trying again"),
            }
        }

        let retry = gone.len() < wanted.len();
        if !gone.is_empty() {
            session.report_removed_volumes(gone);
        }

        let changed = if retry {
            let changed = timeout(VOLUME_RETRY_DELAY, leaving.changed()).await;
            changed.unwrap_or(Ok(()))
        } else {
            leaving.changed().await
        };
        if changed.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DATA: VolumeId = VolumeId(7);

    #[tokio::test]
    async fn one_task_at_a_time_holds_a_volume_and_its_data_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let volumes = Arc::new(LocalVolumes::new(folder.path().join("volumes")));
        let first = volumes.hold(DATA, TaskId(1)).await.unwrap();
        std::fs::write(first.path().join("file"), "kept").unwrap();
        assert_eq!(volumes.holder(DATA), Some(TaskId(1)));

        let second = tokio::spawn({
            let volumes = Arc::clone(&volumes);
            async move { volumes.hold(DATA, TaskId(2)).await.unwrap() }
        });
        tokio::task::yield_now().await;
        assert!(!second.is_finished());

        drop(first);
        let second = second.await.unwrap();
        assert_eq!(
            std::fs::read_to_string(second.path().join("file")).unwrap(),
            "kept"
        );
    }

    #[tokio::test]
    async fn a_volume_is_not_removed_while_a_task_holds_it() {
        let folder = tempfile::tempdir().unwrap();
        let volumes = LocalVolumes::new(folder.path().join("volumes"));
        let hold = volumes.hold(DATA, TaskId(1)).await.unwrap();
        assert_eq!(volumes.list().await.unwrap(), [DATA]);

        assert!(matches!(
            volumes.remove(DATA).await,
            Err(VolumeError::Held {
                task: TaskId(1),
                ..
            })
        ));
        drop(hold);
        volumes.remove(DATA).await.unwrap();
        volumes.remove(DATA).await.unwrap();
        assert_eq!(volumes.list().await.unwrap(), []);
    }
}
