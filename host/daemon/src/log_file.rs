//! The log file of a node in the background. A full file is renamed, and replaces the previous one.
//!
//! The file is the standard error of the process, so that it also receives the messages of panics.
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

pub use minicloud_node_base::data_dir::LOG_FILE;

pub const PREVIOUS_LOG_FILE: &str = "minicloud.log.1";
/// A file of this size is full.
const FILE_BYTES_MAX: i64 = 8 << 20;

/// Writes to standard error, which must be the log file in `data_dir`.
pub(crate) struct LogFile {
    pub data_dir: PathBuf,
}

impl LogFile {
    fn rotate_if_full(&self) -> io::Result<()> {
        if rustix::fs::fstat(io::stderr())?.st_size < FILE_BYTES_MAX {
            return Ok(());
        }

        let path = self.data_dir.join(LOG_FILE);
        // The file is missing if a user has removed it, or if the last attempt failed after this step.
        if path.exists() {
            std::fs::rename(&path, self.data_dir.join(PREVIOUS_LOG_FILE))?;
        }
        Ok(rustix::stdio::dup2_stderr(open(&path)?)?)
    }
}

impl Write for LogFile {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        // If this fails, the line goes to the full file, and the next line tries again.
        let _ = self.rotate_if_full();
        io::stderr().write(line)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(path)
}
