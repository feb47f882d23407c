//! Measures in the background how much space the volumes of this node use, as their size limits count it.
use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use minicloud_core::id::VolumeId;
use minicloud_mount::ENTRY_BYTES;
use minicloud_node_monitor::limits::{VOLUME_MEASURE_INTERVAL, VOLUME_MEASURE_PAUSE_FACTOR};
use parking_lot::Mutex;
use rustix::fs::FileType;
use tracing::debug;

use super::{LocalVolumes, folder, volumes_in};

/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;

#[derive(Default)]
pub(crate) struct VolumeSizes(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The bytes of each volume, and when to measure it again.
    volumes: BTreeMap<VolumeId, (Option<u64>, Instant)>,
    is_measuring: bool,
}

impl VolumeSizes {
    /// Returns the last results, and starts the measurements that are due. Blocks only to list one folder.
    pub(crate) fn of(
        &self,
        volumes: &Arc<LocalVolumes>,
        is_wanted: impl Fn(VolumeId) -> bool,
    ) -> BTreeMap<VolumeId, u64> {
        let mut ids = volumes_in(&volumes.folder).unwrap_or_default();
        ids.retain(|id| is_wanted(*id));

        let mut state = self.0.lock();
        state.volumes.retain(|id, _| ids.binary_search(id).is_ok());
        ids.retain(|id| {
            state
                .volumes
                .get(id)
                .is_none_or(|(_, due)| *due <= Instant::now())
        });
        if !ids.is_empty() && !std::mem::replace(&mut state.is_measuring, true) {
            let (shared, volumes) = (self.0.clone(), volumes.clone());
            tokio::task::spawn_blocking(move || measure_all(&shared, &volumes, ids));
        }

        let known = state.volumes.iter();
        known
            .filter_map(|(id, (bytes, _))| Some((*id, (*bytes)?)))
            .collect()
    }
}

fn measure_all(state: &Mutex<State>, volumes: &LocalVolumes, ids: Vec<VolumeId>) {
    for volume in ids {
        let began = Instant::now();
        let bytes = measure(&volumes.path(volume));
        let bytes = bytes.inspect_err(|error| debug!(%volume, %error, "cannot measure a volume"));

        let pause = VOLUME_MEASURE_INTERVAL.max(began.elapsed() * VOLUME_MEASURE_PAUSE_FACTOR);
        state
            .lock()
            .volumes
            .insert(volume, (bytes.ok(), Instant::now() + pause));
    }
    state.lock().is_measuring = false;
}

/// The measurement of a size limit is exact, but stops all writes. This one lets the task continue.
fn measure(top: &Path) -> io::Result<u64> {
    let (mut total, mut linked) = (0_u64, HashSet::new());
    folder::walk(&File::open(top)?, usize::MAX, |_, found| {
        let status = &found.status;
        if status.st_nlink < 2
            || found.kind() == FileType::Directory
            || linked.insert(status.st_ino)
        {
            let on_disk = status.st_blocks.unsigned_abs() * BLOCK_BYTES;
            total =
                total.saturating_add(on_disk.max(status.st_size.unsigned_abs()).max(ENTRY_BYTES));
        }
        Ok(())
    })?;
    Ok(total)
}
