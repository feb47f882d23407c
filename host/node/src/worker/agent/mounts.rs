//! Prepares the mounts of a task before its start. Volumes of this node are held by one task at a
//! time, unless all share them. Folders and files of the machine must exist. If anything is missing, the task is rejected.
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::future::select_all;
use minicloud_core::id::VolumeId;
use minicloud_core::spec::{Mount, MountKind};
use minicloud_core::task::HostMount;
use minicloud_core::view::AssignedTask;
use minicloud_mount::Recorder;

use crate::worker::executor::TaskError;
use crate::worker::volumes::{VolumeHold, Volumes};

/// The mounts of a task.
#[derive(Default)]
pub(super) struct Mounts {
    pub(super) run: Vec<HostMount>,
    /// The volumes are released when these are dropped.
    holds: Vec<VolumeHold>,
}

impl Mounts {
    pub(super) fn recorders(&self) -> BTreeMap<PathBuf, Arc<dyn Recorder>> {
        let recorder = |hold: &VolumeHold| Some((hold.path().to_owned(), hold.copy.clone()? as _));
        self.holds.iter().filter_map(recorder).collect()
    }

    /// Resolves when another copy leads one of the volumes.
    pub(super) fn lost(&self) -> impl Future<Output = ()> + use<> {
        let copies = self.holds.iter().filter_map(|hold| hold.copy.as_ref());
        let losses = Vec::from_iter(copies.map(|copy| Box::pin(copy.lost())));
        async move {
            if losses.is_empty() {
                std::future::pending::<()>().await;
            }
            select_all(losses).await;
        }
    }
}

/// Returns why a task has to wait for its volumes.
pub(super) fn obstacle(volumes: &dyn Volumes, assigned: &AssignedTask) -> Option<String> {
    assigned.volumes.iter().find_map(|(name, volume)| {
        let is_shared = assigned.template.settings.share_volumes && volumes.is_shared(*volume);
        Some(match volumes.holder(*volume).filter(|_| !is_shared) {
            Some(task) => format!("waiting for volume '{name}', which is in use by task {task}"),
            None => format!(
                "waiting for volume '{name}': {}",
                volumes.obstacle(*volume)?
            ),
        })
    })
}

/// Takes all mounts of a task. Volumes are taken in the order of their ids, so that two tasks never
/// wait for each other.
pub(super) async fn take(
    volumes: &dyn Volumes,
    assigned: &AssignedTask,
) -> Result<Mounts, TaskError> {
    let mut holds = BTreeMap::<VolumeId, Option<VolumeHold>>::new();
    for name in assigned.template.volumes() {
        holds.insert(volume_id(assigned, name)?, None);
    }

    let mounts = &assigned.template.mounts;
    let mut run = Vec::new();
    for mount in mounts.iter().filter(|mount| mount.kind == MountKind::Bind) {
        let source = Path::new(&mount.source);
        check_bind(source).await.map_err(TaskError::new)?;
        run.push(host_mount(mount, source.to_owned(), None));
    }

    for (volume, hold) in &mut holds {
        let taken = match assigned.template.settings.share_volumes {
            true => volumes.share(*volume, assigned.id).await,
            false => volumes.hold(*volume, assigned.id).await,
        };
        *hold = Some(taken.map_err(|error| TaskError::new(error.to_string()))?);
    }
    for mount in mounts
        .iter()
        .filter(|mount| mount.kind == MountKind::Volume)
    {
        let volume = volume_id(assigned, &mount.source)?;
        if let Some(Some(hold)) = holds.get(&volume) {
            let size_bytes = assigned.volume_sizes.get(&volume).copied();
            run.push(host_mount(mount, hold.path().to_owned(), size_bytes));
        }
    }

    Ok(Mounts {
        run,
        holds: holds.into_values().flatten().collect(),
    })
}

fn host_mount(mount: &Mount, host: PathBuf, size_bytes: Option<u64>) -> HostMount {
    HostMount {
        host,
        guest: mount.target.clone(),
        read_only: mount.read_only,
        size_bytes,
    }
}

fn volume_id(assigned: &AssignedTask, name: &str) -> Result<VolumeId, TaskError> {
    assigned
        .volumes
        .get(name)
        .copied()
        .ok_or_else(|| TaskError::new(format!("volume '{name}' does not exist")))
}

/// Checks that the folder or file exists on this machine. It is never created, because a misspelled
/// path would then lead to an empty folder.
async fn check_bind(path: &Path) -> Result<(), String> {
    let shown = path.display();
    match tokio::fs::metadata(path).await {
        Ok(found) if found.is_dir() || found.is_file() => Ok(()),
        Ok(_) => Err(format!(
            "{shown} on this node is neither a file nor a directory; mount the directory that contains it"
        )),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(format!(
            "no such file or directory on this node: {shown}; create it, or use --constraint to select nodes that have it"
        )),
        Err(error) => Err(format!("cannot mount {shown} of this node: {error}")),
    }
}
