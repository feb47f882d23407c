//! What the cluster remembers about the data of a volume, so that it notices a disk that has lost some.
//!
//! A disk can be emptied, or put back from an older image. Its copy then looks like an honest one from an earlier
//! time, so the proof must lie elsewhere. `protocol` says how the nodes use these facts.
use serde::{Deserialize, Serialize};

use crate::id::{NodeId, VolumeId};
use crate::limits::COPY_FORKS_MAX;

/// A point in the changes of a volume. A later epoch is newer than every position of an earlier one.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Mark {
    pub epoch: u64,
    pub position: u64,
}

/// The data with which a leader has begun its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Source {
    /// It has at least the changes up to this mark.
    pub mark: Mark,
    /// Whether it has all acknowledged changes, because its process has followed the last leader.
    pub is_proven: bool,
    /// Whether the positions of its epoch start anew. Those of a promoted follower continue from the mark.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_folder: bool,
}

/// The start of an epoch. The volume lacks the changes between the source and this epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Fork {
    pub(super) epoch: u64,
    pub(super) source: Source,
}

/// The last follower that has left the leader alone.
///
/// It has all acknowledged changes, because the leader acknowledges no more until the cluster has its position. It
/// is in sync again if the leader fails before that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reserve {
    pub node: NodeId,
    /// Whether the confirmation of the leader discards the copy.
    pub is_surplus: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct History {
    /// Whether the managers and the node of the leader know these fields, which are from version 0.5.
    pub is_kept: bool,
    /// The last leader that has begun, and the epoch that its disk had by then.
    pub begun: Option<(NodeId, u64)>,
    /// Every copy in sync has the changes up to this mark.
    pub confirmed: Mark,
    /// A former leader that has all acknowledged changes, because no later one has begun.
    pub fallback: Option<NodeId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reserve: Option<Reserve>,
    /// The last copy that has become a snapshot. This is the answer to [`super::CopyStep::Keep`].
    pub set_aside: Option<VolumeId>,
    /// The oldest one comes first.
    pub(super) forks: Vec<Fork>,
}

impl Mark {
    pub fn new(epoch: u64, position: u64) -> Mark {
        Mark { epoch, position }
    }
}

impl Source {
    pub fn proven(mark: Mark) -> Source {
        Source {
            is_proven: true,
            ..Source::unproven(mark)
        }
    }

    pub fn unproven(mark: Mark) -> Source {
        Source {
            mark,
            is_proven: false,
            is_folder: false,
        }
    }

    /// The source of a leader that continues with its folder.
    pub fn folder(mark: Mark) -> Source {
        Source {
            is_folder: true,
            ..Source::unproven(mark)
        }
    }
}

impl History {
    pub fn is_empty(&self) -> bool {
        *self == History::default()
    }

    /// The node of the [`Reserve`].
    pub fn reserved(&self) -> Option<NodeId> {
        self.reserve.map(|reserve| reserve.node)
    }

    /// Returns the mark by which a copy compares with others.
    ///
    /// A follower stores a new epoch before it gets the entries with which the leader has begun. Until it has them, its
    /// data is that of the epoch before.
    pub(super) fn content_of(&self, mut mark: Mark) -> Mark {
        for Fork { epoch, source } in self.forks.iter().rev() {
            if *epoch == mark.epoch && !source.is_folder && mark.position < source.mark.position {
                mark.epoch = source.mark.epoch;
            }
        }
        mark
    }

    /// A leader of version 0.4 runs its task without a word to the cluster, so a fallback would become outdated.
    pub(crate) fn set_kept(&mut self, is_kept: bool) {
        self.is_kept = is_kept;
        if !is_kept {
            (self.begun, self.fallback, self.reserve) = (None, None, None);
        }
    }

    /// Gives up all claims on the copies, because the user chooses one that is behind.
    pub(crate) fn forget_claims(&mut self) {
        (self.begun, self.fallback, self.reserve) = (None, None, None);
        self.confirmed = Mark::default();
    }

    pub(super) fn begin(&mut self, leader: NodeId, epoch: u64, source: Source) {
        (self.begun, self.fallback) = (Some((leader, epoch)), None);

        // The new fork spans the epochs that the volume has abandoned.
        self.forks.retain(|fork| fork.epoch <= source.mark.epoch);
        self.forks.push(Fork { epoch, source });
        if self.forks.len() > COPY_FORKS_MAX {
            self.forks.remove(0);
        }
    }
}
