//! The memory that this process can use: that of the machine, or less if systemd or a container
//! limits it.
//!
//! The engine sizes its pool with it, and the node reports it to the scheduler.
mod cgroup;

use std::fs;

use cgroup::Cgroup;

/// Returns the memory of this process in bytes, or `None` on other systems than Linux.
pub fn memory_bytes() -> Option<u64> {
    let limits = Cgroup::of_this_process().into_iter();
    Some(limits.fold(physical_bytes()?, |least, cgroup| {
        least.min(cgroup.limit_bytes)
    }))
}

/// Returns how many bytes of this memory are free or can be freed, or `None` if that is unknown.
pub fn available_memory_bytes() -> Option<u64> {
    let text = fs::read_to_string("/proc/meminfo").ok()?;
    let on_machine = field(&text, "MemAvailable:")?.saturating_mul(1 << 10);

    let limits = Cgroup::of_this_process().into_iter();
    Some(limits.fold(on_machine, |least, cgroup| {
        least.min(cgroup.limit_bytes.saturating_sub(cgroup.used_bytes))
    }))
}

#[cfg(target_os = "linux")]
fn physical_bytes() -> Option<u64> {
    let info = rustix::system::sysinfo();
    Some(info.totalram.saturating_mul(u64::from(info.mem_unit)))
}

#[cfg(not(target_os = "linux"))]
fn physical_bytes() -> Option<u64> {
    None
}

/// Returns the number after `name` in a text with one name and its value on each line.
fn field(text: &str, name: &str) -> Option<u64> {
    for line in text.lines() {
        let mut words = line.split_whitespace();
        if words.next() == Some(name) {
            return words.next()?.parse().ok();
        }
    }
    None
}
