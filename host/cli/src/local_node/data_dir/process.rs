//! Whether the process of a node is alive.
use std::io::ErrorKind;
use std::path::Path;
use std::time::{Duration, Instant};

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

/// Whether the process is alive and runs minicloud. After a node has ended, the system may give its
/// process ID to another program.
///
/// Waits for a process that is exiting, because callers can neither use its node nor start it again.
pub fn lives(pid: Pid) -> bool {
    if rustix::process::test_kill_process(pid).is_err() {
        return false;
    }

    let own = std::env::current_exe().ok();
    match std::fs::read_link(format!("/proc/{}/exe", pid.as_raw_nonzero())) {
        Ok(program) => {
            names_program(&program) || own.is_some_and(|own| own.file_name() == program.file_name())
        }
        Err(error)
            if error.kind() == ErrorKind::NotFound && Path::new("/proc/self/exe").exists() =>
        {
            wait_while_exiting(pid);
            is_exiting(pid)
        }
        // If the link cannot be read for another reason, assume that the process is minicloud.
        Err(_) => true,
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

/// Whether the name of the file begins with `minicloud`. After the file was replaced, Linux reports
/// it as `minicloud (deleted)`.
fn names_program(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name.as_encoded_bytes().starts_with(b"minicloud"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_id_that_another_program_reuses_is_not_a_node() {
        assert!(lives(rustix::process::getpid()));
        let mut other = std::process::Command::new("sleep")
            .arg("60")
            .spawn()
            .unwrap();

        let pid = Pid::from_child(&other);
        // Until the child has called exec, it still runs this program.
        let deadline = Instant::now() + Duration::from_secs(10);
        while lives(pid) && Instant::now() < deadline {
            std::thread::yield_now();
        }

        assert!(!lives(pid));
        other.kill().unwrap();
        other.wait().unwrap();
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
