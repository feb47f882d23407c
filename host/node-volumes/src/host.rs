//! What the copies need from their node.
use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use minicloud_client::types::BucketAccess;
use minicloud_core::copies::{ContinuousBackup, Proposal};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::time::Timestamp;
use minicloud_node_transport::{BoxStream, StreamKind};
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument;

use crate::disk::Disk;
use crate::lease::{Grants, Leases};

#[async_trait]
pub trait Host: Send + Sync + 'static {
    async fn open(&self, node: NodeId, kind: StreamKind) -> io::Result<BoxStream>;

    /// Sends a proposal to the cluster. It can get lost, and its result arrives with the roles.
    fn propose(&self, proposal: Proposal);

    /// Asks a manager for the credentials of the backup of a volume that this node leads.
    async fn bucket(&self, _: VolumeId, _: &ContinuousBackup) -> io::Result<BucketAccess> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Whether all nodes know the record for a new mode.
    fn copies_modes(&self) -> bool {
        true
    }

    /// The time that users see.
    fn wall_time(&self) -> Timestamp;

    /// A clock for leases. It continues while the machine is suspended.
    fn now(&self) -> Duration {
        let now = clock_gettime(ClockId::Boottime);
        Duration::new(now.tv_sec.unsigned_abs(), now.tv_nsec as u32)
    }
}

/// What all volumes of a node share.
pub(crate) struct Context {
    pub node: NodeId,
    pub host: Arc<dyn Host>,
    pub disks: Box<dyn Fn(VolumeId) -> Arc<dyn Disk> + Send + Sync>,
    pub grants: Grants,
    pub leases: Leases,
    /// One permit for each repair that this node may send.
    pub repairs: Semaphore,
    /// One permit for each periodic check of files, so that many volumes do not start as many threads.
    pub patrols: Semaphore,
    pub stopped: CancellationToken,
}

impl Context {
    /// Runs work until the result is dropped, or until the node stops.
    pub(crate) fn spawn(
        &self,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> AbortOnDropHandle<()> {
        let work = self.stopped.clone().run_until_cancelled_owned(work);
        AbortOnDropHandle::new(tokio::spawn(async { _ = work.await }.in_current_span()))
    }
}

/// Runs work that waits for a disk. It continues even if the future is dropped.
pub(crate) fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> impl Future<Output = io::Result<T>> {
    let span = tracing::Span::current();
    let running = minicloud_node_base::env::spawn_blocking(move || span.in_scope(work));
    async { running.await? }
}
