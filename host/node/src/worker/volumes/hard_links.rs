//! The files with several names in the archive of a volume. The size of a volume counts their data once,
//! so `archive` must copy it once too.
use std::collections::HashMap;
use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::limits::BACKUP_LINK_BYTES_MAX;

/// The number of an inode, and the time of its creation. A new file can reuse the number.
type Identity = (u64, Option<SystemTime>);

#[derive(Default)]
pub(super) struct HardLinks {
    first_names: HashMap<Identity, PathBuf>,
    used_bytes: usize,
}

impl HardLinks {
    /// Returns the name under which the archive already has a file. If it has none, the caller must add
    /// the file as `name`.
    pub(super) fn earlier_name(
        &mut self,
        file: &Metadata,
        name: &Path,
    ) -> io::Result<Option<PathBuf>> {
        if file.nlink() < 2 {
            return Ok(None);
        }
        let identity = (file.ino(), file.created().ok());
        if let Some(first) = self.first_names.get(&identity) {
            return Ok(Some(first.clone()));
        }

        self.used_bytes += size_of::<(Identity, PathBuf)>() + name.as_os_str().len();
        if self.used_bytes > BACKUP_LINK_BYTES_MAX {
            let reason = "it has too many files with hard links; leave it out of the backup";
            return Err(io::Error::other(reason));
        }

        self.first_names.insert(identity, name.to_owned());
        Ok(None)
    }
}
