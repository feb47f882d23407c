//! Raft's messages between managers, as streams of kind `StreamKind::Raft` carry them.
use openraft::raft::{StreamAppendResult, TransferLeaderRequest, VoteRequest};
use serde::{Deserialize, Serialize};

use super::{LogId, SnapshotMeta, TypeConfig, Vote};

/// The first frame of a stream. The answer is a frame with a `Result`, whose error is a text.
#[derive(Serialize, Deserialize)]
pub(super) enum Call {
    /// Each of the next frames contains one append, until the caller closes its side of the stream.
    /// There is one answer for each append.
    AppendStream,
    Vote(Candidacy),
    PreVote(Candidacy),
    TransferLeader(TransferLeaderRequest<TypeConfig>),
    /// Each of the next frames contains one row, until the caller closes its side of the stream.
    Snapshot {
        vote: Vote,
        meta: SnapshotMeta,
    },
}

/// The answer to a call.
pub(super) type Answer<T> = Result<T, String>;

/// Whether a follower has accepted an append.
pub(super) type Appended = StreamAppendResult<TypeConfig>;

/// A request for a vote, in a form that managers of all versions understand.
#[derive(Serialize, Deserialize)]
pub(super) struct Candidacy {
    vote: Vote,
    last_log_id: Option<LogId>,
    /// Whether a leader has asked for this election. Voters then do not wait until its lease ends.
    #[serde(default)]
    leadership_transfer: bool,
    /// The vote of that leader. Versions up to 0.3 neither send nor read it.
    #[serde(default)]
    leadership_transfer_from: Option<Vote>,
}

impl From<VoteRequest<TypeConfig>> for Candidacy {
    fn from(request: VoteRequest<TypeConfig>) -> Candidacy {
        Candidacy {
            vote: request.vote,
            last_log_id: request.last_log_id,
            leadership_transfer: request.leadership_transfer_from.is_some(),
            leadership_transfer_from: request.leadership_transfer_from,
        }
    }
}

impl Candidacy {
    /// `current` is the vote of the receiver. If an old version does not name the leader that has
    /// asked for the election, it is that of the preceding term.
    pub(super) fn into_request(self, current: Vote) -> VoteRequest<TypeConfig> {
        let follows_current =
            self.vote.leader_id.term.checked_sub(1) == Some(current.leader_id.term);
        let presumed = (self.leadership_transfer && follows_current).then_some(current);

        VoteRequest {
            vote: self.vote,
            last_log_id: self.last_log_id,
            leadership_transfer_from: self.leadership_transfer_from.or(presumed),
        }
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::NodeId;
    use serde_json::json;

    use super::*;

    #[test]
    fn leadership_is_transferred_between_version_0_3_and_this_one() {
        let (leader, candidate) = (Vote::new_committed(4, NodeId(1)), Vote::new(5, NodeId(2)));
        let received = |is_transfer: bool, current| {
            let old = json!({ "vote": candidate, "last_log_id": null, "leadership_transfer": is_transfer });
            let candidacy: Candidacy = serde_json::from_value(old).unwrap();
            candidacy.into_request(current)
        };

        let request = received(true, leader);
        assert_eq!(request.leadership_transfer_from, Some(leader));
        assert_eq!(received(false, leader).leadership_transfer_from, None);
        let later_leader = Vote::new_committed(5, NodeId(3));
        assert_eq!(received(true, later_leader).leadership_transfer_from, None);

        let sent = serde_json::to_value(Candidacy::from(request)).unwrap();
        assert_eq!(sent["leadership_transfer"], true);
    }
}
