//! Notices that the cluster has lost its quorum, and says what to do about it.
//!
//! Proposals and reads have a timeout. A request that waits for a change of the state has none, because
//! the change can take any time. It uses [`Cluster::quorum_lost`] instead.
use futures::future::join_all;
use tokio::time::{Instant, sleep};

use super::{Cluster, ProposeError};
use crate::limits::{PROPOSE_RETRY_DELAY, QUORUM_CHECK, QUORUM_FAILURES_MAX};

impl Cluster {
    /// Returns when several reads in a row have failed. Elections take much less time.
    pub async fn quorum_lost(&self) -> ProposeError {
        let mut failures = 0;
        loop {
            sleep(QUORUM_CHECK).await;
            match self.read().await {
                Ok(_) => failures = 0,
                Err(error) if failures + 1 >= QUORUM_FAILURES_MAX => return error,
                Err(_) => failures += 1,
            }
        }
    }

    /// Replaces the reason in an error with a better one, if there is one. Asks the other managers only
    /// if the request has reached its deadline, because this takes time.
    pub(super) async fn explain_after(
        &self,
        error: ProposeError,
        deadline: Instant,
    ) -> ProposeError {
        let missing = async {
            if Instant::now() + PROPOSE_RETRY_DELAY < deadline || self.shared.ended.is_cancelled() {
                return None;
            }
            self.missing_quorum().await
        };

        match tokio::join!(self.explain(error), missing) {
            (ProposeError::Unavailable(_), Some(reason)) => ProposeError::Unavailable(reason),
            (ProposeError::Unknown(_), Some(reason)) => ProposeError::Unknown(reason),
            (error, _) => error,
        }
    }

    /// If half of the managers or more do not answer, returns a text that names them.
    async fn missing_quorum(&self) -> Option<String> {
        let local = self.shared.peers.local().node();
        let voters = self.voters();
        let others: Vec<_> = voters.iter().filter(|voter| **voter != local).collect();
        let answers = join_all(others.iter().map(|other| self.room_of(**other))).await;

        let mut silent = Vec::new();
        for (other, answer) in others.into_iter().zip(answers) {
            if answer.is_none() {
                silent.push(self.name(*other));
            }
        }
        if silent.is_empty() || silent.len() * 2 < voters.len() {
            return None;
        }

        let problem = self.shared.peers.problems().into_iter().next();
        let advice = problem.unwrap_or_else(|| {
            "check the network, and run 'minicloud start' there; for managers that are lost for good, see 'minicloud recover --help'".to_owned()
        });
        Some(format!(
            "there is no quorum, because this manager cannot reach {}; {advice}",
            silent.join(" and ")
        ))
    }
}
