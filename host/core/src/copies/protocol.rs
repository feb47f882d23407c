//! The decisions of the nodes that hold the copies of one volume.
//!
//! The entries of a volume have consecutive positions. A follower always has the volume as it was at one
//! position. No acknowledged entry is lost, for these reasons:
//!
//! 1. An `fsync` completes when every copy in sync has the position on its disk. The leader stops waiting
//!    for a copy only after the cluster has taken it out of sync. It starts waiting before it asks to
//!    admit one, and continues until that request has succeeded or can no longer succeed.
//! 2. Only a copy in sync becomes the leader, in a higher epoch. It then refuses the old leader, who needs
//!    its answer for every `fsync`, and whose requests to the cluster name an old version. This is the
//!    fence, and it needs no clock.
//! 3. The new leader makes all copies in sync equal to its own before its task starts. It sends what they
//!    lack, and they drop what it lacks, which was never acknowledged. They can drop it, because a follower
//!    applies only the entries that all copies in sync have.
//! 4. A leader that has restarted does not know which changes its folder has lost or never sent. It resigns
//!    if it has a follower. Otherwise it needs a new epoch, which ends its earlier requests.
//!
//! `tests/model` checks this with a model checker.
mod leader;

use serde::{Deserialize, Serialize};

use super::{CopySet, CopyStep};
pub use leader::{Greeting, Leader, Origin};

/// What a node has of a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CopyState {
    /// The highest epoch in which the copy has led or followed.
    pub epoch: u64,
    pub data: Data,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Data {
    #[default]
    Missing,
    /// The folder of a current or former leader.
    Folder,
    /// A mixture of old and new data, because a repair has not ended or the copy is damaged.
    Incomplete,
    /// The volume at `position`. The entries up to `committed` cannot be dropped.
    Complete { committed: u64, position: u64 },
}

/// What a node does if the roles name it as the leader, and it does not lead yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Start {
    /// Turns the data of a follower into a folder.
    Promote,
    /// Uses the folder as it is.
    Continue,
    Propose(CopyStep),
    /// The roles are outdated.
    Wait,
}

impl CopyState {
    pub fn new(epoch: u64, data: Data) -> CopyState {
        CopyState { epoch, data }
    }

    /// Whether the copy may follow the leader of an epoch.
    pub fn accepts(&self, epoch: u64) -> bool {
        epoch >= self.epoch
    }

    pub fn start(&self, roles: &CopySet) -> Start {
        let is_new_epoch = roles.epoch > self.epoch;
        match self.data {
            Data::Complete { .. } | Data::Incomplete if !is_new_epoch => Start::Wait,
            Data::Complete { .. } => Start::Promote,
            Data::Incomplete if roles.was_recovered => Start::Promote,
            Data::Incomplete => Start::Propose(CopyStep::Resign),
            Data::Missing if roles.was_copied => Start::Propose(CopyStep::Resign),
            Data::Missing | Data::Folder if is_new_epoch && roles.in_sync.len() == 1 => {
                Start::Continue
            }
            Data::Missing | Data::Folder => Start::Propose(after_failure(roles)),
        }
    }
}

/// The request of a leader whose folder may differ from its entries.
fn after_failure(roles: &CopySet) -> CopyStep {
    match roles.followers().next() {
        Some(_) => CopyStep::Resign,
        None => CopyStep::Renew,
    }
}
