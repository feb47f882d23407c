//! The folder in which the builds of one project keep their intermediate results.
//!
//! ```text
//! tools/NAME-HASH    an adapter with the tools that it needs
//! work/HASH          one project
//! work/shared        what adapters keep for all projects
//! ```
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::Context;
use sha2::{Digest, Sha256};

use crate::Job;
use crate::plan::real;

/// Tools and the results of a project are removed when no build has used them for this time.
const UNUSED_BUILD_AGE_MAX: Duration = Duration::from_secs(30 * 86_400);
/// The time of its last change is that of the last use of its folder.
const LOCK: &str = ".lock";

/// Only one build at a time has the folder of a project.
pub(crate) struct Work {
    pub project: PathBuf,
    pub folder: PathBuf,
    _lock: File,
}

impl Work {
    pub(crate) fn open(project: &Path, job: &Job) -> anyhow::Result<Work> {
        let project = real(project)?;
        let name = hex(&Sha256::digest(project.as_os_str().as_encoded_bytes())[..8]);
        let folder = job.cache()?.join("work").join(name);

        Ok(Work {
            _lock: lock(&folder, job)?,
            project,
            folder,
        })
    }
}

/// Creates a folder of the cache, and waits until no other build has it.
pub(crate) fn lock(folder: &Path, job: &Job) -> anyhow::Result<File> {
    if let Some(parent) = folder.parent().filter(|_| !folder.exists()) {
        remove_unused(parent);
    }

    let locked = fs::create_dir_all(folder).and_then(|()| {
        let file = File::create(folder.join(LOCK))?;
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            job.terminal.line("Waiting for another build");
            file.lock()?;
        }
        file.set_modified(SystemTime::now())?;
        Ok(file)
    });
    locked.with_context(|| format!("cannot use {}", folder.display()))
}

/// A failure only wastes space.
fn remove_unused(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let used = fs::metadata(entry.path().join(LOCK)).and_then(|lock| lock.modified());
        if used.is_ok_and(|used| used.elapsed().is_ok_and(|age| age > UNUSED_BUILD_AGE_MAX)) {
            fs::remove_dir_all(entry.path()).ok();
        }
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
