//! Remembers which volumes have had a folder on this node, so that a missing one is not taken for a new one.
//!
//! The list is a folder with an empty file for each volume. It lies beside the folder of the volumes, because
//! that can be emptied, or be a disk that is not mounted.
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use minicloud_core::id::VolumeId;
use tracing::warn;

use super::real::{if_exists, sync_folder};

pub(crate) struct UsedVolumes {
    volumes: PathBuf,
    list: PathBuf,
}

impl UsedVolumes {
    pub(crate) fn beside(volumes: &Path) -> UsedVolumes {
        UsedVolumes {
            volumes: volumes.to_owned(),
            list: volumes.with_extension("used"),
        }
    }

    pub(crate) fn contains(&self, volume: VolumeId) -> io::Result<bool> {
        self.path(volume).try_exists()
    }

    /// The folder of the volume must be durable. A full disk must not stop its task, so this only logs a failure.
    pub(crate) fn add(&self, volume: VolumeId) {
        self.add_all(&[volume]);
    }

    /// Adds the volumes that have a folder, such as those of an older version or of a restored backup.
    pub(crate) fn add_existing(&self) {
        let entries = fs::read_dir(&self.volumes).into_iter().flatten().flatten();
        let volumes = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        self.add_all(&Vec::from_iter(volumes));
    }

    pub(crate) fn remove(&self, volume: VolumeId) -> io::Result<()> {
        if_exists(fs::remove_file(self.path(volume))).map(drop)
    }

    fn add_all(&self, volumes: &[VolumeId]) {
        let paths = volumes.iter().map(|volume| self.path(*volume));
        let new = Vec::from_iter(paths.filter(|path| !path.exists()));
        if new.is_empty() {
            return;
        }

        let write = || {
            fs::create_dir_all(&self.list)?;
            for path in &new {
                File::create(path)?;
            }
            self.list.ancestors().take(2).try_for_each(sync_folder)
        };
        if let Err(error) = write() {
            warn!(%error, folder = %self.list.display(), "cannot note that a volume has data");
        }
    }

    fn path(&self, volume: VolumeId) -> PathBuf {
        self.list.join(volume.to_string())
    }
}
