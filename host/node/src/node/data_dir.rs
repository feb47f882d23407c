//! The data directory of a node: its lock, the identity of the node, its certificates, and the
//! paths of its databases.
//!
//! ```text
//! minicloud.lock        locked while the node runs; contains its process id
//! minicloud.pid         the process id of the node
//! minicloud.sock        the socket of the API
//! minicloud.starting    exists until the API of a starting node is available
//! node.json             node id, role, cluster, addresses
//! settings.json         the settings that the user chose, and the addresses of the machine
//! managers.json         the addresses of the managers
//! identity/             node.pem, reset.key (mode 0600); on managers seal-*.key
//! raft/                 raft-log.redb, raft-log.journal, state.redb, reserve (only on managers)
//! images/               components
//! logs/                 the output of tasks
//! monitoring/           the access log; on managers the graphs of the dashboard
//! jobs/                 the tasks of jobs that have started
//! programs/             the binaries of upgrades
//! task-files/           the files of tasks that keep them when they restart
//! task-tmp/             the temporary folders of tasks
//! volumes/              the data of volumes
//! ```
//!
//! Small files are replaced atomically. Data that must change together is in one file. If a file is
//! damaged, the error names it and says what to do. Nothing is repaired automatically.
mod identity;
mod lock;
mod node_file;

use std::path::{Path, PathBuf};

use minicloud_client::socket::SOCKET_NAME;
use minicloud_core::id::NodeId;
use minicloud_node_base::disk::{FileError, create_dir};
use minicloud_node_base::env::Disk;

pub use minicloud_node_base::data_dir::{LOCK, NODE, STARTING, VOLUMES};
use node_file::FORMAT_VERSION;
pub use node_file::NodeFile;

const IDENTITY: &str = "identity";
const RAFT: &str = "raft";
pub(super) const IMAGES: &str = "images";
pub(super) const JOBS: &str = "jobs";
pub(super) const LOGS: &str = "logs";
/// The addresses of the managers, as the session last saw them.
pub(super) const MANAGERS: &str = "managers.json";
pub(super) const PID: &str = "minicloud.pid";
pub(super) const SETTINGS: &str = "settings.json";
/// The files of tasks that keep them when they restart.
pub const TASK_FILES: &str = "task-files";
/// The temporary folders of tasks.
pub const TASK_TMP: &str = "task-tmp";
/// The list of the volumes that have had a folder. `minicloud-node-volumes` keeps it beside [`VOLUMES`].
const USED_VOLUMES: &str = "volumes.used";

/// Everything that a node creates in its data directory.
pub const ENTRIES: &[&str] = &[
    IDENTITY,
    IMAGES,
    JOBS,
    LOCK,
    LOGS,
    MANAGERS,
    NODE,
    PID,
    RAFT,
    SETTINGS,
    SOCKET_NAME,
    STARTING,
    TASK_FILES,
    TASK_TMP,
    USED_VOLUMES,
    VOLUMES,
    crate::manager::monitor::FOLDER,
    crate::worker::program::PROGRAMS,
];

/// A data directory that this process has locked. The lock is released when this value is dropped.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    _lock: lock::Lock,
}

#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    #[error(
        "the data directory {} is in use by process {pid}; stop that node with 'minicloud stop', or choose another directory with --data-dir",
        path.display()
    )]
    InUse { path: PathBuf, pid: String },
    #[error(
        "there is no node in {}; create a cluster with 'minicloud init', or join one with 'minicloud join'",
        .0.display()
    )]
    Empty(PathBuf),
    #[error(
        "the data directory {} already contains node {node}; start it with 'minicloud start', or choose another directory with --data-dir",
        path.display()
    )]
    Occupied { path: PathBuf, node: NodeId },
    #[error(
        "{} was written by a newer version of minicloud (format {found}, but this version reads formats up to {FORMAT_VERSION}); install that version",
        path.display()
    )]
    Version { path: PathBuf, found: u32 },
    #[error(transparent)]
    File(#[from] FileError),
}

impl DataDir {
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the directory of the log and the state. Creates it if it does not exist.
    pub fn raft(&self) -> Result<PathBuf, FileError> {
        let path = self.path.join(RAFT);
        create_dir(&path)?;
        Ok(path)
    }

    /// Removes the log and the state.
    pub fn remove_raft(&self, disk: &dyn Disk) -> Result<(), FileError> {
        disk.remove_dir(&self.path.join(RAFT))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use minicloud_node_base::env::Env;

    use super::*;

    #[test]
    fn the_log_of_a_former_manager_is_removed() {
        let temp = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(temp.path()).unwrap();
        let disk = Env::real().disk;
        dir.remove_raft(&*disk).expect("there may be no log");
        fs::write(dir.raft().unwrap().join("log"), "the authority's key").unwrap();
        dir.remove_raft(&*disk).unwrap();
        assert!(!temp.path().join(RAFT).exists());
    }
}
