//! Whether the process of a node is alive.
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use minicloud_node_base::data_dir::LOCK;
use rustix::process::Pid;

/// A process that needs longer to exit counts as alive.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Positions in `/proc/PID/stat`, counted from the end of the name. See `proc_pid_stat(5)`.
const STATE_FIELD: usize = 0;
const FLAGS_FIELD: usize = 6;
const THREADS_FIELD: usize = 17;
/// `PF_EXITING` in Linux.
const EXITING_FLAG: u64 = 0x4;

/// Whether the process runs the node in `folder`. After a node has ended, the system may give its process ID
/// to another program, or to another node. A copy of a folder names the process of the original.
pub(super) fn runs_node(pid: Pid, folder: &Path) -> bool {
    // This comes first, because a process that exits closes its files before it frees its ports.
    let has_lock = has_lock_open(pid, folder);

    // If the system does not show the files of the process, assume that it is the node.
    lives(pid) && (has_lock.unwrap_or(true) || is_exiting(pid))
}

/// Whether the process is alive.
///
/// Waits for a process that is exiting, because callers can neither use its node nor start it again.
pub(crate) fn lives(pid: Pid) -> bool {
    if rustix::process::test_kill_process(pid).is_err() {
        return false;
    }

    match std::fs::read_link(format!("/proc/{}/exe", pid.as_raw_nonzero())) {
        Err(error)
            if error.kind() == ErrorKind::NotFound && Path::new("/proc/self/exe").exists() =>
        {
            wait_while_exiting(pid);
            is_exiting(pid)
        }
        _ => true,
    }
}

fn wait_while_exiting(pid: Pid) {
    let deadline = Instant::now() + EXIT_TIMEOUT;
    while is_exiting(pid) && Instant::now() < deadline {
        std::thread::sleep(EXIT_POLL_INTERVAL);
    }
}

/// A process loses its executable when it begins to exit. It keeps its ports and file locks until its last
/// thread has ended.
fn is_exiting(pid: Pid) -> bool {
    let path = format!("/proc/{}/stat", pid.as_raw_nonzero());
    let stat = std::fs::read_to_string(path).unwrap_or_default();
    let Some((_, after_name)) = stat.rsplit_once(')') else {
        return false;
    };

    let field = |index| after_name.split_whitespace().nth(index).unwrap_or_default();
    let flags: u64 = field(FLAGS_FIELD).parse().unwrap_or_default();
    let has_ended =
        matches!(field(STATE_FIELD), "Z" | "X") && matches!(field(THREADS_FIELD), "0" | "1");

    // A thread of the kernel has no executable either.
    flags & EXITING_FLAG != 0 && !has_ended
}

/// Trying the lock instead could make a node fail that starts at the same moment.
fn has_lock_open(pid: Pid, folder: &Path) -> std::io::Result<bool> {
    for open in std::fs::read_dir(format!("/proc/{}/fd", pid.as_raw_nonzero()))? {
        let link = open?.path();
        let target = match std::fs::read_link(&link) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            target => target?,
        };

        // Linux appends " (deleted)" to the name of a removed file.
        let name = target.file_name().unwrap_or_default().as_encoded_bytes();
        if !name.starts_with(LOCK.as_bytes()) {
            continue;
        }

        // The file is recognised even if the node has other mounts, and its folder even without the file.
        if is_same_file(&link, &folder.join(LOCK))
            || is_same_file(&target.with_file_name("."), folder)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let identity = |path: &Path| path.metadata().map(|file| (file.dev(), file.ino()));
    matches!((identity(one), identity(other)), (Ok(one), Ok(other)) if one == other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn a_process_is_the_node_of_a_folder_only_while_it_has_the_lock() {
        let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (folder, pid) = (folder.path(), rustix::process::getpid());
        std::fs::write(other.path().join(LOCK), "").unwrap();

        let lock = minicloud_node::node::data_dir::DataDir::lock(folder).unwrap();
        assert!(runs_node(pid, folder));
        assert!(!runs_node(pid, other.path()));

        std::fs::remove_file(folder.join(LOCK)).unwrap();
        assert!(runs_node(pid, folder));

        drop(lock);
        assert!(!runs_node(pid, folder));
    }

    #[test]
    fn an_ended_process_is_not_alive_before_its_parent_has_waited_for_it() {
        let mut child = std::process::Command::new("true").spawn().unwrap();
        let pid = Pid::from_child(&child);

        let deadline = Instant::now() + Duration::from_secs(10);
        while lives(pid) && Instant::now() < deadline {
            std::thread::yield_now();
        }

        assert!(rustix::process::test_kill_process(pid).is_ok() && !lives(pid));
        child.wait().unwrap();
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_process_that_is_not_alive_has_released_its_resources() {
        // The system needs some milliseconds to free this much memory.
        let mut child = std::process::Command::new("dd")
            .args([
                "if=/dev/zero",
                "of=/dev/null",
                "bs=256M",
                "count=1",
                "status=none",
            ])
            .spawn()
            .unwrap();
        let pid = Pid::from_child(&child);

        let executable = format!("/proc/{}/exe", child.id());
        while Path::new(&executable).exists() {
            std::thread::yield_now();
        }

        assert!(!lives(pid));
        let status = child.try_wait().unwrap();
        child.wait().unwrap();
        assert!(status.is_some_and(|status| status.success()), "{status:?}");
    }
}
