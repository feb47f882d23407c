//! What a candidate learns about the votes of an election.
use minicloud_core::id::NodeId;

use super::{LogId, Vote};

/// The vote of one manager.
#[derive(Clone, Copy, Debug)]
pub struct Ballot {
    pub term: u64,
    pub voter: NodeId,
    pub candidate: NodeId,
    /// The last log entry of the voter.
    pub last_log_id: Option<LogId>,
}

impl Ballot {
    pub(super) fn new(voter: NodeId, vote: &Vote, last_log_id: Option<LogId>) -> Ballot {
        Ballot {
            term: vote.leader_id.term,
            voter,
            candidate: vote.leader_id.voted_for,
            last_log_id,
        }
    }
}
