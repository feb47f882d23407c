//! Makes one manager the only one of a cluster that has lost its managers for good: either a
//! stopped manager with its own data, or a new node with the state from a backup.
//!
//! The state gets a new epoch. Managers of the old cluster have the old epoch, so this manager
//! refuses them if they return.
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use minicloud_core::command::{Command, Outcome, Request};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;
use minicloud_core::version::ClusterVersion;
use minicloud_node_base::env::Env;
use openraft::entry::RaftEntry;
use openraft::impls::leader_id_std::LeaderId;
use openraft::storage::RaftLogStorage;
use openraft::vote::RaftLeaderId;
use openraft::{EntryPayload, RaftLogReader};

use super::log::{self, LogStore};
use super::machine;
use super::store::{Dirty, Position, StateStore};
use super::{LeaderTerm, LogId, Member, Membership, Proposal, StoreError, StoredMembership};

/// The new manager continues with a log index that no cluster can have reached yet: with this many
/// indexes for each second since the cluster was created.
///
/// The ids of nodes and views are log indexes, so an index must not be used again. The state does
/// not show which indexes were used: the cluster may have continued with managers that are lost now,
/// or after an earlier recovery.
const INDEXES_PER_SECOND: u64 = 20_000;

/// The clocks of the managers may differ by this many seconds.
const CLOCK_DIFFERENCE_MAX: u64 = 60;

/// The lower bits of an epoch are random. The upper ones are a counter.
const RANDOM_BITS: u32 = 32;

/// Makes a stopped manager the only one of its cluster. After an error, the caller can try again.
///
/// This applies the whole log, so every change that the manager has received is kept.
pub async fn force_new_cluster(
    env: &Env,
    directory: &Path,
    node: NodeId,
) -> Result<(), StoreError> {
    let mut log = LogStore::open(env, directory)?;
    let (store, mut state, position) = StateStore::open(env, directory)?;
    let damaged = |reason: String| StoreError::damaged(&directory.join(log::FILE), reason);

    let mut last = position.applied;
    let next = last.map_or(0, |applied| applied.index() + 1);
    let entries = log.try_get_log_entries(next..).await;
    for entry in entries.map_err(|error| damaged(error.to_string()))? {
        last = Some(entry.log_id());
        let index = Index(entry.index());
        if let EntryPayload::Normal(Proposal(request)) = &entry.payload {
            // A rejected command changes nothing.
            let _ = state.apply(index, request);
        }
        state.set_index(index);
    }
    let Some(last) = last else {
        return Err(damaged("it contains no cluster".to_owned()));
    };

    // This program would drop the fields that it does not know.
    let found = state.cluster_version();
    if found > ClusterVersion::CURRENT {
        let reason = format!("it is from minicloud {found}; use that version or a later one");
        return Err(StoreError::Io {
            path: directory.join(machine::FILE),
            error: std::io::Error::other(reason),
        });
    }

    let command = |epoch| Command::ForceNewCluster {
        manager: node,
        epoch,
    };
    apply(env, &mut state, command).map_err(|rejection| damaged(rejection.to_string()))?;
    let term = *last.committed_leader_id();
    write(env, directory, store, log, &state, node, term).await
}

/// Writes the state of a cluster that continues from a backup. `directory` is that of a new node,
/// which is the only manager in `state`.
pub async fn restore(
    env: &Env,
    directory: &Path,
    state: &ClusterState,
    node: NodeId,
) -> Result<(), StoreError> {
    let log = LogStore::open(env, directory)?;
    let (store, _, _) = StateStore::open(env, directory)?;
    let term = LeaderId::new(0, node).to_committed();
    write(env, directory, store, log, state, node, term).await
}

/// Applies the command that makes one node the only manager. `command` gets the new epoch.
pub fn apply(env: &Env, state: &mut ClusterState, command: impl FnOnce(u64) -> Command) -> Outcome {
    let now = env.now();
    let (epoch, created_at) = match &state.cluster {
        Some(cluster) => (cluster.epoch, cluster.created_at),
        None => (0, now),
    };
    let request = Request {
        at: now,
        key: None,
        command: command(next_epoch(epoch, now, env.random.next_u64())),
    };
    state
        .apply(next_index(state.index, created_at, now), &request)
        .0
}

/// Writes the state, and removes the log.
async fn write(
    env: &Env,
    directory: &Path,
    store: StateStore,
    mut log: LogStore,
    state: &ClusterState,
    node: NodeId,
    term: LeaderTerm,
) -> Result<(), StoreError> {
    // If the disk is full, the user gets an error.
    env.disk.stop_waiting();

    // A crash between the two writes does no harm: openraft removes entries that are older than the
    // state.
    let last = LogId::new(term, state.index.0);
    let position = Position {
        applied: Some(last),
        membership: StoredMembership::new(Some(last), only_voter(state, node)),
    };
    store
        .checkpoint(state, &position, &Dirty::Everything)
        .map_err(|error| cannot_write(directory, machine::FILE, error))?;
    log.purge(last)
        .await
        .map_err(|error| cannot_write(directory, log::FILE, error))
}

fn cannot_write(
    directory: &Path,
    file: &str,
    error: impl Into<Box<dyn std::error::Error + Send + Sync>>,
) -> StoreError {
    StoreError::Io {
        path: directory.join(file),
        error: std::io::Error::other(error),
    }
}

fn only_voter(state: &ClusterState, node: NodeId) -> Membership {
    let address = state.nodes.get(&node).map(|row| row.address);
    let member = address.map_or_else(Member::default, |address| Member { address });
    let voters = vec![BTreeSet::from([node])];
    Membership::new(voters, BTreeMap::from([(node, member)]))
        .expect("the only voter is in the list of nodes")
}

/// Returns the log index of a recovery. See [`INDEXES_PER_SECOND`].
fn next_index(last: Index, created_at: Timestamp, now: Timestamp) -> Index {
    let spare = CLOCK_DIFFERENCE_MAX * INDEXES_PER_SECOND;
    let unused = now.since(created_at).as_secs() * INDEXES_PER_SECOND;
    Index(unused.max(last.0) + spare)
}

/// Returns the epoch of a recovery. A later recovery has a later epoch, whatever state it starts
/// from. If two recoveries happen in the same second, only the random parts of their epochs differ.
fn next_epoch(epoch: u64, now: Timestamp, random: u64) -> u64 {
    let counter = (now.0 / 1_000).max((epoch >> RANDOM_BITS) + 1);
    counter << RANDOM_BITS | random >> RANDOM_BITS
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bootstrap;

    #[test]
    fn a_later_recovery_wins_although_it_starts_from_an_older_state() {
        let at = |seconds: u64| Timestamp(1_800_000_000_000 + seconds * 1_000);
        let created_at = at(0);

        let index = next_index(Index(500), created_at, at(300));
        let epoch = next_epoch(0, at(300), u64::MAX);
        assert!(next_index(Index(20), created_at, at(301)) > index);
        assert!(next_epoch(0, at(301), 0) > epoch);

        // The clock of this machine is far behind.
        assert!(next_index(index, created_at, at(0)) > index);
        assert!(next_epoch(epoch, Timestamp(0), 0) > epoch);
    }

    #[tokio::test]
    async fn the_state_of_a_later_release_is_refused() {
        let (env, folder) = (Env::real(), tempfile::tempdir().unwrap());
        let options = bootstrap::ClusterOptions {
            hostname: "node1".into(),
            availability: minicloud_core::state::Availability::Active,
            address: "127.0.0.1:2377".parse().unwrap(),
            address_pool: "10.0.0.0/8".parse().unwrap(),
        };
        let (cluster, _) = bootstrap::prepare(&env, &options).unwrap();
        let version = ClusterVersion { major: 9, minor: 1 };

        let mut entries = bootstrap::entries(&env, &options, cluster);
        let last = entries.last().unwrap().log_id();
        let raise = Proposal(Request {
            at: env.now(),
            key: None,
            command: Command::RaiseClusterVersion { version },
        });
        let id = LogId::new(*last.committed_leader_id(), last.index() + 1);
        entries.push(RaftEntry::new(id, EntryPayload::Normal(raise)));
        log::create(&env, folder.path(), &entries).unwrap();

        let recovered = force_new_cluster(&env, folder.path(), bootstrap::FIRST_NODE).await;
        let error = recovered.unwrap_err().to_string();
        assert!(error.contains("it is from minicloud 9.1"), "{error}");
    }

    /// Nodes refuse managers with another epoch. With the same epoch, both copies would accept each
    /// other, although their logs differ.
    #[test]
    fn copies_that_are_recovered_in_the_same_second_get_different_epochs() {
        let now = Timestamp(1_800_000_000_000);
        assert_ne!(next_epoch(0, now, 0), next_epoch(0, now, u64::MAX));
    }
}
