//! The free space on the disk of the data directory.
use std::fs::File;
use std::path::Path;
use std::sync::LazyLock;

use minicloud_node_monitor::report::Disk;
use tracing::warn;

static WARNING_BYTES: LazyLock<Option<u64>> = LazyLock::new(|| {
    let text = std::env::var("MINICLOUD_DISK_WARNING_MIB").ok()?;
    let mebibytes = text.trim().parse::<u32>().inspect_err(|_| {
        warn!(
            ?text,
            "invalid MINICLOUD_DISK_WARNING_MIB: use a number such as 2048"
        );
    });
    Some(u64::from(mebibytes.ok()?) << 20)
});

pub(super) fn measure(folder: &Path, has_space: fn(&File) -> bool) -> Option<Disk> {
    let folder = File::open(folder).ok()?;
    let disk = rustix::fs::fstatvfs(&folder).ok()?;
    Some(Disk {
        free_bytes: disk.f_bavail.saturating_mul(disk.f_frsize),
        total_bytes: disk.f_blocks.saturating_mul(disk.f_frsize),
        is_full: !has_space(&folder),
        warning_bytes: *WARNING_BYTES,
    })
}
