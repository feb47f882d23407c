//! The programs that upgrades have brought to this node. `service` carries out the orders of the leader, and
//! the daemon runs what [`Programs::chosen`] returns.
//!
//! ```text
//! programs/installed       a link to the binary that the user has installed
//! programs/restart         exists while the node stops in order to start again
//! programs/ID/minicloud    the program of one upgrade; it appears when it is verified
//! programs/ID/version
//! programs/ID/bundle       the programs for all architectures of the cluster, if it has several
//! programs/ID/trial        the node tries it; this becomes `kept` or `failure`
//! programs/ID/passed       the trial has no deadline
//! ```
//!
//! The node and the process that supervises it both change these files. Each change is one atomic call, and
//! ending a trial needs no space on the disk.
mod service;
mod store;

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use minicloud_core::upgrade::is_newer;

pub(crate) use service::ProgramService;

/// The name of the folder in the data directory.
pub const PROGRAMS: &str = "programs";

const INSTALLED: &str = "installed";
const RESTART: &str = "restart";
const FILE: &str = "minicloud";
const BUNDLE: &str = "bundle";
const VERSION: &str = "version";
const TRIAL: &str = "trial";
const PASSED: &str = "passed";
const KEPT: &str = "kept";
const FAILURE: &str = "failure";

#[derive(Clone, Debug)]
pub struct Programs(PathBuf);

/// The folder of one upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program(PathBuf);

impl Programs {
    pub fn of(data_dir: &Path) -> Programs {
        Programs(data_dir.join(PROGRAMS))
    }

    /// Returns the program to run in place of the installed one, which has this version.
    pub fn chosen(&self, installed_version: &str) -> Option<Program> {
        let mut best: Option<(Program, String)> = None;
        for program in self.all() {
            let version = fs::read_to_string(program.0.join(VERSION)).unwrap_or_default();
            let to_beat = best.as_ref().map_or(installed_version, |(_, best)| best);
            if (program.is_trial() || program.has(KEPT)) && is_newer(&version, to_beat) {
                best = Some((program, version));
            }
        }
        best.map(|(program, _)| program)
    }

    /// Whether the node has stopped in order to start again. Only the first call says so.
    pub fn take_restart(&self) -> bool {
        fs::remove_file(self.0.join(RESTART)).is_ok()
    }

    /// Records the binary that a successful upgrade replaces if it can.
    pub fn set_installed(&self, binary: &Path) -> io::Result<()> {
        let link = self.0.join(INSTALLED);
        let _ = fs::remove_file(&link);
        std::os::unix::fs::symlink(binary, link)
    }

    pub(crate) fn discard(&self, id: u64) {
        let _ = fs::remove_dir_all(self.program(id).0);
    }

    fn program(&self, id: u64) -> Program {
        Program(self.0.join(id.to_string()))
    }

    fn all(&self) -> impl Iterator<Item = Program> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        folders.map(|entry| Program(entry.path()))
    }

    fn request_restart(&self) -> io::Result<()> {
        File::create(self.0.join(RESTART)).map(drop)
    }
}

impl Program {
    pub fn file(&self) -> PathBuf {
        self.0.join(FILE)
    }

    /// What this node has received, and what others fetch from it.
    fn upload(&self) -> PathBuf {
        self.0.join(if self.has(BUNDLE) { BUNDLE } else { FILE })
    }

    /// Whether this user owns the file and its folders, and nobody else can change them.
    pub fn is_own(&self) -> bool {
        is_own(&self.file())
    }

    pub fn is_trial(&self) -> bool {
        self.has(TRIAL)
    }

    pub fn has_passed(&self) -> bool {
        self.has(PASSED) || self.has(KEPT)
    }

    /// Ends a trial. The reason continues "on node2, ".
    pub fn fail(&self, reason: &str) {
        let failure = self.0.join(FAILURE);
        let _ = fs::create_dir_all(&self.0);
        let _ = fs::rename(self.0.join(TRIAL), &failure);
        let _ = fs::write(failure, reason);
        let _ = self.sync();
    }

    fn failure(&self) -> Option<String> {
        let reason = fs::read_to_string(self.0.join(FAILURE)).ok()?;
        Some(if reason.is_empty() {
            "the new program has failed".to_owned()
        } else {
            reason
        })
    }

    fn has(&self, name: &str) -> bool {
        self.0.join(name).exists()
    }

    fn mark(&self, name: &str) -> io::Result<()> {
        File::create(self.0.join(name))?;
        self.sync()
    }

    fn sync(&self) -> io::Result<()> {
        File::open(&self.0)?.sync_all()
    }
}

/// Checks a file of a program, and its folders up to the data directory.
fn is_own(file: &Path) -> bool {
    let user = rustix::process::geteuid().as_raw();
    file.ancestors().take(4).all(|path| {
        let metadata = fs::metadata(path);
        metadata.is_ok_and(|metadata| metadata.uid() == user && metadata.mode() & 0o002 == 0)
    })
}
