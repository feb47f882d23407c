//! What the commands of users can do with a volume on the node that leads it.
use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use minicloud_core::id::NodeId;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::blob::Blob;
use crate::lead::Lead;
use crate::limits::VOLUME_ACCESS_WAIT;
use crate::recorder::Hold;
use crate::snapshot;
use crate::stage::{Staged, Stages};
use crate::verify::{self, Verified};

/// A volume that this node leads. Unlike a [`Hold`], it does not delay a move.
#[derive(Clone)]
pub struct Access {
    pub(crate) lead: Arc<Lead>,
    pub(crate) stages: Arc<Stages>,
}

impl Access {
    /// Copies what is below a relative path, as it is at one instant. Blocks.
    pub fn snapshot(&self, path: &Path, cancelled: &CancellationToken) -> io::Result<Staged> {
        let path = Vec::from_iter(path.iter().map(OsStr::as_bytes).map(Blob::from));
        Ok(snapshot::take(&self.lead, &self.stages, &path, false, cancelled)?.0)
    }

    /// Copies the volume, and leaves as much of the disk free as the tasks of previews do. Blocks.
    pub fn snapshot_for_preview(&self, cancelled: &CancellationToken) -> io::Result<Staged> {
        Ok(snapshot::take(&self.lead, &self.stages, &[], true, cancelled)?.0)
    }

    /// If two calls return the same number, the folder has not changed between them. Blocks.
    pub fn change_count(&self) -> io::Result<u64> {
        let _changes = self.lead.changes.write();
        self.lead.check_leading()?;
        Ok(self.lead.change_count.load(Ordering::Relaxed))
    }

    /// Returns the right to change the volume beside its task.
    pub async fn hold(&self) -> io::Result<Hold> {
        let joining = timeout(VOLUME_ACCESS_WAIT, self.lead.wait_until(Lead::add_user));
        joining.await.map_err(|_| {
            io::Error::other("it is moving, or too few of its copies are reachable")
        })?;
        let hold = Hold::new(Arc::clone(&self.lead));
        match hold.is_whole().await {
            true => Ok(hold),
            false => Err(io::Error::other("its leading copy has lost data")),
        }
    }

    /// Resolves when a writer must give up its [`Hold`].
    pub async fn ending(&self) {
        let is_ending = |lead: &Lead| {
            lead.read(|protocol| !protocol.is_leading() || protocol.roles().is_handing_over)
        };
        self.lead.wait_until(is_ending).await;
    }

    /// Compares the copies in sync, and repairs those that differ from most others. If there is no
    /// majority, the copy of `trusted` wins.
    pub async fn verify(&self, trusted: Option<NodeId>) -> io::Result<Verified> {
        verify::run(&self.lead, trusted).await
    }
}
