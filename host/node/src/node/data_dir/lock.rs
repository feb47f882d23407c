//! The lock of the data directory, which ensures that only one process uses it. `Node::start` locks
//! the directory, and so does the command line before it removes the files of a node.
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::thread;
use std::time::Instant;

use minicloud_node_base::disk::{at, create_dir};

use super::{DataDir, DataDirError, LOCK};
use crate::limits::{DATA_DIR_LOCK_POLL_INTERVAL, DATA_DIR_LOCK_TIMEOUT};

/// The locked file.
#[derive(Debug)]
pub(super) struct Lock(File);

impl Drop for Lock {
    /// Closing the file is not enough. A child process that has just been started still has the
    /// file open for a moment.
    fn drop(&mut self) {
        let _ = self.0.unlock();
    }
}

impl DataDir {
    /// Creates the directory if it does not exist, and locks it for this process.
    ///
    /// A process that was killed keeps its lock until the kernel has freed its memory, which can
    /// take seconds. This function waits for that.
    pub fn lock(path: &Path) -> Result<DataDir, DataDirError> {
        let deadline = Instant::now() + DATA_DIR_LOCK_TIMEOUT;
        loop {
            match DataDir::try_lock(path) {
                Err(DataDirError::InUse { pid, .. })
                    if is_dying(&pid) && Instant::now() < deadline =>
                {
                    thread::sleep(DATA_DIR_LOCK_POLL_INTERVAL);
                }
                locked => return locked,
            }
        }
    }

    fn try_lock(path: &Path) -> Result<DataDir, DataDirError> {
        create_dir(path)?;
        let lock_path = path.join(LOCK);
        let mut lock = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(&lock_path)
            .map_err(at(&lock_path))?;

        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let mut content = String::new();
                lock.read_to_string(&mut content).map_err(at(&lock_path))?;
                let pid = match content.trim() {
                    "" => "(unknown)",
                    pid => pid,
                };
                return Err(DataDirError::InUse {
                    path: path.to_owned(),
                    pid: pid.to_owned(),
                });
            }
            Err(TryLockError::Error(source)) => {
                return Err(at(&lock_path)(source).into());
            }
        }

        write_pid(&mut lock).map_err(at(&lock_path))?;
        Ok(DataDir {
            path: path.to_owned(),
            _lock: Lock(lock),
        })
    }
}

/// Whether the process no longer exists, or the kernel is removing it. `/proc` then has no
/// executable for it.
fn is_dying(pid: &str) -> bool {
    let program = Path::new("/proc").join(pid).join("exe");
    pid.parse::<u32>().is_ok()
        && Path::new("/proc/self/exe").exists()
        && fs::read_link(program).is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}

fn write_pid(lock: &mut File) -> io::Result<()> {
    lock.set_len(0)?;
    lock.rewind()?;
    writeln!(lock, "{}", std::process::id())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_for_a_directory_in_use_names_the_process() {
        let temp = tempfile::tempdir().unwrap();
        let held = DataDir::lock(temp.path()).unwrap();
        let error = DataDir::lock(temp.path()).unwrap_err().to_string();
        assert!(error.contains(&std::process::id().to_string()), "{error}");
        drop(held);
        DataDir::lock(temp.path()).unwrap();
    }

    #[test]
    fn a_child_process_does_not_keep_the_lock() {
        let temp = tempfile::tempdir().unwrap();
        let held = DataDir::lock(temp.path()).unwrap();
        let inherited = held._lock.0.try_clone().unwrap();

        drop(held);
        DataDir::lock(temp.path()).unwrap();
        drop(inherited);
    }

    #[test]
    fn locking_waits_for_a_dying_process() {
        let temp = tempfile::tempdir().unwrap();
        let held = DataDir::lock(temp.path()).unwrap();

        // The process has ended, but its parent has not waited for it. Like a process whose memory
        // is being freed, it has a process id and no program.
        let mut ended = std::process::Command::new("true").spawn().unwrap();
        fs::write(temp.path().join(LOCK), ended.id().to_string()).unwrap();
        while !is_dying(&ended.id().to_string()) {
            thread::sleep(DATA_DIR_LOCK_POLL_INTERVAL);
        }

        let path = temp.path().to_owned();
        let waiting = thread::spawn(move || DataDir::lock(&path).map(|_| ()));
        thread::sleep(DATA_DIR_LOCK_POLL_INTERVAL * 5);
        assert!(!waiting.is_finished());

        drop(held);
        waiting.join().unwrap().unwrap();
        ended.wait().unwrap();
    }
}
