//! `settings.json`: what the user chose for the node, and what the node knows about its machine.
//! `enter` reads it at each start, and the command line reads it while the node is stopped.
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use minicloud_node_base::disk::{FileError, write_atomic};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::data_dir::{DataDirError, SETTINGS};
use crate::addresses::{Addresses, InterfaceAddress, MetricsListen};

/// Linux chooses a new random text for this file at each boot.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

/// Held while the file is changed, so that no change undoes another one.
static CHANGE: Mutex<()> = Mutex::new(());

/// The settings of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    pub addresses: Addresses,
    #[serde(default, skip_serializing_if = "MetricsListen::is_default")]
    pub(super) metrics: MetricsListen,
    pub(super) hostname: String,
    /// The addresses of the machine when the node last started or moved. Versions up to 0.3 do not
    /// store them.
    #[serde(default)]
    pub(super) seen: Option<Vec<InterfaceAddress>>,
    /// The [`place`] of the data directory at the last start.
    #[serde(default)]
    pub(super) place: Option<String>,
    /// If the node was refused as a copy: the address of the original. The node does not start
    /// again by itself, or it would replace the original, with outdated data, when that restarts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<SocketAddr>,
}

impl Settings {
    /// Returns the settings of a new node in `folder`.
    pub(super) fn new(folder: &Path, addresses: Addresses, hostname: String) -> Settings {
        Settings {
            addresses,
            metrics: MetricsListen::default(),
            hostname,
            seen: InterfaceAddress::list().ok(),
            place: place(folder),
            copy_of: None,
        }
    }

    /// Reads the settings in a data directory.
    pub fn read(folder: &Path) -> Result<Settings, DataDirError> {
        let path = folder.join(SETTINGS);
        let text = match std::fs::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(DataDirError::Empty(folder.to_owned()));
            }
            Err(error) => return Err(FileError::Io { path, error }.into()),
        };
        let damaged = |error: serde_json::Error| FileError::Damaged {
            path,
            reason: error.to_string(),
        };
        Ok(serde_json::from_slice(&text).map_err(damaged)?)
    }

    pub(super) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        let text = serde_json::to_vec_pretty(self)?;
        Ok(write_atomic(&folder.join(SETTINGS), &text)?)
    }

    /// Changes the stored settings. Writes nothing if they stay the same.
    pub(super) fn change(folder: &Path, change: impl FnOnce(&mut Settings)) -> anyhow::Result<()> {
        let _one_at_a_time = CHANGE.lock();
        let old = Settings::read(folder)?;
        let mut new = old.clone();
        change(&mut new);

        if new != old {
            new.write(folder)?;
        }
        Ok(())
    }
}

/// Returns a text that identifies a directory until the machine reboots, and that no copy of the
/// directory or of the disk shares. Returns `None` on other systems than Linux.
pub(super) fn place(folder: &Path) -> Option<String> {
    let boot = std::fs::read_to_string(BOOT_ID).ok()?;
    let folder = std::fs::metadata(folder).ok()?;
    Some(format!("{}/{}/{}", boot.trim(), folder.dev(), folder.ino()))
}
