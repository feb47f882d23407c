//! What the rest of the node shares with the driver of one volume.
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use minicloud_core::copies::protocol::Loss;
use minicloud_core::copies::{ContinuousBackup, CopySet};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::view::HeldVolume;
use minicloud_node_transport::BoxStream;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, info_span};

use super::driver::Driver;
use crate::backup::Upload;
use crate::disk::Disk;
use crate::follower::SharedStore;
use crate::host::Context;
use crate::lead::Lead;
use crate::message::CopyStatus;
use crate::store::{Reader, Store};

pub(super) struct Slot {
    pub(super) volume: VolumeId,
    node: NodeId,
    pub(super) disk: Arc<dyn Disk>,
    pub(super) store: SharedStore,
    inputs: Mutex<Inputs>,
    pub(super) limit_bytes: AtomicU64,
    /// Wakes the driver.
    pub(super) wake: Arc<Notify>,
    pub(super) lead: watch::Sender<Option<Arc<Lead>>>,
    pub(super) problem: Mutex<Option<String>>,
    /// Set each time that the only copy turns out to have lost data.
    pub(super) loss: watch::Sender<Option<Loss>>,
    pub(super) upload: Mutex<Weak<Upload>>,
    /// Cancelled when the driver has ended.
    ended: CancellationToken,
}

#[derive(Default)]
struct Inputs {
    roles: Roles,
    backup: Option<Arc<ContinuousBackup>>,
    incoming: Option<Incoming>,
    /// Ends the current session with a leader.
    interrupt: CancellationToken,
}

#[derive(Clone, Default)]
enum Roles {
    #[default]
    Unknown,
    /// A task wants a volume that has no roles in the view, so this is its only copy.
    Alone(Arc<CopySet>),
    Held(Arc<CopySet>),
    /// The view no longer names this copy.
    Dropped,
    Closed,
}

/// A stream from a leader.
pub(super) struct Incoming {
    pub(super) leader: NodeId,
    pub(super) epoch: u64,
    pub(super) stream: BoxStream,
}

/// What the driver should do.
pub(super) struct Orders {
    pub(super) roles: Option<Arc<CopySet>>,
    /// Whether the cluster knows these roles.
    pub(super) is_shared: bool,
    pub(super) is_closed: bool,
    pub(super) backup: Option<Arc<ContinuousBackup>>,
    pub(super) session: Option<(Incoming, CancellationToken)>,
}

impl Slot {
    pub(super) fn start(context: &Arc<Context>, volume: VolumeId) -> Arc<Slot> {
        let disk = (context.disks)(volume);
        let slot = Arc::new(Slot {
            volume,
            node: context.node,
            store: SharedStore::new(Arc::clone(&disk)),
            disk,
            inputs: Mutex::default(),
            limit_bytes: AtomicU64::new(u64::MAX),
            wake: Arc::default(),
            lead: watch::Sender::new(None),
            problem: Mutex::default(),
            loss: watch::Sender::new(None),
            upload: Mutex::default(),
            ended: CancellationToken::new(),
        });

        let driver = Driver::new(Arc::clone(context), Arc::clone(&slot));
        let (stopped, ended) = (context.stopped.clone(), slot.ended.clone().drop_guard());
        let running = async move {
            stopped.run_until_cancelled(driver.run()).await;
            drop(ended);
        };
        tokio::spawn(running.instrument(info_span!(parent: None, "volume", id = %volume)));
        slot
    }

    pub(super) fn set_roles(&self, held: Option<&Arc<HeldVolume>>) {
        if let Some(held) = held {
            let limit_bytes = held.size_bytes.unwrap_or(u64::MAX);
            self.limit_bytes.store(limit_bytes, Ordering::Relaxed);
        }

        let mut inputs = self.inputs.lock();
        let backup = held.and_then(|held| held.backup.clone());
        if std::mem::replace(&mut inputs.backup, backup) != inputs.backup {
            self.wake.notify_one();
        }

        let new = match (&inputs.roles, held) {
            (Roles::Held(old), Some(held)) if *old == held.set => return,
            (Roles::Closed, _) => return,
            (_, Some(held)) => Roles::Held(Arc::clone(&held.set)),
            (Roles::Held(_), None) => Roles::Dropped,
            (_, None) => return,
        };
        let epoch = |roles: &Roles| roles.set().map(|set| set.epoch);
        if epoch(&inputs.roles) != epoch(&new) {
            inputs.interrupt.cancel();
        }

        // A task of the same view must not start on the old roles.
        if let (Some(lead), Some(set)) = (self.lead(), new.set()) {
            lead.update(|protocol| protocol.set_roles(set));
        }
        inputs.roles = new;
        self.wake.notify_one();
    }

    pub(super) fn roles(&self) -> Option<Arc<CopySet>> {
        self.inputs.lock().roles.set().cloned()
    }

    pub(super) fn is_held(&self) -> bool {
        matches!(self.inputs.lock().roles, Roles::Held(_))
    }

    pub(super) fn follows(&self, leader: NodeId, epoch: u64) -> bool {
        self.inputs.lock().roles.follows(leader, epoch)
    }

    /// Replaces the current session with a leader.
    pub(super) fn offer(&self, incoming: Incoming) {
        let mut inputs = self.inputs.lock();
        if inputs.roles.follows(incoming.leader, incoming.epoch) {
            inputs.interrupt.cancel();
            inputs.incoming = Some(incoming);
            self.wake.notify_one();
        }
    }

    pub(super) fn orders(&self) -> Orders {
        let mut inputs = self.inputs.lock();
        let incoming = inputs.incoming.take();
        let incoming = incoming.filter(|new| inputs.roles.follows(new.leader, new.epoch));
        inputs.interrupt = CancellationToken::new();
        Orders {
            roles: inputs.roles.set().cloned(),
            is_shared: matches!(inputs.roles, Roles::Held(_)),
            is_closed: matches!(inputs.roles, Roles::Closed),
            backup: inputs.backup.clone(),
            session: incoming.map(|incoming| (incoming, inputs.interrupt.clone())),
        }
    }

    pub(super) fn lead(&self) -> Option<Arc<Lead>> {
        self.lead.borrow().clone()
    }

    /// Makes a new lead available, with the latest roles.
    pub(super) fn publish(&self, lead: &Arc<Lead>) {
        let inputs = self.inputs.lock();
        if let Some(set) = inputs.roles.set() {
            lead.update(|protocol| protocol.set_roles(set));
        }
        self.lead.send_replace(Some(Arc::clone(lead)));
    }

    /// Waits until a task may use the volume, and counts it.
    pub(super) async fn join(&self) -> Arc<Lead> {
        self.lead_alone_without_roles();
        let mut leads = self.lead.subscribe();
        loop {
            let lead = leads.borrow_and_update().clone();
            let Some(lead) = lead else {
                leads.changed().await.ok();
                continue;
            };
            tokio::select! {
                biased;
                _ = leads.changed() => continue,
                () = lead.wait_until(Lead::add_user) => {}
            }
            return lead;
        }
    }

    /// Waits for a lead in this epoch or a later one. Without an epoch, the volume has no roles.
    pub(super) async fn leading(&self, epoch: Option<u64>) -> io::Result<Arc<Lead>> {
        if epoch.is_none() {
            self.lead_alone_without_roles();
        }

        let (mut leads, mut losses) = (self.lead.subscribe(), self.loss.subscribe());
        loop {
            let lead = leads.borrow_and_update().clone();
            let is_current =
                |lead: &Arc<Lead>| Some(lead.epoch()) >= epoch && lead.check_leading().is_ok();
            if let Some(lead) = lead.filter(is_current) {
                return Ok(lead);
            }

            // An older result can be from before the folder has returned.
            tokio::select! {
                biased;
                _ = leads.changed() => {}
                _ = losses.changed() => {
                    if let Some(loss) = *losses.borrow_and_update() {
                        return Err(io::Error::other(loss.to_string()));
                    }
                }
            }
        }
    }

    fn lead_alone_without_roles(&self) {
        let mut inputs = self.inputs.lock();
        if matches!(inputs.roles, Roles::Unknown | Roles::Dropped) {
            inputs.roles = Roles::Alone(Arc::new(CopySet::new(self.node, 1)));
            self.wake.notify_one();
        }
    }

    pub(super) async fn reader(&self, epoch: u64, position: u64) -> io::Result<Reader> {
        let reader = self.store.run(move |store| store.reader(epoch, position));
        // If the copy is damaged, the leader learns that when it connects again.
        reader
            .await
            .inspect_err(|_| self.inputs.lock().interrupt.cancel())
    }

    pub(super) fn size_bytes(&self) -> Option<u64> {
        Some(self.limit_bytes.load(Ordering::Relaxed)).filter(|bytes| *bytes < u64::MAX)
    }

    pub(super) fn upload(&self) -> Option<Arc<Upload>> {
        self.upload.lock().upgrade()
    }

    pub(super) fn obstacle(&self) -> Option<String> {
        if let Some(problem) = self.problem.lock().clone() {
            return Some(problem);
        }
        let set = self.roles()?;
        let (in_sync, required) = (set.in_sync.len(), set.required);
        (!set.has_enough())
            .then(|| format!("it needs {required} copies in sync, and has {in_sync}"))
    }

    pub(super) fn is_in_folder(&self) -> bool {
        let has_roles = matches!(self.inputs.lock().roles, Roles::Held(_) | Roles::Dropped);
        !has_roles || self.lead().is_some_and(|lead| lead.check_leading().is_ok())
    }

    pub(super) fn problem(&self) -> Option<String> {
        self.problem.lock().clone()
    }

    pub(super) async fn status(&self) -> CopyStatus {
        let copy = self.store.run(Store::current_state).await;
        let problem = copy.as_ref().err().map(ToString::to_string);
        CopyStatus {
            copy: copy.unwrap_or_default(),
            problem: problem.or_else(|| self.problem()),
            followers: self.lead().map(|lead| lead.followers()).unwrap_or_default(),
            backup: self.upload().map(|upload| upload.progress()),
        }
    }

    /// Ends the driver, and waits for that. Fails if the view names this copy.
    pub(super) async fn close(&self) -> io::Result<()> {
        {
            let mut inputs = self.inputs.lock();
            if matches!(inputs.roles, Roles::Held(_)) {
                return Err(io::Error::other("the cluster still needs this copy"));
            }
            inputs.roles = Roles::Closed;
            inputs.interrupt.cancel();
        }
        self.wake.notify_one();
        self.ended.cancelled().await;
        Ok(())
    }
}

impl Roles {
    fn set(&self) -> Option<&Arc<CopySet>> {
        match self {
            Roles::Alone(set) | Roles::Held(set) => Some(set),
            Roles::Unknown | Roles::Dropped | Roles::Closed => None,
        }
    }

    fn follows(&self, leader: NodeId, epoch: u64) -> bool {
        matches!(self, Roles::Held(set) if set.is_led_by(leader) && set.epoch == epoch && !set.must_begin())
    }
}
