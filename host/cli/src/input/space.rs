//! Refuses to create a node on a full disk. It would fail halfway, perhaps after the cluster has recorded it.
use std::path::Path;

use anyhow::bail;

/// The identity of a node, and the log and state of a small cluster.
const NEW_NODE_BYTES_MIN: u64 = 4 << 20;

/// `folder` need not exist yet.
pub(crate) fn check(folder: &Path) -> anyhow::Result<()> {
    let mut disks = folder.ancestors().map(rustix::fs::statvfs);
    // Some file systems report no figures at all.
    match disks.find_map(Result::ok).filter(|disk| disk.f_blocks > 0) {
        Some(disk) if disk.f_files > 0 && disk.f_favail == 0 => bail!(
            "the disk of {} has no free inodes; remove some files, and try again",
            folder.display()
        ),
        Some(disk) => check_free(folder, disk.f_bavail.saturating_mul(disk.f_frsize)),
        None => Ok(()),
    }
}

pub(crate) fn check_free(folder: &Path, free_bytes: u64) -> anyhow::Result<()> {
    if free_bytes < NEW_NODE_BYTES_MIN {
        bail!(
            "the disk of {} is full: only {} KiB are free; free some space, and try again",
            folder.display(),
            free_bytes >> 10
        );
    }
    Ok(())
}
