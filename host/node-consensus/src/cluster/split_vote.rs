//! Repeats an election at once if the votes were split.
//!
//! If two managers stand for election at the same time, each can get half of the votes. openraft
//! then waits for another election timeout, and the same can happen again. Here each candidate
//! counts the answers that it gets, because they name for whom the others voted. If nobody has a
//! majority, the best candidate stands again without delay, and the others keep waiting.
//!
//! This only changes when an election starts. openraft still decides who wins it.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;

use minicloud_core::id::NodeId;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tracing::debug;

use super::Shared;
use crate::limits::SPLIT_VOTE_WAIT;
use crate::raft::{Ballot, LogId};

/// The votes of one term, as far as this candidate knows them.
#[derive(Default)]
struct Tally {
    term: u64,
    /// For each voter, the candidate that it voted for, and its own last log entry.
    votes: BTreeMap<NodeId, (NodeId, Option<LogId>)>,
}

/// Counts the ballots of each election in which this node stands. Returns when consensus has ended.
pub(super) async fn repeat_split_elections(
    mut ballots: mpsc::Receiver<Ballot>,
    shared: Weak<Shared>,
) {
    let mut tally = Tally::default();
    while let Some(ballot) = ballots.recv().await {
        tally.add(ballot);
        while let Ok(Some(ballot)) = timeout(SPLIT_VOTE_WAIT, ballots.recv()).await {
            tally.add(ballot);
        }

        let Some(shared) = shared.upgrade() else {
            return;
        };
        let now = shared.raft.server_metrics().borrow_watched().clone();
        if now.state != ServerState::Candidate || now.vote.leader_id().term != tally.term {
            continue;
        }

        let voter_sets = now.membership_config.membership().get_joint_config();
        if tally.next_candidate(voter_sets) == Some(now.id) {
            debug!(term = tally.term, "the votes are split; standing again");
            // The pre-vote fails if a rival has become the leader in the meantime.
            let with_pre_vote = true;
            let _ = shared.raft.trigger().elect(with_pre_vote).await;
        }
    }
}

impl Tally {
    fn add(&mut self, ballot: Ballot) {
        if ballot.term > self.term {
            self.term = ballot.term;
            self.votes.clear();
        }
        if ballot.term == self.term {
            let vote = (ballot.candidate, ballot.last_log_id);
            self.votes.insert(ballot.voter, vote);
        }
    }

    /// Returns the candidate that should stand again, or `None` if the votes are not split. The
    /// candidate with the longest log is chosen, because all others can vote for it.
    fn next_candidate(&self, voter_sets: &[BTreeSet<NodeId>]) -> Option<NodeId> {
        let mut candidates = BTreeSet::new();
        for (voter, (candidate, last_log_id)) in &self.votes {
            if voter == candidate {
                candidates.insert((*last_log_id, *candidate));
            }
        }

        let has_winner = candidates.iter().any(|(_, candidate)| {
            self.is_majority(voter_sets, |voted_for| voted_for == *candidate)
        });
        let can_decide = self.is_majority(voter_sets, |_| true);
        if has_winner || !can_decide || candidates.len() < 2 {
            return None;
        }
        candidates.pop_last().map(|(_, candidate)| candidate)
    }

    /// Whether the votes that `counts` accepts are a majority of each set of voters.
    fn is_majority(
        &self,
        voter_sets: &[BTreeSet<NodeId>],
        counts: impl Fn(NodeId) -> bool,
    ) -> bool {
        voter_sets.iter().all(|voters| {
            let votes = voters.iter().filter_map(|voter| self.votes.get(voter));
            let counted = votes.filter(|(candidate, _)| counts(*candidate)).count();
            counted > voters.len() / 2
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Five voters. Each pair is a voter and the candidate that it voted for.
    fn next_candidate(votes: &[(u64, u64)]) -> Option<u64> {
        let mut tally = Tally::default();
        for (voter, candidate) in votes {
            tally.add(Ballot {
                term: 1,
                voter: NodeId(*voter),
                candidate: NodeId(*candidate),
                last_log_id: None,
            });
        }

        let voters = (1..=5).map(NodeId).collect();
        tally.next_candidate(&[voters]).map(|node| node.0)
    }

    #[test]
    fn one_candidate_stands_again_after_a_split_vote() {
        assert_eq!(next_candidate(&[(1, 1), (2, 2), (3, 1), (4, 2)]), Some(2));
        assert_eq!(next_candidate(&[(1, 1), (2, 2), (3, 3), (4, 2)]), Some(3));
    }

    #[test]
    fn nobody_stands_again_if_a_candidate_has_won() {
        assert_eq!(next_candidate(&[(1, 1), (2, 2), (3, 1), (4, 1)]), None);
    }

    #[test]
    fn nobody_stands_again_before_most_voters_have_answered() {
        assert_eq!(next_candidate(&[(1, 1), (2, 2)]), None);
    }
}
