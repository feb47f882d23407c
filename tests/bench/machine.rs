//! The machine on which the figures were measured.
use std::fs::File;
use std::io::Write;
use std::time::Instant;

use serde::Serialize;

/// The number of writes that measure the disk.
const SYNCS: usize = 50;

#[derive(Serialize)]
pub(crate) struct Machine {
    pub processor: String,
    pub cores: usize,
    pub memory_mib: u64,
    pub kernel: String,
    /// The median time of one small synced write to the disk that holds the data of the nodes.
    pub fdatasync_ms: f64,
    /// The load average of the last minute, at the end of the run.
    pub load: f64,
}

impl Machine {
    pub(crate) fn measure() -> anyhow::Result<Machine> {
        Ok(Machine {
            processor: processor().unwrap_or_default(),
            cores: std::thread::available_parallelism()?.get(),
            memory_mib: memory_mib().unwrap_or(0),
            kernel: read("/proc/sys/kernel/osrelease").trim().to_owned(),
            fdatasync_ms: fdatasync_ms()?,
            load: load_average().unwrap_or(0.0),
        })
    }
}

fn read(path: &str) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

fn processor() -> Option<String> {
    let text = read("/proc/cpuinfo");
    let line = text.lines().find(|line| line.starts_with("model name"))?;
    Some(line.split_once(':')?.1.trim().to_owned())
}

fn memory_mib() -> Option<u64> {
    let text = read("/proc/meminfo");
    let total = text
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kib: u64 = total.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib / 1024)
}

fn load_average() -> Option<f64> {
    read("/proc/loadavg").split(' ').next()?.parse().ok()
}

fn fdatasync_ms() -> anyhow::Result<f64> {
    let folder = tempfile::tempdir()?;
    let mut file = File::create(folder.path().join("sync"))?;
    let mut times_ms = Vec::with_capacity(SYNCS);
    for _ in 0..SYNCS {
        let started = Instant::now();
        file.write_all(&[0; 512])?;
        file.sync_data()?;
        times_ms.push(started.elapsed().as_secs_f64() * 1e3);
    }
    times_ms.sort_by(f64::total_cmp);
    Ok(times_ms[SYNCS / 2])
}
