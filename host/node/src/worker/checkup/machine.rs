//! The checks of a machine that need no node: its limits and its disk. They block.
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use minicloud_client::types::{Finding, Severity};
use rustix::process::{Resource, getrlimit};

const OPEN_FILES_MIN: u64 = 16_384;
/// The default of Linux, which is enough for about 7,000 tasks.
const MEMORY_MAPS_MIN: u64 = 65_530;
const FREE_BYTES_WARNING: u64 = 5 << 30;
const FREE_BYTES_PROBLEM: u64 = 1 << 30;
const FSYNC_SAMPLES: usize = 15;
const FSYNC_TIME_MAX: Duration = Duration::from_secs(3);
const FSYNC_WARNING: Duration = Duration::from_millis(20);
/// Elections and the copies of volumes time out.
const FSYNC_PROBLEM: Duration = Duration::from_millis(200);

/// `data_dir` need not exist yet.
pub fn check(data_dir: &Path) -> Vec<Finding> {
    let folder = data_dir.ancestors().find(|folder| folder.exists());
    let folder = folder.unwrap_or(data_dir);
    let unusable = |check: &'static str| {
        move |error: io::Error| {
            let folder = folder.display();
            let message =
                format!("cannot use {folder}: {error}; repair it, or choose another --data-dir");
            Finding::new(check, Severity::Problem, message)
        }
    };

    let mut findings = vec![open_files()];
    findings.extend(memory_maps());
    findings.push(disk_space(folder).unwrap_or_else(unusable("disk space")));
    findings.push(fsync(folder).unwrap_or_else(unusable("fsync")));
    findings
}

/// A node raises its soft limit to the hard one.
fn open_files() -> Finding {
    match getrlimit(Resource::Nofile).maximum {
        Some(limit) if limit < OPEN_FILES_MIN => Finding::new(
            "open files",
            Severity::Warning,
            format!(
                "the limit of {limit} allows few connections; raise 'ulimit -Hn' to {OPEN_FILES_MIN} or more, or use 'minicloud system install'"
            ),
        ),
        Some(limit) => Finding::new("open files", Severity::Ok, format!("the limit is {limit}")),
        None => Finding::new("open files", Severity::Ok, "there is no limit"),
    }
}

fn memory_maps() -> Option<Finding> {
    let text = std::fs::read_to_string("/proc/sys/vm/max_map_count").ok()?;
    let limit: u64 = text.trim().parse().ok()?;
    Some(if limit < MEMORY_MAPS_MIN {
        let message = format!(
            "the limit of {limit} allows few tasks; run 'sysctl -w vm.max_map_count={MEMORY_MAPS_MIN}'"
        );
        Finding::new("memory maps", Severity::Warning, message)
    } else {
        Finding::new("memory maps", Severity::Ok, format!("the limit is {limit}"))
    })
}

fn disk_space(folder: &Path) -> io::Result<Finding> {
    let disk = rustix::fs::statvfs(folder)?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    let mut message = format!("{} MiB are free in {}", free >> 20, folder.display());

    let severity = match free {
        ..FREE_BYTES_PROBLEM => Severity::Problem,
        FREE_BYTES_PROBLEM..FREE_BYTES_WARNING => Severity::Warning,
        _ => Severity::Ok,
    };
    if severity != Severity::Ok {
        message.push_str("; free some space, for example with 'minicloud image prune'");
    }
    Ok(Finding::new("disk space", severity, message))
}

fn fsync(folder: &Path) -> io::Result<Finding> {
    let (file, began) = (tempfile::tempfile_in(folder)?, Instant::now());
    let mut times = Vec::new();
    while times.is_empty() || (times.len() < FSYNC_SAMPLES && began.elapsed() < FSYNC_TIME_MAX) {
        file.write_all_at(&[times.len() as u8; 4096], 0)?;
        let syncing = Instant::now();
        file.sync_data()?;
        times.push(syncing.elapsed());
    }

    times.sort();
    let median = times[times.len() / 2];
    let mut message = format!("it takes {:.1} ms", median.as_secs_f64() * 1e3);
    let severity = if median >= FSYNC_PROBLEM {
        Severity::Problem
    } else if median >= FSYNC_WARNING {
        Severity::Warning
    } else {
        Severity::Ok
    };
    if severity != Severity::Ok {
        message.push_str(", and each change waits for it; move the data directory to an SSD");
    }
    Ok(Finding::new("fsync", severity, message))
}
