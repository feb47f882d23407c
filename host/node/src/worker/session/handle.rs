//! The handle through which the rest of the node uses its session.
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use minicloud_core::copies::Proposal;
use minicloud_core::id::{Index, TaskId, VolumeId};
use minicloud_core::spec::DiskProblem;
use minicloud_core::task::TaskStatus;
use minicloud_core::view::NodeView;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::SessionStatus;
use super::outbox::Outbox;
use crate::manager::dispatcher::Standing;
use crate::manager::dispatcher::message::Process;

/// The interface of the session for the rest of the node. Cheap to clone.
#[derive(Clone)]
pub struct SessionHandle {
    pub(super) shared: Arc<Shared>,
}

/// What the session and its handles share.
pub(super) struct Shared {
    pub view: watch::Sender<Arc<NodeView>>,
    pub acknowledged: watch::Sender<Index>,
    pub applied: watch::Sender<Index>,
    pub status: watch::Sender<SessionStatus>,
    pub is_removed: AtomicBool,
    pub process: OnceLock<Process>,
    /// The advertised address and that of the published ports, if they have changed since the start.
    pub moved: watch::Sender<Option<(SocketAddr, IpAddr)>>,
    pub disk_problem: watch::Sender<Option<DiskProblem>>,
    /// If this node is a copy: the address of its original.
    pub original: watch::Sender<Option<SocketAddr>>,
    pub standing: Standing,
    /// The volumes whose data should be removed, and those whose data was removed.
    pub leaving: watch::Sender<Vec<VolumeId>>,
    pub gone: watch::Sender<Vec<VolumeId>>,
    pub public_addresses: watch::Sender<Vec<IpAddr>>,
    /// The requests for the roles of copies that are not sent yet.
    pub proposals: Mutex<BTreeMap<VolumeId, Proposal>>,
    /// When the latest of them was made.
    pub proposed_at: watch::Sender<Option<tokio::time::Instant>>,
    pub outbox: Mutex<Outbox>,
    pub reports: Notify,
}

impl Shared {
    pub(super) fn refuse_as_copy(&self, original: SocketAddr) {
        self.standing.give_up();
        self.original.send_replace(Some(original));
    }
}

impl SessionHandle {
    /// Creates a handle without a session, for tests.
    pub fn detached() -> Self {
        SessionHandle {
            shared: Arc::new(Shared {
                view: watch::Sender::default(),
                acknowledged: watch::Sender::default(),
                applied: watch::Sender::default(),
                status: watch::Sender::default(),
                is_removed: AtomicBool::new(false),
                process: OnceLock::new(),
                moved: watch::Sender::default(),
                disk_problem: watch::Sender::default(),
                original: watch::Sender::default(),
                standing: Standing::default(),
                leaving: watch::Sender::default(),
                gone: watch::Sender::default(),
                public_addresses: watch::Sender::default(),
                proposals: Mutex::default(),
                proposed_at: watch::Sender::default(),
                outbox: Mutex::default(),
                reports: Notify::new(),
            }),
        }
    }

    /// Returns the view of the node. Its index is 0 until the first view arrives.
    pub fn view(&self) -> watch::Receiver<Arc<NodeView>> {
        self.shared.view.subscribe()
    }

    /// Returns the lowest index that all live nodes have acknowledged. It never decreases.
    pub fn acknowledged(&self) -> watch::Receiver<Index> {
        self.shared.acknowledged.subscribe()
    }

    pub fn status(&self) -> watch::Receiver<SessionStatus> {
        self.shared.status.subscribe()
    }

    /// Whether a manager has reported that this node was removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.shared.is_removed.load(Ordering::Relaxed)
    }

    /// Lets the leader distinguish this process from a copy. Call this before the session runs.
    pub(crate) fn identify(&self, process: Process) {
        let _ = self.shared.process.set(process);
    }

    /// Starts a new session, in which the leader records these addresses.
    pub(crate) fn move_to(&self, advertise: SocketAddr, ingress: IpAddr) {
        self.shared.moved.send_replace(Some((advertise, ingress)));
    }

    /// Returns whether this is a change. A change starts a new session, in which the leader records it.
    pub(crate) fn set_disk_problem(&self, new: Option<DiskProblem>) -> bool {
        let replace = |problem: &mut Option<DiskProblem>| std::mem::replace(problem, new) != new;
        self.shared.disk_problem.send_if_modified(replace)
    }

    pub(crate) fn disk_problem(&self) -> Option<DiskProblem> {
        *self.shared.disk_problem.borrow()
    }

    /// Waits until the disk of this node does not work.
    pub(crate) async fn bad_disk(&self) -> DiskProblem {
        let mut changes = self.shared.disk_problem.subscribe();
        loop {
            if let Some(problem) = self.disk_problem() {
                return problem;
            }
            // This handle keeps the sender alive.
            let _ = changes.changed().await;
        }
    }

    /// Ends the session for good, because this node is a copy of the one at `original`.
    pub(crate) fn refuse_as_copy(&self, original: SocketAddr) {
        self.shared.refuse_as_copy(original);
    }

    pub(crate) fn standing(&self) -> &Standing {
        &self.shared.standing
    }

    /// Returns the address of the original, if this node is known to be a copy.
    pub(crate) fn original(&self) -> Option<SocketAddr> {
        *self.shared.original.borrow()
    }

    /// Waits until this node is known to be a copy, and returns the address of the original.
    pub(crate) async fn refused_as_copy(&self) -> SocketAddr {
        let mut changes = self.shared.original.subscribe();
        loop {
            if let Some(original) = self.original() {
                return original;
            }
            // This cannot fail, because `self` holds the sender.
            let _ = changes.changed().await;
        }
    }

    /// Reports the current status of a task. The latest status of every task reaches the log, even
    /// if the session is interrupted.
    pub fn report(&self, task: TaskId, status: TaskStatus) {
        self.shared
            .outbox
            .lock()
            .report(task, status, Instant::now());
        self.shared.reports.notify_one();
    }

    /// Returns the volumes whose data this node should remove. The leader repeats them in each
    /// session until their data is removed.
    pub fn volumes_to_delete(&self) -> watch::Receiver<Vec<VolumeId>> {
        self.shared.leaving.subscribe()
    }

    /// Reports that the data of these volumes was removed.
    pub fn report_removed_volumes(&self, volumes: Vec<VolumeId>) {
        self.shared.gone.send_replace(volumes);
    }

    /// Asks the leader to change the roles of the copies of a volume. The request can get lost.
    pub(crate) fn propose(&self, proposal: Proposal) {
        self.shared
            .proposals
            .lock()
            .insert(proposal.volume, proposal);
        self.shared
            .proposed_at
            .send_replace(Some(tokio::time::Instant::now()));
        self.shared.reports.notify_one();
    }

    /// Reports the public addresses of this node. Without a session, the report is lost.
    pub fn report_public_addresses(&self, addresses: Vec<IpAddr>) {
        self.shared.public_addresses.send_replace(addresses);
    }

    /// Forgets a task that has ended and that is no longer in the view.
    pub fn forget(&self, task: TaskId) {
        self.shared.outbox.lock().forget(task);
    }

    /// Returns the latest status of a task, or `None` if it is not a task of this node.
    pub fn latest_status(&self, task: TaskId) -> Option<TaskStatus> {
        self.shared.outbox.lock().latest_status(task).cloned()
    }

    /// Returns the index of the view that is in use on this node.
    pub fn applied(&self) -> watch::Receiver<Index> {
        self.shared.applied.subscribe()
    }

    /// Confirms that this node uses the routes of the view at `index`.
    pub fn acknowledge(&self, index: Index) {
        self.shared.applied.send_replace(index);
    }

    /// Replaces the view, as a message of the leader does. For tests without a session.
    pub fn show(&self, view: NodeView) {
        self.shared.view.send_replace(Arc::new(view));
    }

    /// Raises the index that all live nodes have acknowledged, as a message of the leader does.
    pub fn raise_acknowledged(&self, index: Index) {
        self.shared.acknowledged.send_if_modified(|least| {
            let rises = index > *least;
            *least = index.max(*least);
            rises
        });
    }
}
