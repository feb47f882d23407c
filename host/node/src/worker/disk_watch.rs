//! Notices that the disk of this node hangs or has failed. The node then gives up the volumes that it leads, and tells
//! the leader, which gives it no new work.
//!
//! Heartbeats and leases continue on such a node. The calls of a task are not enough to tell: a large `fsync` can take
//! long on a good disk, and a task that cannot start makes no calls.
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::spec::DiskProblem;
use minicloud_core::view::NodeView;
use minicloud_node_base::env::spawn_blocking;
use minicloud_node_volumes::Copies;
use rustix::fs::{Timespec, Timestamps, UTIME_NOW, futimens};
use rustix::io::Errno;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::agent::RunningTasks;
use super::session::SessionHandle;
use crate::limits::{DISK_PROBE_INTERVAL, DISK_PROBE_TIMEOUT};

/// The wait for a probe is counted in these steps. A clock would also count a pause of the whole node.
const WAIT_STEP: Duration = Duration::from_millis(250);

pub(crate) struct DiskWatch {
    /// The data directory and the folder of the volumes, which can have a disk of its own.
    pub folders: [PathBuf; 2],
    pub session: SessionHandle,
    pub running: RunningTasks,
    pub copies: Arc<Copies>,
}

impl DiskWatch {
    /// The disk of an idle node gets no writes, so that it can sleep.
    pub(crate) async fn run(self) {
        let mut views = self.session.view();
        loop {
            sleep(DISK_PROBE_INTERVAL).await;
            let has_changed = views.has_changed().unwrap_or_default();
            let needs_disk = self.needs_disk(&views.borrow_and_update());

            if has_changed || needs_disk || self.session.disk_problem().is_some() {
                // A probe that has hung says nothing about the present.
                while self.check().await == Some(DiskProblem::Hanging) {}
            }
        }
    }

    fn needs_disk(&self, view: &NodeView) -> bool {
        !view.volumes.is_empty() || view.tasks.len() > self.running.count()
    }

    async fn check(&self) -> Option<DiskProblem> {
        let folders = self.folders.clone();
        let mut probing = spawn_blocking(move || folders.iter().any(|folder| has_failed(folder)));

        let mut waited = Duration::ZERO;
        loop {
            match timeout(WAIT_STEP, &mut probing).await {
                Ok(Ok(true)) => {
                    self.report(DiskProblem::Failed);
                    return Some(DiskProblem::Failed);
                }
                Ok(_) => break,
                Err(_) => waited += WAIT_STEP,
            }
            if waited >= DISK_PROBE_TIMEOUT {
                self.report(DiskProblem::Hanging);
            }
        }

        // A disk that needs this long for each write has not recovered.
        if waited < DISK_PROBE_TIMEOUT && self.session.set_disk_problem(None) {
            info!("the disk works again");
        }
        self.session.disk_problem()
    }

    fn report(&self, problem: DiskProblem) {
        if self.session.set_disk_problem(Some(problem)) {
            warn!("the disk {problem}; new tasks and the volumes with copies go to other nodes");
        }
        self.copies.resign();
    }
}

/// Other errors, such as a missing folder or too many open files, say nothing about the disk.
fn has_failed(folder: &Path) -> bool {
    probe(folder)
        .is_err_and(|error| matches!(Errno::from_io_error(&error), Some(Errno::IO | Errno::ROFS)))
}

/// Makes a small durable change that needs no space and touches no data.
fn probe(folder: &Path) -> io::Result<()> {
    let now = Timespec {
        tv_sec: 0,
        tv_nsec: UTIME_NOW,
    };
    let times = Timestamps {
        last_access: now,
        last_modification: now,
    };

    let folder = File::open(folder)?;
    futimens(&folder, &times)?;
    folder.sync_all()
}
