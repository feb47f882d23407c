//! The files of a database, through WASI 0.2.
//!
//! The C library is not used. It reports a full disk as an I/O error, and keeps reporting the end of a file that has grown.
use wasip2::filesystem::preopens::get_directories;
use wasip2::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode, OpenFlags, PathFlags};

pub type Result<T> = std::result::Result<T, ErrorCode>;

thread_local! {
    static MOUNTS: Vec<(Descriptor, String)> = get_directories();
}

pub struct File(Descriptor);

impl File {
    pub fn open(path: &str, flags: OpenFlags, access: DescriptorFlags) -> Result<Self> {
        at(path, |mount, path| {
            mount.open_at(PathFlags::SYMLINK_FOLLOW, path, flags, access)
        })
        .map(Self)
    }

    /// Fills the buffer as far as the file reaches, and returns the number of bytes.
    pub fn read(&self, offset: u64, buffer: &mut [u8]) -> Result<usize> {
        let mut done = 0;
        while done < buffer.len() {
            let (bytes, _) = self
                .0
                .read((buffer.len() - done) as u64, offset + done as u64)?;
            if bytes.is_empty() {
                break;
            }

            buffer[done..done + bytes.len()].copy_from_slice(&bytes);
            done += bytes.len();
        }
        Ok(done)
    }

    pub fn write(&self, offset: u64, bytes: &[u8]) -> Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            match self.0.write(&bytes[done..], offset + done as u64)? {
                0 => return Err(ErrorCode::Io),
                count => done += count as usize,
            }
        }
        Ok(())
    }

    pub fn length(&self) -> Result<u64> {
        self.0.stat().map(|status| status.size)
    }

    pub fn set_length(&self, length: u64) -> Result<()> {
        self.0.set_size(length)
    }

    /// Returns when all copies of the volume have the file on their disks.
    pub fn sync(&self) -> Result<()> {
        self.0.sync_data()
    }
}

/// Returns `None` if the path does not exist.
pub fn length(path: &str) -> Result<Option<u64>> {
    match at(path, |mount, path| mount.stat_at(PathFlags::empty(), path)) {
        Err(ErrorCode::NoEntry) => Ok(None),
        result => result.map(|status| Some(status.size)),
    }
}

pub fn remove_file(path: &str) -> Result<()> {
    at(path, Descriptor::unlink_file_at)
}

pub fn create_folder(path: &str) -> Result<()> {
    at(path, Descriptor::create_directory_at)
}

pub fn remove_folder(path: &str) -> Result<()> {
    at(path, Descriptor::remove_directory_at)
}

/// Makes the creation or the removal of a file durable.
pub fn sync_parent(path: &str) -> Result<()> {
    at(path, |mount, path| match path.rsplit_once('/') {
        None => mount.sync(),
        Some((parent, _)) => {
            let (follow, read) = (PathFlags::SYMLINK_FOLLOW, DescriptorFlags::READ);
            mount
                .open_at(follow, parent, OpenFlags::DIRECTORY, read)?
                .sync()
        }
    })
}

pub fn is_full(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::InsufficientSpace | ErrorCode::Quota)
}

pub fn is_read_only(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::ReadOnly | ErrorCode::NotPermitted | ErrorCode::Access
    )
}

/// Calls a function with the innermost mount that contains an absolute path, and with the rest of the path.
fn at<T>(path: &str, call: impl FnOnce(&Descriptor, &str) -> Result<T>) -> Result<T> {
    MOUNTS.with(|mounts| {
        let around = mounts.iter().filter_map(|(mount, target)| {
            let rest = path.strip_prefix(target.trim_end_matches('/'))?;
            Some((mount, rest.strip_prefix('/')?))
        });
        let innermost = around.min_by_key(|(_, rest)| rest.len());
        let (mount, rest) = innermost.ok_or(ErrorCode::NoEntry)?;
        call(mount, rest)
    })
}
