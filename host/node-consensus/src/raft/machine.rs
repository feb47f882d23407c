//! The state machine. It applies committed entries to the state in memory, and has the state
//! written to disk periodically.
//!
//! A snapshot is a clone of the state, which is cheap. `network` sends it row by row. Only this
//! module changes the state. `Cluster` and everything that uses it only read the state.
mod checkpoints;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::{Arc, Weak};

use futures::{Stream, TryStreamExt};
use minicloud_core::event::{self, Event};
use minicloud_core::id::Index;
use minicloud_core::state::{ClusterState, RowKey};
use minicloud_node_base::env::{Clock, Env};
use openraft::entry::RaftEntry;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};

use super::store::{Dirty, Position, StateStore};
use super::{
    Membership, Proposal, Reply, Snapshot, SnapshotMeta, StoreError, StoredMembership, TypeConfig,
};
use crate::events::Events;
use crate::raft::LogId;
use crate::recent::RecentStates;

pub use super::store::FILE;

/// The number of requests for a checkpoint that can wait. openraft has only a few callers.
const CHECKPOINT_QUEUE_MAX: usize = 16;

/// A handle on the applied state. Cheap to clone.
#[derive(Clone)]
pub struct Machine {
    shared: Arc<Shared>,
}

/// The state in a snapshot.
#[derive(Clone, Debug, PartialEq)]
pub struct SnapshotState(pub ClusterState);

struct Shared {
    applied: Mutex<Applied>,
    recent: Mutex<RecentStates>,
    index: watch::Sender<Index>,
    events: Events,
    clock: Arc<dyn Clock>,
    checkpoints: mpsc::Sender<oneshot::Sender<io::Result<()>>>,
}

/// The applied state, and the part of it that is not on disk yet.
struct Applied {
    state: ClusterState,
    position: Position,
    dirty: Dirty,
    snapshot: Option<(SnapshotMeta, SnapshotState)>,
}

impl Machine {
    /// Opens or creates the state in `directory`.
    pub fn open(env: &Env, directory: &Path) -> Result<Machine, StoreError> {
        let (store, state, position) = StateStore::open(env, directory)?;
        let (index, _) = watch::channel(state.index);
        let (checkpoints, requests) = mpsc::channel(CHECKPOINT_QUEUE_MAX);

        let meta = SnapshotMeta {
            last_log_id: position.applied,
            last_membership: position.membership.clone(),
        };
        let snapshot = position
            .applied
            .map(|_| (meta, SnapshotState(state.clone())));

        let applied = Mutex::new(Applied {
            state,
            position,
            dirty: Dirty::Rows(BTreeSet::new()),
            snapshot,
        });
        let events = Events::default();
        let clock = env.clock.clone();
        let shared = Arc::new(Shared {
            applied,
            recent: Mutex::default(),
            index,
            events,
            clock,
            checkpoints,
        });

        let written = shared.applied.lock().position.clone();
        let writer = checkpoints::run(
            env.disk.clone(),
            store,
            Arc::downgrade(&shared),
            requests,
            written,
        );
        let spawned = env.disk.spawn_writer("state", Box::pin(writer));
        spawned.map_err(|error| StoreError::Io {
            path: directory.join(FILE),
            error,
        })?;
        Ok(Machine { shared })
    }

    /// Returns the state after the last entry that was applied.
    pub fn state(&self) -> ClusterState {
        self.shared.applied.lock().state.clone()
    }

    /// See [`RecentStates::nearest`].
    pub(crate) fn recent_state(&self, index: Index) -> Option<ClusterState> {
        self.shared.recent.lock().nearest(index)
    }

    /// See [`RecentStates::keep`].
    pub(crate) fn keep_state(&self, index: Index) {
        self.shared.recent.lock().keep(index);
    }

    /// Returns the state and the membership of the log, both after the last entry that was applied.
    pub fn state_and_membership(&self) -> (ClusterState, Membership) {
        let applied = self.shared.applied.lock();
        let membership = applied.position.membership.membership();
        (applied.state.clone(), membership.clone())
    }

    /// Whether any entry of the log has been applied.
    pub fn has_applied(&self) -> bool {
        self.shared.applied.lock().position.applied.is_some()
    }

    /// Returns a handle that does not keep the state alive.
    pub fn downgrade(&self) -> WeakMachine {
        WeakMachine(Arc::downgrade(&self.shared))
    }

    /// Watches the index of [`Machine::state`].
    pub fn index(&self) -> watch::Receiver<Index> {
        self.shared.index.subscribe()
    }

    /// Returns the events since the state was opened.
    pub fn events(&self) -> Events {
        self.shared.events.clone()
    }

    /// Waits until everything that was applied before this call is on disk.
    pub async fn checkpoint(&self) -> io::Result<()> {
        let gone = || io::Error::other("the state's writer has stopped");
        let (done, result) = oneshot::channel();
        self.shared
            .checkpoints
            .send(done)
            .await
            .map_err(|_| gone())?;
        result.await.map_err(|_| gone())?
    }
}

/// See [`Machine::downgrade`].
#[derive(Clone)]
pub struct WeakMachine(Weak<Shared>);

impl WeakMachine {
    /// Returns the state after the last entry that was applied, or `None` if the machine was
    /// dropped.
    pub fn state(&self) -> Option<ClusterState> {
        self.0
            .upgrade()
            .map(|shared| shared.applied.lock().state.clone())
    }
}

impl Shared {
    fn publish(&self, applied: Applied) {
        let index = applied.state.index;
        *self.applied.lock() = applied;
        *self.recent.lock() = RecentStates::default();
        self.index.send_replace(index);
    }
}

/// Entries that were applied to a copy of the state. They are published together.
struct Batch {
    state: ClusterState,
    position: Position,
    touched: BTreeSet<RowKey>,
    events: Vec<Event>,
    /// The terms that started with these entries.
    terms: Vec<(u64, Index)>,
}

impl Batch {
    fn apply(
        &mut self,
        log_id: LogId,
        payload: EntryPayload<Proposal, super::Membership>,
        recent: &Mutex<RecentStates>,
    ) -> Reply {
        if self
            .position
            .applied
            .is_some_and(|applied| log_id.index() <= applied.index())
        {
            return Reply(None);
        }

        let index = Index(log_id.index());
        let term = |log_id: &LogId| log_id.committed_leader_id().term;
        if self.position.applied.as_ref().map(term) != Some(term(&log_id)) {
            self.terms.push((term(&log_id), index));
        }
        self.position.applied = Some(log_id);

        let reply = match payload {
            EntryPayload::Blank => None,
            EntryPayload::Membership(membership) => {
                self.position.membership = StoredMembership::new(Some(log_id), membership);
                None
            }
            EntryPayload::Normal(Proposal(request)) => {
                let before = self.state.without_history();
                let (outcome, touched) = self.state.apply(index, &request);
                self.events
                    .extend(event::between(&before, &self.state, &touched, request.at));
                recent.lock().push(&self.state, touched.len());
                self.touched.extend(touched);
                Some(outcome)
            }
        };

        self.state.set_index(index);
        Reply(reply)
    }
}

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = SnapshotState;
    type SnapshotBuilder = Machine;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let applied = self.shared.applied.lock();
        Ok((
            applied.position.applied,
            applied.position.membership.clone(),
        ))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let mut batch = {
            let applied = self.shared.applied.lock();
            Batch {
                state: applied.state.clone(),
                position: applied.position.clone(),
                touched: BTreeSet::new(),
                events: Vec::new(),
                terms: Vec::new(),
            }
        };

        let mut replies = Vec::new();
        while let Some((entry, responder)) = entries.try_next().await? {
            let log_id = entry.log_id();
            let reply = batch.apply(log_id, entry.payload, &self.shared.recent);
            replies.extend(responder.map(|responder| (responder, reply)));
        }

        self.shared.publish_batch(batch);
        for (responder, reply) in replies {
            responder.send(reply);
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Machine {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotState,
    ) -> io::Result<()> {
        let position = Position {
            applied: meta.last_log_id,
            membership: meta.last_membership.clone(),
        };
        let current_snapshot = Some((meta.clone(), snapshot.clone()));
        let events = self.shared.events_until(&snapshot.0);

        self.shared.publish(Applied {
            state: snapshot.0,
            position,
            dirty: Dirty::Everything,
            snapshot: current_snapshot,
        });
        self.shared.events.push(events);

        // openraft may drop the log up to here when this returns.
        self.checkpoint().await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self
            .shared
            .applied
            .lock()
            .snapshot
            .clone()
            .map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}

impl RaftSnapshotBuilder<TypeConfig> for Machine {
    type SnapshotData = SnapshotState;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let (meta, snapshot) = {
            let applied = self.shared.applied.lock();
            let position = applied.position.clone();
            let meta = SnapshotMeta {
                last_log_id: position.applied,
                last_membership: position.membership,
            };
            (meta, SnapshotState(applied.state.clone()))
        };

        // openraft may drop the log up to here when the snapshot is reported. The state must
        // therefore be on disk first.
        self.checkpoint().await?;

        // In the meantime, the leader may have sent a later snapshot.
        let mut applied = self.shared.applied.lock();
        let current = applied.snapshot.as_ref().map(|(meta, _)| meta.last_log_id);
        if current < Some(meta.last_log_id) {
            applied.snapshot = Some((meta.clone(), snapshot.clone()));
        }
        Ok(Snapshot { meta, snapshot })
    }
}

impl Shared {
    fn publish_batch(&self, batch: Batch) {
        let index = batch.state.index;
        {
            let mut applied = self.applied.lock();
            applied.state = batch.state;
            applied.position = batch.position;
            applied.dirty.extend(batch.touched);
        }

        self.index.send_replace(index);
        for (term, index) in batch.terms {
            self.events.term_began(term, index, self.clock.now());
        }
        self.events.push(batch.events);
    }

    /// Returns the events of the entries that a snapshot replaces, as far as the snapshot shows
    /// them. A new manager had no state before, so it gets none.
    fn events_until(&self, snapshot: &ClusterState) -> Vec<Event> {
        let before = self.state();
        if before.cluster.is_none() {
            return Vec::new();
        }

        let keys: BTreeSet<RowKey> = before
            .rows()
            .chain(snapshot.rows())
            .map(|(key, _)| key)
            .collect();
        let keys: Vec<RowKey> = keys.into_iter().collect();
        event::between(&before, snapshot, &keys, self.clock.now())
    }

    fn state(&self) -> ClusterState {
        self.applied.lock().state.clone()
    }
}
