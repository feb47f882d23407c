//! Transfers the leadership to another manager.
use minicloud_core::id::NodeId;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, timeout};
use tracing::warn;

use super::forward::Call;
use super::propose::{Failed, Repeat};
use super::{Cluster, ProposeError};
use crate::limits::{PROPOSE_TIMEOUT, TRANSFER_TIMEOUT};

impl Cluster {
    /// Makes another voter the leader. Does nothing if the leader reaches no other voter.
    pub async fn transfer_leadership(&self) -> Result<(), ProposeError> {
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        let mut retry = self.retry(deadline, Repeat::Always);
        loop {
            let tried = if self.is_leader() {
                self.transfer_between_changes().await
            } else {
                self.call_leader(&Call::TransferLeadership, deadline).await
            };

            match tried {
                Ok(()) => return Ok(()),
                Err(failed) => retry.after(failed).await?,
            }
        }
    }

    /// Like [`Cluster::transfer_as_leader`], but first waits until no change of the membership is
    /// in progress. If this node stopped during such a change, the others might have no quorum.
    pub(super) async fn transfer_between_changes(&self) -> Result<(), Failed> {
        let _no_change = timeout(PROPOSE_TIMEOUT, self.shared.membership.lock()).await;
        self.transfer_as_leader().await
    }

    /// Transfers leadership to the reachable voter with the longest log. Does nothing if this node
    /// is not the leader, or if it reaches no other voter.
    pub(super) async fn transfer_as_leader(&self) -> Result<(), Failed> {
        if !self.is_leader() {
            return Ok(());
        }
        match self.successors().first() {
            Some(successor) => self.transfer_to(*successor).await,
            None => Ok(()),
        }
    }

    /// Transfers leadership to this voter. The voter must be reachable, because this leader accepts
    /// no more changes.
    pub(super) async fn transfer_to(&self, successor: NodeId) -> Result<(), Failed> {
        let mut leadership = self.leadership();
        self.shared
            .raft
            .trigger()
            .transfer_leader(successor)
            .await
            .map_err(|error| Failed::NotDone(error.to_string()))?;

        let transferred = leadership.wait_for(|now| !now.leading && now.leader.is_some());
        match timeout(TRANSFER_TIMEOUT, transferred).await {
            Ok(Ok(_)) => Ok(()),
            _ => {
                warn!(%successor, "the successor did not become the leader");
                Err(Failed::NotDone(format!(
                    "manager {successor} did not become the leader"
                )))
            }
        }
    }

    /// Returns the other reachable voters. The one with the longest log comes first.
    pub(super) fn successors(&self) -> Vec<NodeId> {
        let local = self.shared.peers.local().node();
        let metrics = self.shared.raft.metrics().borrow_watched().clone();
        let replication = metrics.replication.unwrap_or_default();

        let mut successors = Vec::new();
        for manager in self.local_managers() {
            if !manager.voter || !manager.reachable || manager.node == local {
                continue;
            }

            let received = replication.get(&manager.node).copied().flatten();
            let last_index = received.map(|id| id.index());
            successors.push((last_index, manager.node));
        }
        successors.sort_unstable_by(|a, b| b.cmp(a));
        successors.into_iter().map(|(_, node)| node).collect()
    }
}
