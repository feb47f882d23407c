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
//! These reasons assume that a disk keeps what it has synced. `loss` explains what happens if it does not.
//! `tests/model` checks both with a model checker.
mod leader;
mod loss;

use serde::{Deserialize, Serialize};

use super::{CopySet, CopyStep, Mark};
pub use leader::{Greeting, Leader, Origin};
pub use loss::Loss;

/// What a node has of a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CopyState {
    /// The highest epoch in which the copy has led or followed.
    pub epoch: u64,
    pub data: Data,
    /// The folder of a leader has at least the changes up to this mark. Version 0.4 has noted none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub noted: Option<Mark>,
    /// Whether all copies in sync had the noted mark. Otherwise it is that of the promotion.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_confirmed: bool,
    /// Whether the node knows that it once had a folder, or a file in it, that is gone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_files: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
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
pub enum Start {
    /// Turns the data of a follower into a folder.
    Promote,
    /// Uses the folder as it is.
    Continue,
    Propose(CopyStep),
    /// The roles are outdated, or the folder may return.
    Wait,
}

impl CopyState {
    pub fn new(epoch: u64, data: Data) -> CopyState {
        CopyState {
            epoch,
            data,
            ..CopyState::default()
        }
    }

    /// Whether the copy may follow the leader of an epoch.
    pub fn accepts(&self, epoch: u64) -> bool {
        epoch >= self.epoch
    }

    pub fn start(&self, roles: &CopySet) -> Start {
        let is_new_epoch = roles.epoch > self.epoch;
        let has_lost_data = self.loss(roles.leader, roles).is_some();
        match self.data {
            Data::Complete { .. } | Data::Incomplete if !is_new_epoch => Start::Wait,
            // Without a history, it could not return after a resignation.
            Data::Missing if has_lost_data && !(roles.was_copied || roles.history.is_kept) => {
                Start::Wait
            }
            _ if has_lost_data => Start::Propose(CopyStep::Resign),
            Data::Complete { .. } | Data::Incomplete => Start::Promote,
            Data::Missing | Data::Folder if is_new_epoch && roles.in_sync.len() == 1 => {
                Start::Continue
            }
            Data::Missing | Data::Folder => Start::Propose(after_failure(roles)),
        }
    }
}

/// The request of a leader whose folder may differ from its entries.
fn after_failure(roles: &CopySet) -> CopyStep {
    match roles.followers().next().or(roles.history.reserved()) {
        Some(_) => CopyStep::Resign,
        None => CopyStep::Renew,
    }
}
