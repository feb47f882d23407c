//! Lets a change confirm the read on which it is based, so that both need only one round of the managers.
//!
//! A read asks a majority only to rule out that a later leader has acknowledged something. The commit of an entry
//! proves the same, if the entry has the term of the read and was appended after it:
//!
//! ```text
//! leader of term T:   read its state ... append entry (T) ... committed
//! ```
//!
//! An entry of a later term that was committed before the read would come before this one in the log. But terms never
//! decrease along the log. So the state had everything that was acknowledged, whatever the clocks say.
//!
//! The command is therefore proposed only in that term, and never repeated at another leader. An answer without a
//! commit proves nothing. The caller must then decide again, after [`Cluster::read`].
use std::time::Duration;

use minicloud_core::command::{Applied, Command, Request};
use minicloud_core::id::Index;
use minicloud_core::limits::REQUEST_ANSWERS_MAX;
use minicloud_core::state::ClusterState;
use openraft::raft::linearizable_read::LinearizerOption;
use tokio::time::{Instant, timeout};

use super::propose::{Failed, Repeat};
use super::{Cluster, ProposeError};
use crate::limits::{PROPOSE_TIMEOUT, UNCONFIRMED_READ_AGE_MAX};
use crate::raft::LeaderTerm;

/// Stands for a state that is current if a command is committed with it.
pub struct Unconfirmed {
    term: LeaderTerm,
    index: Index,
}

impl Cluster {
    /// Returns the state of the leader without asking the others. Returns `None` on a follower, and on a leader that
    /// may have lost its majority, because the fate of its entry would be unknown.
    pub async fn read_unconfirmed(&self) -> Option<(ClusterState, Unconfirmed)> {
        if !self.is_leader() {
            return None;
        }

        let raft = &self.shared.raft;
        let option = LinearizerOption::new(Some(UNCONFIRMED_READ_AGE_MAX), false);
        let option = option.with_wait_timeout(Duration::ZERO);
        let has_applied = async {
            let linearizer = raft.get_local_read_linearizer(option).await.ok()?;
            linearizer.await_ready(raft).await.ok()
        };
        let waiting = self.while_running(timeout(UNCONFIRMED_READ_AGE_MAX, has_applied));
        let ready = waiting.await.ok()?.ok()??;

        let term = *ready.noop_log_id().committed_leader_id();
        let state = self.state();
        let index = state.index;
        Some((state, Unconfirmed { term, index }))
    }

    /// Proposes a command that is based on such a state. Returns `None` if it is not applied, and never will be.
    pub async fn propose_confirming(
        &self,
        read: Unconfirmed,
        command: Command,
    ) -> Result<Option<Applied>, ProposeError> {
        let request = self.request(command);
        match self.logged(&request, self.confirm(read, &request)).await {
            Ok(applied) => Ok(Some(applied)),
            Err(Unapplied::Never) => Ok(None),
            Err(Unapplied::Failed(error)) => Err(error),
        }
    }

    async fn confirm(&self, read: Unconfirmed, request: &Request) -> Result<Applied, Unapplied> {
        self.check_request(request)?;
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        let failed = match self.write(request.clone(), Some(read.term), deadline).await {
            Ok(outcome) => return Ok(outcome.map_err(ProposeError::from)?),
            Err(Failed::NotDone(_)) => return Err(Unapplied::Never),
            Err(failed) => failed,
        };

        let repeat = request.key.map_or(Repeat::IfNotDone, |_| Repeat::Always);
        if let Err(error) = self.retry(deadline, repeat).after(failed).await {
            return Err(self.explain_after(error, deadline).await.into());
        }

        // The term has ended. A later leader answers reads only after it has committed an entry of its own, and no
        // entry of this term can follow that one.
        let state = self
            .read_until(deadline)
            .await
            .map_err(|error| match error {
                ProposeError::Unavailable(reason) => ProposeError::Unknown(reason),
                error => error,
            })?;
        match request.key.and_then(|key| state.answers.get(&key)) {
            Some(answer) => Ok(answer.outcome.clone().map_err(ProposeError::from)?),
            None if state.index.0 - read.index.0 < REQUEST_ANSWERS_MAX as u64 => {
                Err(Unapplied::Never)
            }
            None => Err(ProposeError::Unknown(
                "the leader has changed, and its answer is no longer kept".into(),
            )
            .into()),
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum Unapplied {
    #[error("the leader has changed")]
    Never,
    #[error(transparent)]
    Failed(#[from] ProposeError),
}
