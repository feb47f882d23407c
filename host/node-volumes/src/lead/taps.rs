//! Gives the entries of a leader to readers other than its followers: snapshots, verifications and backups.
//!
//! Changes are recorded as long as a tap exists, also for a volume with one copy.
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::{Folder, Lead};
use crate::blob::Blob;
use crate::disk::DiskFile;
use crate::limits::{PIECE_BYTES, TAP_BYTES_MAX};
use crate::record::FileId;
use crate::tree::Tree;

/// Receives all entries after its creation, until it is dropped.
pub(crate) struct Tap {
    pub lead: Arc<Lead>,
    number: u64,
    filled: Arc<Notify>,
}

/// What happens if the reader of a tap is slower than the task.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Overflow {
    TaskWaits,
    TapFails,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Tapped {
    pub position: u64,
    pub at: Timestamp,
    pub entry: Blob,
}

#[derive(Default)]
pub(super) struct Taps {
    last_number: u64,
    /// The taps of earlier recordings are absent.
    queues: BTreeMap<u64, Queue>,
}

struct Queue {
    entries: VecDeque<Tapped>,
    bytes: u64,
    overflow: Overflow,
    filled: Arc<Notify>,
}

impl Tapped {
    fn bytes(&self) -> u64 {
        (self.entry.len() + size_of::<Tapped>()) as u64
    }
}

impl Queue {
    fn has_overflowed(&self) -> bool {
        self.overflow == Overflow::TapFails && self.bytes > TAP_BYTES_MAX
    }
}

impl Taps {
    pub(super) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    pub(super) fn push(&mut self, tapped: &Tapped) {
        for queue in self.queues.values_mut() {
            queue.bytes = queue.bytes.saturating_add(tapped.bytes());
            if queue.bytes >= PIECE_BYTES {
                queue.filled.notify_one();
            }
            match queue.has_overflowed() {
                true => queue.entries = VecDeque::new(),
                false => queue.entries.push_back(tapped.clone()),
            }
        }
    }

    /// The most that a tap holds for which the task waits.
    pub(super) fn blocking_bytes(&self) -> u64 {
        let queues = self.queues.values();
        let blocking = queues.filter(|queue| queue.overflow == Overflow::TaskWaits);
        blocking.map(|queue| queue.bytes).max().unwrap_or(0)
    }

    pub(super) fn fail_all(&mut self) {
        self.queues.clear();
    }
}

impl Tap {
    /// Returns the tap, and the tree and the position at which it starts. Blocks.
    pub(crate) fn open(lead: &Arc<Lead>, overflow: Overflow) -> io::Result<(Tap, Tree, u64)> {
        let mut changes = lead.changes.write();
        lead.check_leading()?;
        let tree = lead.record(&mut changes)?.tree.clone();

        let mut state = lead.state.lock();
        state.taps.last_number += 1;
        let (number, entries) = (state.taps.last_number, VecDeque::new());
        let filled = Arc::default();
        let queue = Queue {
            entries,
            bytes: 0,
            overflow,
            filled: Arc::clone(&filled),
        };
        state.taps.queues.insert(number, queue);

        let lead = Arc::clone(lead);
        Ok((
            Tap {
                lead,
                number,
                filled,
            },
            tree,
            state.protocol.end(),
        ))
    }

    /// Resolves when the entries should be taken without further delay.
    pub(crate) async fn filled(&self) {
        self.filled.notified().await;
    }

    /// Removes the oldest entries up to a position: at least one if there is any, and about `bytes_max`.
    pub(crate) fn take(&self, until: u64, bytes_max: u64) -> io::Result<Vec<Tapped>> {
        let mut state = self.lead.state.lock();
        let queue = state.taps.queues.get_mut(&self.number);
        let queue = queue.ok_or_else(interrupted)?;
        if queue.has_overflowed() {
            let reason = "the task writes faster than its changes can be processed";
            return Err(io::Error::other(reason));
        }

        let (mut taken, mut bytes) = (Vec::new(), 0);
        while bytes < bytes_max
            && let Some(next) = queue.entries.pop_front_if(|next| next.position <= until)
        {
            bytes += next.bytes();
            taken.push(next);
        }
        queue.bytes -= bytes;
        drop(state);

        self.lead.room.notify_all();
        Ok(taken)
    }

    /// Looks at the tree and the position, after the change that is in progress. Blocks.
    ///
    /// Whatever was read from a file before this call belongs to a position up to this one.
    pub(crate) fn look<T>(&self, look: impl FnOnce(&Folder, u64) -> T) -> io::Result<T> {
        let changes = self.lead.changes.read();
        self.lead.check_leading()?;
        // A later recording gives the files other ids.
        self.take(0, 0)?;

        let folder = changes.as_ref().ok_or_else(interrupted)?;
        Ok(look(folder, self.lead.read(|protocol| protocol.end())))
    }

    pub(crate) fn end(&self) -> io::Result<u64> {
        self.look(|_, end| end)
    }

    /// Returns `None` if the task has removed the file. Blocks.
    pub(crate) fn open_file(&self, id: FileId) -> io::Result<Option<Arc<dyn DiskFile>>> {
        let open = |path: Vec<Blob>| self.lead.disk.open_in_folder(&path);
        self.look(|folder, _| {
            self.lead.check_file(folder, id)?;
            folder.tree.path(id).map(open).transpose()
        })?
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        self.lead.state.lock().taps.queues.remove(&self.number);
        self.lead.room.notify_all();
        self.lead.keeper.notify_one();
    }
}

fn interrupted() -> io::Error {
    io::Error::other("its leading copy has changed, or another program has changed its folder")
}
