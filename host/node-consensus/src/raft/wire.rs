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

/// A request for a vote.
#[derive(Serialize, Deserialize)]
pub(super) struct Candidacy {
    vote: Vote,
    last_log_id: Option<LogId>,
    /// The vote of the leader that has asked for this election. Voters then do not wait until its lease ends.
    #[serde(default)]
    leadership_transfer_from: Option<Vote>,
}

impl From<VoteRequest<TypeConfig>> for Candidacy {
    fn from(request: VoteRequest<TypeConfig>) -> Candidacy {
        Candidacy {
            vote: request.vote,
            last_log_id: request.last_log_id,
            leadership_transfer_from: request.leadership_transfer_from,
        }
    }
}

impl Candidacy {
    pub(super) fn into_request(self) -> VoteRequest<TypeConfig> {
        VoteRequest {
            vote: self.vote,
            last_log_id: self.last_log_id,
            leadership_transfer_from: self.leadership_transfer_from,
        }
    }
}
