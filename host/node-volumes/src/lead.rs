//! The leading copy of a volume in one epoch: what its task, its senders and its keeper share.
//!
//! `protocol` decides. This adds the entries, the leases and the waiting. Lock `changes` before `state`.
mod log;
mod loss;
mod missed;
mod recording;
mod taps;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use minicloud_core::copies::protocol::{Leader, Origin};
use minicloud_core::copies::{CopySet, CopyStep};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_mount::Usage;
use parking_lot::{Condvar, Mutex, RwLock};
use tokio::sync::Notify;

use crate::disk::{Disk, Inodes};
use crate::host::Host;
use crate::lease::LeaseEnd;
use crate::message::FollowerStatus;
use crate::record::FileId;
use crate::store::Promoted;
use crate::tree::Tree;
pub(crate) use log::Next;
use log::Queue;
pub(crate) use loss::{is_loss, lost_file};
use missed::Missed;
use taps::Taps;
pub(crate) use taps::{Overflow, Tap, Tapped};

pub(crate) struct Lead {
    volume: VolumeId,
    epoch: u64,
    pub host: Arc<dyn Host>,
    pub disk: Arc<dyn Disk>,
    /// `None` while no changes are recorded. They then share this lock; otherwise each has it alone.
    pub changes: RwLock<Option<Folder>>,
    state: Mutex<State>,
    /// The task may run at least until this time of the host, in nanoseconds.
    runs_until: AtomicU64,
    /// The number of changes that have begun.
    pub change_count: AtomicU64,
    /// Whether this lead has ended because its folder has lost data.
    has_lost_data: AtomicBool,
    /// The next check of the folder continues after this file.
    last_checked: AtomicU64,
    /// The position that the disk has in its note.
    pub noted: Mutex<Option<u64>>,
    /// It ends with the last writer, so that the next one measures the folder again.
    usage: Mutex<Weak<Usage>>,
    /// Wakes changes that wait for room in the queue.
    room: Condvar,
    /// Wakes the task.
    progress: Notify,
    /// Wakes the calls of `fsync`. They need not wake for the answer of each follower.
    durable: Notify,
    /// Wakes the senders.
    pub work: Notify,
    keeper: Arc<Notify>,
}

/// What the leader knows about its folder while it records changes.
pub(crate) struct Folder {
    pub tree: Tree,
    /// It can contain files that were removed.
    pub inodes: Inodes,
    pub last_id: FileId,
}

struct State {
    protocol: Leader,
    queue: Queue,
    taps: Taps,
    /// The lease of each connected copy.
    leases: BTreeMap<NodeId, LeaseEnd>,
    followers: BTreeMap<NodeId, FollowerStatus>,
    /// The number of tasks that have the volume.
    users: usize,
    /// Whether the leases of earlier leaders are over.
    has_started: bool,
    missed: Missed,
    /// The step that the keeper should request.
    step: Option<CopyStep>,
}

impl Folder {
    pub(crate) fn new(tree: Tree, inodes: Inodes) -> Folder {
        let last_id = tree.last_id();
        Folder {
            tree,
            inodes,
            last_id,
        }
    }
}

impl State {
    fn decide(&mut self, host: &dyn Host) -> Option<CopyStep> {
        let step = self.protocol.decide(self.users);
        step.or_else(|| self.missed.step(&self.protocol, host.now()))
    }
}

impl Lead {
    /// `keeper` is notified when the roles should change.
    pub(crate) fn new(
        volume: VolumeId,
        roles: Arc<CopySet>,
        promoted: Option<Promoted>,
        (host, disk): (Arc<dyn Host>, Arc<dyn Disk>),
        keeper: Arc<Notify>,
    ) -> Lead {
        let (origin, queue, folder) = match promoted {
            Some(new) => {
                let queue = Queue::new(new.origin.base, new.entries);
                (new.origin, queue, Some(Folder::new(new.tree, new.inodes)))
            }
            None => (Origin::of_folder(&roles), Queue::default(), None),
        };

        Lead {
            volume,
            epoch: roles.epoch,
            host,
            disk,
            changes: RwLock::new(folder),
            state: Mutex::new(State {
                protocol: Leader::new(roles, origin),
                queue,
                taps: Taps::default(),
                leases: BTreeMap::new(),
                followers: BTreeMap::new(),
                users: 0,
                has_started: false,
                missed: Missed::default(),
                step: None,
            }),
            runs_until: AtomicU64::new(0),
            change_count: AtomicU64::new(0),
            has_lost_data: AtomicBool::new(false),
            last_checked: AtomicU64::new(0),
            noted: Mutex::default(),
            usage: Mutex::default(),
            room: Condvar::new(),
            progress: Notify::new(),
            durable: Notify::new(),
            work: Notify::new(),
            keeper,
        }
    }

    pub(crate) fn volume(&self) -> VolumeId {
        self.volume
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(crate) fn usage(&self) -> Arc<Usage> {
        let mut shared = self.usage.lock();
        let usage = shared.upgrade().unwrap_or_default();
        *shared = Arc::downgrade(&usage);
        usage
    }

    pub(crate) fn read<T>(&self, look: impl FnOnce(&Leader) -> T) -> T {
        look(&self.state.lock().protocol)
    }

    /// Changes the protocol, and wakes everybody who may wait for that.
    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut Leader) -> T) -> T {
        self.update_state(|state| change(&mut state.protocol))
    }

    fn update_state<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.lock();
        let was_durable = state.protocol.durable();
        let result = change(&mut state);
        let base = state.protocol.base();
        state.queue.drop_until(base);

        let step = state
            .has_started
            .then(|| state.decide(&*self.host))
            .flatten();
        if std::mem::replace(&mut state.step, step) != step {
            self.keeper.notify_one();
        }
        self.publish_lease(&state);
        let has_unsent = state.protocol.end() > base;
        let has_advanced = state.protocol.durable() > was_durable;
        drop(state);

        if has_advanced {
            self.durable.notify_waiters();
        }
        self.room.notify_all();
        self.progress.notify_waiters();
        if has_unsent {
            self.work.notify_waiters();
        }
        result
    }

    /// Returns the time until which the task may run.
    fn publish_lease(&self, state: &State) -> u64 {
        let mut end = match state.protocol.durable() {
            Some(_) if state.has_started => u64::MAX,
            _ => 0,
        };
        for node in state.protocol.needed() {
            let lease = state.leases.get(&node);
            end = end.min(lease.map_or(0, LeaseEnd::nanos));
        }
        self.runs_until.store(end, Ordering::SeqCst);
        end
    }

    /// Lets the task run, because the leases of earlier leaders are over.
    pub(crate) fn start(&self) {
        self.update_state(|state| state.has_started = true);
    }

    pub(crate) fn fence(&self) {
        self.update(Leader::fence);
    }

    /// Returns the step that the cluster should take, and the roles on which it is based.
    pub(crate) fn step(&self) -> Option<(CopyStep, Arc<CopySet>)> {
        let state = self.state.lock();
        Some((state.step?, Arc::clone(state.protocol.roles())))
    }

    pub(crate) fn accept_lease(&self, node: NodeId, lease: LeaseEnd) {
        self.update_state(|state| state.leases.insert(node, lease));
    }

    /// Wakes the task after a lease has lapsed and was renewed.
    pub(crate) fn wake(&self) {
        self.progress.notify_waiters();
    }

    /// Notes that the stream to a copy has ended. Returns whether the reason is new.
    pub(crate) fn lose(&self, node: NodeId, reason: String) -> bool {
        self.update_state(|state| {
            state.protocol.lose(node);
            state.leases.remove(&node);
            let status = state.followers.entry(node).or_default();
            status.repair = None;
            status.problem.replace(reason.clone()) != Some(reason)
        })
    }

    pub(crate) fn edit_status(&self, node: NodeId, edit: impl FnOnce(&mut FollowerStatus)) {
        edit(self.state.lock().followers.entry(node).or_default());
    }

    pub(crate) fn followers(&self) -> BTreeMap<NodeId, FollowerStatus> {
        let state = self.state.lock();
        let mut followers = state.followers.clone();
        followers.retain(|node, _| state.protocol.roles().holds(*node));
        for (node, status) in &mut followers {
            let position = state.protocol.position_of(*node);
            status.behind_bytes = position.map(|position| state.queue.bytes_after(position));
        }
        followers
    }

    pub(crate) fn may_run(&self) -> bool {
        let known_end = self.runs_until.load(Ordering::SeqCst);
        if known_end == u64::MAX {
            return true;
        }
        let now = self.now_nanos();
        now < known_end || now < self.publish_lease(&self.state.lock())
    }

    /// Read the clock before a lease. A renewal wakes the task only if the old lease has ended by then.
    fn now_nanos(&self) -> u64 {
        self.host.now().as_nanos() as u64
    }

    /// Waits until the condition holds. It is checked again after each change.
    pub(crate) async fn wait_until(&self, condition: impl Fn(&Lead) -> bool) {
        loop {
            let changed = self.progress.notified();
            if condition(self) {
                return;
            }
            changed.await;
        }
    }

    pub(crate) fn has_users(&self) -> bool {
        self.state.lock().users > 0
    }

    /// Counts a task, unless it must wait.
    pub(crate) fn add_user(&self) -> bool {
        let mut state = self.state.lock();
        let may_run = self.now_nanos() < self.publish_lease(&state);
        let is_allowed = may_run && !state.protocol.roles().is_handing_over;
        state.users += usize::from(is_allowed);
        is_allowed
    }

    pub(crate) fn remove_user(&self) {
        self.request_sync();
        self.update_state(|state| {
            state.users -= 1;
        });
    }
}
