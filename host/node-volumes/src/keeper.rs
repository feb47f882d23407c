//! The copies of all volumes on this node. Each volume has a slot, and a `driver` that plays its role.
mod driver;
mod expiry;
mod slot;
mod watch;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use futures::future::join_all;
use minicloud_client::types::{BackupProgress, BucketAccess, VerifiedBackup};
use minicloud_core::copies::{CopyStep, DiskFault, Proposal};
use minicloud_core::erased::Erased;
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use minicloud_core::view::HeldVolume;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, frame};
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use crate::access::Access;
use crate::backup::{self, Bucket, Restored};
use crate::disk::{Disk, RealDisk, UsedVolumes};
use crate::follower::refuse;
use crate::host::{Context, Host, blocking};
use crate::lease::{Grants, Leases};
use crate::limits::{
    COPY_REQUEST_TIMEOUT, PATROLS_MAX, REPAIRS_MAX, ROLES_WAIT, VOLUME_ACCESS_WAIT,
};
use crate::message::{self, CopyStatus, Request};
use crate::recorder::Hold;
use crate::stage::Stages;
use crate::verify;
use slot::{Incoming, Slot};

pub struct Copies {
    context: Erased<Arc<Context>>,
    slots: Erased<Mutex<BTreeMap<VolumeId, Arc<Slot>>>>,
    new_roles: Notify,
    stages: Arc<Stages>,
}

/// Serves streams of the kind `Copies`.
pub struct CopiesService(pub Arc<Copies>);

/// Serves streams of the kind `Leases`.
pub struct LeaseService(pub Arc<Copies>);

impl Copies {
    /// `volumes` is the folder of all volumes. `process` is a random number. `has_space` says whether the
    /// disk of a file has more than its reserve.
    pub fn new(
        node: NodeId,
        host: Arc<dyn Host>,
        process: u64,
        volumes: PathBuf,
        has_space: fn(&File) -> bool,
    ) -> Arc<Copies> {
        let stages = Stages::new(volumes.clone(), process);
        let used = UsedVolumes::beside(&volumes);
        let disks = move |volume| Arc::new(RealDisk::new(&volumes, volume, has_space)) as _;
        let copies = Copies::on_disks(node, host, process, disks, stages);

        let expiry = Arc::clone(&copies).end_deleted_volumes();
        copies.context.spawn(expiry).detach();

        let stages = Arc::clone(&copies.stages);
        minicloud_node_base::env::spawn_blocking(move || {
            used.add_existing();
            stages.remove_abandoned();
        });
        copies
    }

    pub(crate) fn on_disks(
        node: NodeId,
        host: Arc<dyn Host>,
        process: u64,
        disks: impl Fn(VolumeId) -> Arc<dyn Disk> + Send + Sync + 'static,
        stages: Stages,
    ) -> Arc<Copies> {
        let context = Context {
            node,
            grants: Grants::new(process, host.now()),
            host,
            disks: Box::new(disks),
            leases: Leases::default(),
            repairs: Semaphore::new(REPAIRS_MAX),
            patrols: Semaphore::new(PATROLS_MAX),
            stopped: CancellationToken::new(),
        };
        Arc::new(Copies {
            context: Erased::new(Arc::new(context)),
            slots: Erased::new(Mutex::default()),
            new_roles: Notify::new(),
            stages: Arc::new(stages),
        })
    }

    /// Sets the volumes of the view. Call this before a task of that view asks for a volume.
    pub fn set_roles<'a>(&self, volumes: impl Iterator<Item = &'a Arc<HeldVolume>>) {
        let held: BTreeMap<_, _> = volumes.map(|volume| (volume.id, volume)).collect();
        for id in held.keys() {
            self.slot(*id);
        }
        for (id, slot) in self.slots.lock().iter() {
            slot.set_roles(held.get(id).copied());
        }
        self.new_roles.notify_waiters();
    }

    /// Waits until this node leads the volume, and enough copies are in sync. Cancel safe.
    pub async fn hold(&self, volume: VolumeId) -> Arc<Hold> {
        loop {
            let hold = Hold::new(self.slot(volume).join().await);
            if hold.is_whole().await {
                return Arc::new(hold);
            }
        }
    }

    /// Waits until this node leads the volume. `epoch` is that of its roles, if it has any.
    pub async fn access(&self, volume: VolumeId, epoch: Option<u64>) -> io::Result<Access> {
        let slot = self.slot(volume);
        let leading = async {
            loop {
                let lead = slot.leading(epoch).await?;
                let own = Arc::clone(&lead);
                let checked = blocking(move || own.patrol()).await;
                if !lead.has_lost_data() {
                    return checked.map(|()| lead);
                }
            }
        };
        let lead = timeout(VOLUME_ACCESS_WAIT, leading).await.map_err(|_| {
            let changing = || "its leading copy is changing; try again".to_owned();
            io::Error::other(slot.obstacle().unwrap_or_else(changing))
        })??;

        let stages = Arc::clone(&self.stages);
        Ok(Access { lead, stages })
    }

    /// Downloads a volume as it was at a time, or at the end of its backup. Blocks.
    pub fn restore(
        &self,
        bucket: &BucketAccess,
        at: Option<Timestamp>,
        cancelled: &CancellationToken,
    ) -> io::Result<Restored> {
        backup::restore(&Bucket::open(bucket)?, &self.stages, at, cancelled)
    }

    /// Restores the backup of a volume that this node leads into a temporary folder, and compares the two.
    pub async fn verify_backup(
        &self,
        volume: Access,
        bucket: &BucketAccess,
        cancelled: CancellationToken,
    ) -> io::Result<VerifiedBackup> {
        let upload = self.slot(volume.lead.volume()).upload();
        backup::compare(volume, upload, bucket, cancelled).await
    }

    /// Returns why a task would have to wait for the volume.
    pub fn obstacle(&self, volume: VolumeId) -> Option<String> {
        self.slots.lock().get(&volume)?.obstacle()
    }

    /// Whether the folder of the volume has its current data.
    pub fn is_in_folder(&self, volume: VolumeId) -> bool {
        let slot = self.slots.lock().get(&volume).cloned();
        slot.is_none_or(|slot| slot.is_in_folder())
    }

    /// Whether the volume has ever had a folder on this node. Blocks.
    pub fn was_used(&self, volume: VolumeId) -> io::Result<bool> {
        (self.context.disks)(volume).had_folder()
    }

    /// Lets followers take over the volumes that this node leads. Repeat this for as long as the disk does not work.
    pub fn resign(&self) {
        let slots = Vec::from_iter(self.slots.lock().values().cloned());
        for slot in slots {
            let led = slot
                .roles()
                .filter(|roles| roles.is_led_by(self.context.node));
            let Some(roles) = led.filter(|roles| roles.followers().next().is_some()) else {
                continue;
            };

            match slot.lead() {
                // A follower in sync is unreachable. It may be lost for good, while this disk recovers.
                Some(lead) if !lead.may_run() => {}
                Some(lead) => lead.update(|protocol| protocol.report(DiskFault::Broken)),
                // The driver waits for the disk in its promotion.
                None => {
                    let proposal = Proposal::new(slot.volume, &roles, CopyStep::Resign);
                    self.context.host.propose(proposal);
                }
            }
        }
    }

    /// Deletes the copy, unless the roles still name it.
    pub async fn remove(&self, volume: VolumeId) -> io::Result<()> {
        // The order to delete it can arrive before the view without it.
        let slot = self.slot(volume);
        let dropped = async {
            while let changed = self.new_roles.notified()
                && slot.is_held()
            {
                changed.await;
            }
        };
        timeout(ROLES_WAIT, dropped).await.ok();
        slot.close().await?;

        let disk = (self.context.disks)(volume);
        let removed = blocking(move || disk.remove_all()).await;
        self.slots.lock().remove(&volume);
        removed
    }

    /// Asks a node what it knows about a volume.
    pub async fn status(&self, node: NodeId, volume: VolumeId) -> io::Result<CopyStatus> {
        if node == self.context.node {
            return Ok(self.own_status(volume).await);
        }

        message::ask_status(&*self.context.host, node, volume).await
    }

    /// Why this node's copy cannot lead, or cannot be copied. Unlike [`Copies::status`], this needs no thread that may
    /// wait for the disk, so it suits regular questions about all volumes.
    pub fn problem(&self, volume: VolumeId) -> Option<String> {
        let slot = self.slots.lock().get(&volume).cloned()?;
        slot.problem()
    }

    /// The volumes for which [`Copies::problem`] returns one, also those without roles.
    pub fn volumes_with_problems(&self) -> Vec<VolumeId> {
        let slots = self.slots.lock();
        let slots = slots.values().filter(|slot| slot.problem().is_some());
        slots.map(|slot| slot.volume).collect()
    }

    /// Returns `None` unless this node makes a continuous backup of the volume. It needs no thread either.
    pub fn backup_progress(&self, volume: VolumeId) -> Option<BackupProgress> {
        let slot = self.slots.lock().get(&volume).cloned()?;
        Some(slot.upload()?.progress())
    }

    /// Waits until the other copies and the backups have all changes of this node.
    pub async fn flush(&self) {
        let leads = Vec::from_iter(self.slots.lock().values().filter_map(|slot| slot.lead()));
        for lead in &leads {
            lead.request_sync();
        }
        for lead in leads {
            if let Some(position) = lead.request_sync().filter(|_| lead.may_run()) {
                lead.synced(position).await;
            }
        }

        let slots = Vec::from_iter(self.slots.lock().values().cloned());
        for slot in slots {
            if let Some(lead) = slot.lead().filter(|lead| lead.noted.lock().is_some()) {
                watch::note(&slot, &lead).await.ok();
            }
        }

        let uploads = Vec::from_iter(self.slots.lock().values().filter_map(|slot| slot.upload()));
        join_all(uploads.iter().map(|upload| upload.flush())).await;
    }

    /// Ends all work, and suspends the tasks that remain.
    pub fn stop(&self) {
        self.context.stopped.cancel();
        for slot in std::mem::take(&mut *self.slots.lock()).values() {
            slot.lead().inspect(|lead| lead.fence());
        }
    }

    fn slot(&self, volume: VolumeId) -> Arc<Slot> {
        let mut slots = self.slots.lock();
        let slot = slots.entry(volume);
        Arc::clone(slot.or_insert_with(|| Slot::start(&self.context, volume)))
    }

    async fn own_status(&self, volume: VolumeId) -> CopyStatus {
        let slot = self.slots.lock().get(&volume).cloned();
        match slot {
            Some(slot) => slot.status().await,
            None => CopyStatus::default(),
        }
    }

    async fn serve(&self, peer: Peer, mut stream: BoxStream) -> io::Result<()> {
        match timeout(COPY_REQUEST_TIMEOUT, message::read(&mut stream)).await?? {
            Request::Status { volume } if self.may_ask(&peer, volume) => {
                frame::write(&mut stream, &self.own_status(volume).await).await?;
                stream.shutdown().await?;
            }
            Request::Status { .. } => {}

            Request::Verify {
                volume,
                epoch,
                position,
            } => {
                let slot = timeout(ROLES_WAIT, self.following(volume, peer.node, epoch)).await?;
                let follows = || slot.follows(peer.node, epoch);
                verify::serve(slot.reader(epoch, position).await, follows, stream).await?;
            }

            Request::Follow { volume, epoch } => {
                let leader = peer.node;
                match timeout(ROLES_WAIT, self.following(volume, leader, epoch)).await {
                    Ok(slot) => slot.offer(Incoming {
                        leader,
                        epoch,
                        stream,
                    }),
                    Err(_) => refuse(stream, "its node does not know this leader".to_owned()).await,
                }
            }
        }
        Ok(())
    }

    fn may_ask(&self, peer: &Peer, volume: VolumeId) -> bool {
        let slot = self.slots.lock().get(&volume).cloned();
        let roles = slot.and_then(|slot| slot.roles());
        peer.role == Role::Manager || roles.is_some_and(|roles| roles.holds(peer.node))
    }

    /// Waits until the roles say that this node follows the leader.
    async fn following(&self, volume: VolumeId, leader: NodeId, epoch: u64) -> Arc<Slot> {
        loop {
            let changed = self.new_roles.notified();
            let slot = self.slots.lock().get(&volume).cloned();
            if let Some(slot) = slot.filter(|slot| slot.follows(leader, epoch)) {
                return slot;
            }
            changed.await;
        }
    }
}

#[async_trait]
impl StreamService for CopiesService {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        let serving = self.0.serve(peer, stream);
        if let Some(Err(error)) = self.0.context.stopped.run_until_cancelled(serving).await {
            debug!(%error, "a request about a copy has failed");
        }
    }
}

#[async_trait]
impl StreamService for LeaseService {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        let context = &self.0.context;
        let serving = context.grants.serve(&*context.host, peer.node, stream);
        if let Some(Err(error)) = context.stopped.run_until_cancelled(serving).await {
            debug!(%error, "a node no longer renews its lease");
        }
    }
}
