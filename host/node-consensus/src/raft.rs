//! Consensus: openraft, with the transport of this node, and with the log and the state in redb.
//!
//! `log` stores the log, `machine` applies it to the state, and `store` writes the state to disk.
//! `network` and `server` send and receive Raft's messages. Only `cluster` uses this module, so no
//! other code needs to know openraft.
mod ballot;
pub mod log;
pub mod machine;
mod network;
pub mod promise;
pub mod recover;
mod runtime;
mod server;
mod slack;
mod store;
mod wire;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, io};

use minicloud_core::command::{Outcome, Request};
use minicloud_core::id::NodeId;
use openraft::alias::{
    CommittedLeaderIdOf, EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf,
};
use openraft::impls::leader_id_std;
use openraft::{Config, SnapshotPolicy};
use serde::{Deserialize, Serialize};

use crate::limits;
pub use ballot::Ballot;
pub use network::Network;
pub use runtime::{Runtime, seed_elections};
pub use server::{Closed, Gate, RaftService};
pub(crate) use slack::Slack;

openraft::declare_raft_types!(
    pub TypeConfig:
        D = Proposal,
        R = Reply,
        NodeId = NodeId,
        Node = Member,
        LeaderId = leader_id_std::LeaderId<u64, NodeId>,
        AsyncRuntime = Runtime,
);

pub type Raft = openraft::Raft<TypeConfig, machine::Machine>;
pub type Entry = EntryOf<TypeConfig>;
pub type LogId = LogIdOf<TypeConfig>;
pub type LeaderTerm = CommittedLeaderIdOf<TypeConfig>;
pub type Vote = VoteOf<TypeConfig>;
pub type StoredMembership = StoredMembershipOf<TypeConfig>;
pub type SnapshotMeta = SnapshotMetaOf<TypeConfig>;
pub type Snapshot = SnapshotOf<TypeConfig, machine::SnapshotState>;
pub type Membership = openraft::Membership<NodeId, Member>;

/// A request in the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Proposal(pub Request);

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request at {}", self.0.at.0)
    }
}

/// The result of an entry that was applied. Raft's own entries have none.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Reply(pub Option<Outcome>);

/// A manager in the membership of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub address: SocketAddr,
}

impl Default for Member {
    /// Returns an invalid address. openraft needs a value for members that it knows nothing about.
    fn default() -> Member {
        Member {
            address: SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)),
        }
    }
}

/// Why the log or the state cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("{} is in use by another minicloud process; stop that process first", .0.display())]
    InUse(PathBuf),
    #[error(
        "{} is damaged ({reason}); if the cluster has other managers, remove the data directory except its folder 'volumes', and join this node again as a new one; otherwise, restore a backup",
        path.display()
    )]
    Damaged { path: PathBuf, reason: String },
    #[error("{} was written by another version of minicloud (format {found}, but this version reads format {expected}); use that version", path.display())]
    Version {
        path: PathBuf,
        found: u64,
        expected: u64,
    },
    #[error("cannot read or write {}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

impl StoreError {
    fn damaged(path: &Path, reason: impl fmt::Display) -> StoreError {
        StoreError::Damaged {
            path: path.to_owned(),
            reason: reason.to_string(),
        }
    }

    /// Explains why a database cannot be used. A full disk, for example, does not damage it.
    fn database(path: &Path, error: redb::Error) -> StoreError {
        match error {
            redb::Error::Io(error) if !is_damage(&error) => StoreError::Io {
                path: path.to_owned(),
                error,
            },
            redb::Error::DatabaseAlreadyOpen => StoreError::InUse(path.to_owned()),
            error => StoreError::damaged(path, error),
        }
    }
}

/// Whether the content of a file causes the error, and not the disk.
fn is_damage(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof
    )
}

/// Checks that the log and the state belong together. If one of the two files is lost, its
/// replacement looks like the file of a new node, but the other file shows that it is not.
pub fn check_pair(
    directory: &Path,
    log: &log::LogStore,
    machine: &machine::Machine,
) -> Result<(), StoreError> {
    let applied = machine.has_applied();
    if applied && log.is_new() {
        return Err(StoreError::damaged(
            &directory.join(log::FILE),
            "it is empty, but the state contains entries of the log",
        ));
    }
    if !applied && log.was_purged() {
        return Err(StoreError::damaged(
            &directory.join(machine::FILE),
            "it is empty, but the first entries of the log were purged",
        ));
    }
    Ok(())
}

/// The settings that simulations change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tuning {
    /// The shortest and the longest silence of the leader before an election.
    pub election_timeout: (Duration, Duration),
    /// The number of log entries between two snapshots.
    pub snapshot_entries: u64,
    /// The number of log entries that are kept although a snapshot contains them.
    pub log_entries_kept: u64,
    /// The maximum number of entries in one append to a follower.
    pub append_entries_max: u64,
}

impl Default for Tuning {
    fn default() -> Tuning {
        Tuning {
            election_timeout: (limits::ELECTION_TIMEOUT_MIN, limits::ELECTION_TIMEOUT_MAX),
            snapshot_entries: limits::SNAPSHOT_ENTRIES,
            log_entries_kept: limits::LOG_ENTRIES_KEPT,
            append_entries_max: limits::APPEND_ENTRIES_MAX,
        }
    }
}

impl Tuning {
    pub(crate) fn heartbeat_timeout(&self) -> Duration {
        self.election_timeout.1 * limits::RAFT_HEARTBEAT_TIMEOUT_LEASES
    }
}

/// Returns the settings of openraft.
pub fn config(cluster: &str, tuning: &Tuning) -> Result<Config, openraft::ConfigError> {
    let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    Config {
        cluster_name: cluster.to_owned(),
        heartbeat_interval: millis(limits::RAFT_HEARTBEAT),
        election_timeout_min: millis(tuning.election_timeout.0),
        election_timeout_max: millis(tuning.election_timeout.1),
        install_snapshot_timeout: millis(limits::SNAPSHOT_TIMEOUT),
        max_payload_entries: tuning.append_entries_max,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(tuning.snapshot_entries),
        max_in_snapshot_log_to_keep: tuning.log_entries_kept,
        enable_pre_vote: Some(true),
        // With this option, a leader that is late by one lease falls silent, which forces an
        // election. `cluster::minority` waits longer.
        quorum_loss_probe_interval: None,
        // A leader sends entries before its own fsync. After a crash, its log can therefore lack
        // entries that it has sent. It must win an election of a later term, because in its old
        // term it could use an index twice.
        enable_leader_restore: Some(false),
        // Only `cluster::unconfirmed` looks at the lease, and no result depends on it.
        enable_local_lease_read: Some(true),
        ..Config::default()
    }
    .validate()
}
