//! The memory and the CPU time of a process, as the kernel reports them.
use std::fs::read_to_string;

use anyhow::Context;
use rustix::process::Pid;

/// The unit of the times in `/proc/<pid>/stat`. Every common Linux platform uses this value.
const TICKS_PER_SECOND: f64 = 100.0;

/// The resident memory in bytes, including mapped files.
pub(crate) fn resident_bytes(pid: Pid) -> anyhow::Result<u64> {
    let status = read_to_string(format!("/proc/{pid}/status"))
        .with_context(|| format!("process {pid} has ended"))?;
    let kib: u64 = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))
        .and_then(|value| value.trim().strip_suffix("kB"))
        .and_then(|value| value.trim().parse().ok())
        .context("the kernel reports no resident memory")?;
    Ok(kib << 10)
}

/// The CPU time in seconds since the start of the process.
pub(crate) fn cpu_seconds(pid: Pid) -> anyhow::Result<f64> {
    let stat = read_to_string(format!("/proc/{pid}/stat"))
        .with_context(|| format!("process {pid} has ended"))?;
    // The name of the program comes first, in brackets, and may contain spaces and brackets.
    let (_, after_name) = stat
        .rsplit_once(')')
        .context("the kernel reports no CPU time")?;
    let fields: Vec<&str> = after_name.split_whitespace().collect();
    // Fields 14 and 15 of the whole line, see proc_pid_stat(5).
    let user_ticks: u64 = fields[11].parse()?;
    let system_ticks: u64 = fields[12].parse()?;
    Ok((user_ticks + system_ticks) as f64 / TICKS_PER_SECOND)
}

/// The memory in bytes of a process and its descendants. A page that several processes share counts in part.
pub(crate) fn proportional_bytes(pid: Pid) -> anyhow::Result<u64> {
    let summary = read_to_string(format!("/proc/{pid}/smaps_rollup"))?;
    let line = summary.lines().find_map(|line| line.strip_prefix("Pss:"));
    let kib = line.context("the kernel reports no memory")?;
    let mut bytes = kib.trim_end_matches("kB").trim().parse::<u64>()? << 10;

    for entry in std::fs::read_dir("/proc")?.flatten() {
        let status = read_to_string(entry.path().join("status")).unwrap_or_default();
        let number = entry.file_name().to_string_lossy().parse().ok();
        if status.contains(&format!("\nPPid:\t{pid}\n"))
            && let Some(child) = number.and_then(Pid::from_raw)
        {
            bytes += proportional_bytes(child).unwrap_or_default();
        }
    }
    Ok(bytes)
}
