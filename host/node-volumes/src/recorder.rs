//! The volume of a running task. The engine reports its changes here, and `records` describes them.
mod records;

use std::fmt;
use std::fs::File;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_core::copies::DiskFault;
use minicloud_core::copies::protocol::Leader;
use minicloud_mount::{Effect, Entry, Need, Recorder, Recording, Usage, Waiting};
use parking_lot::{RwLockReadGuard, RwLockWriteGuard};
use tracing::warn;

use crate::host::blocking;
use crate::lead::{Folder, Lead, is_loss};
use records::Records;

/// The right of a task to use a volume. The volume moves only after this is dropped.
pub struct Hold {
    pub(crate) lead: Arc<Lead>,
    is_closed: AtomicBool,
}

enum Change<'a> {
    Unrecorded {
        _shared: RwLockReadGuard<'a, Option<Folder>>,
    },
    Recorded(&'a Lead, RwLockWriteGuard<'a, Option<Folder>>),
}

impl Hold {
    /// The lead has counted the task already.
    pub(crate) fn new(lead: Arc<Lead>) -> Hold {
        let is_closed = AtomicBool::new(false);
        Hold { lead, is_closed }
    }

    /// Creates the folder on its first use. Returns `false` if it has lost data, which ends the lead.
    pub(crate) async fn is_whole(&self) -> bool {
        let lead = Arc::clone(&self.lead);
        let checking = blocking(move || {
            lead.patrol()?;
            lead.disk.use_folder().or_else(|_| lead.patrol())
        });

        // The writer meets any other failure itself, and can name it.
        checking.await.ok();
        !self.lead.has_lost_data()
    }

    /// Makes all later changes fail, and those that wait. The next task must not meet them.
    pub fn close(&self) {
        self.lead
            .update(|_| self.is_closed.store(true, Ordering::Relaxed));
    }

    pub fn has_space(&self) -> bool {
        self.lead.disk.has_space()
    }

    /// Resolves when the volume has another leader or epoch. The task will never run again.
    pub fn lost(&self) -> impl Future<Output = ()> + use<> {
        let lead = Arc::clone(&self.lead);
        async move { lead.wait_until(|lead| lead.read(Leader::is_fenced)).await }
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.lead.remove_user();
    }
}

impl fmt::Debug for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Hold({})", self.lead.volume())
    }
}

impl Recorder for Hold {
    fn wait_for_room(&self) -> io::Result<()> {
        self.lead.wait_for_room(&self.is_closed)
    }

    fn begin(&self, need: Need) -> io::Result<Box<dyn Recording + '_>> {
        // A measurement can have taken long since the wait.
        if self.is_closed.load(Ordering::Relaxed) {
            return Err(io::Error::other("the task no longer has the volume"));
        }

        let shared = self.lead.changes.read();
        if shared.is_none() {
            self.lead.check_leading()?;
            self.lead.change_count.fetch_add(1, Ordering::Relaxed);
            return Ok(Box::new(Change::Unrecorded { _shared: shared }));
        }
        drop(shared);

        let changes = self.lead.changes.write();
        self.lead.check_leading()?;
        self.lead.change_count.fetch_add(1, Ordering::Relaxed);
        let is_full = changes.as_ref().is_some_and(|folder| folder.tree.is_full());
        if is_full && need == Need::Entry && self.lead.has_other_copies() {
            return Err(rustix::io::Errno::NOSPC.into());
        }
        Ok(Box::new(Change::Recorded(&self.lead, changes)))
    }

    fn sync(&self) -> Option<Waiting> {
        let (position, lead) = (self.lead.request_sync()?, Arc::clone(&self.lead));
        Some(Box::pin(async move { lead.synced(position).await }))
    }

    fn suspension(&self) -> Option<Waiting> {
        if self.lead.may_run() {
            return None;
        }
        let lead = Arc::clone(&self.lead);
        Some(Box::pin(
            async move { lead.wait_until(Lead::may_run).await },
        ))
    }

    fn usage(&self) -> Arc<Usage> {
        self.lead.usage()
    }

    fn has_room(&self) -> bool {
        self.lead.has_room()
    }

    fn report(&self, fault: DiskFault) {
        self.lead.update(|protocol| protocol.report(fault));
    }
}

impl Recording for Change<'_> {
    fn inspect(&mut self, file: &File) {
        self.record(|records| match records.identify(file)? {
            Some((id, status)) => records.check_length(id, &status),
            None => Ok(()),
        });
    }

    fn inspect_entry(&mut self, at: Entry<'_>) {
        self.record(|records| records.check_entry(at));
    }

    fn finish(mut self: Box<Self>, effect: Effect<'_>) {
        self.record(|records| records.add_effect(effect));
    }
}

impl Change<'_> {
    fn record(&mut self, add: impl FnOnce(&mut Records<'_>) -> io::Result<()>) {
        let Change::Recorded(lead, changes) = self else {
            return;
        };
        let Some(folder) = changes.as_mut() else {
            return;
        };

        let mut records = Records {
            disk: &*lead.disk,
            host: &*lead.host,
            folder,
            list: Vec::new(),
        };
        match add(&mut records) {
            // The followers must not repeat a change to a folder that has lost data.
            Ok(()) if records.list.is_empty() || lead.has_lost_data() => {}
            Ok(()) => lead.append(records.folder, &records.list),
            Err(error) if is_loss(&error) && lead.has_other_copies() => _ = lead.lose_data(error),
            Err(error) => {
                let volume = lead.volume();
                warn!(%volume, %error, "cannot record a change; has another program changed the folder?");
                lead.give_up_recording(changes);
            }
        }
    }
}
