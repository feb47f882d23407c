//! Starts an election early if the process of the leader has ended.
//!
//! A follower normally waits for the lease of the leader and for an election timeout, because a silent leader may only
//! be short of CPU time. If the machine of the leader reports that its port is closed, the lease is enough. The voters
//! then stand one after the other, so that they do not split the votes.
//!
//! This only changes when an election starts. A wrong report costs at most one election: openraft still respects the
//! lease, asks for pre-votes, and decides who wins.
use std::sync::Weak;
use std::time::Duration;

use openraft::async_runtime::Instant as _;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::debug;

use super::{Cluster, Leadership, Shared};
use crate::limits::EARLY_ELECTION_STEP;

/// Returns when consensus has ended.
pub(super) async fn replace_ended_leaders(
    shared: Weak<Shared>,
    mut leadership: watch::Receiver<Leadership>,
    lease: Duration,
) {
    let follows = |now: &Leadership| now.leader.is_some() && !now.leading;
    while leadership.wait_for(follows).await.is_ok() {
        let Some(cluster) = shared.upgrade().map(|shared| Cluster { shared }) else {
            return;
        };

        // The leases of the other followers end at almost the same time.
        let silence_min = lease + EARLY_ELECTION_STEP / 4;
        let pause = match cluster.silence().await {
            Some(silence) if silence < silence_min => silence_min - silence,
            _ => {
                cluster.stand_if_leader_has_ended(silence_min).await;
                lease
            }
        };

        drop(cluster);
        sleep(pause).await;
    }
}

impl Cluster {
    async fn stand_if_leader_has_ended(&self, silence_min: Duration) {
        let Shared {
            peers,
            raft,
            leadership,
            ..
        } = &*self.shared;
        let known = *leadership.borrow();
        let (Some(leader), local) = (known.leader, peers.local().node()) else {
            return;
        };
        if !self.votes() || !peers.is_closed(leader).await {
            return;
        }

        let earlier = self
            .voters()
            .into_iter()
            .filter(|voter| *voter != leader && *voter < local);
        sleep(EARLY_ELECTION_STEP * earlier.count() as u32).await;

        // A vote for an earlier candidate ends the silence too.
        if self
            .silence()
            .await
            .is_some_and(|silence| silence >= silence_min)
        {
            debug!(%leader, "the port of the leader is closed; standing for election");
            let with_pre_vote = true;
            let _ = raft.trigger().elect(with_pre_vote).await;
        }
    }

    /// The time since this node has last heard from a leader, or has voted.
    async fn silence(&self) -> Option<Duration> {
        let heard = self
            .shared
            .raft
            .with_raft_state(|state| state.vote_last_modified());
        Some(self.while_running(heard).await.ok()?.ok()??.elapsed())
    }
}
