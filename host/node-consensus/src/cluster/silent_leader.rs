//! Decides how long a follower waits for a silent leader.
//!
//! A follower normally waits for the lease of the leader and for an election timeout, because a silent leader may only
//! be short of CPU time. In a large cluster, it also waits for the slack. If the machine of the leader reports that its
//! port is closed, the lease is enough. In both cases, the voters stand one after the other, so that they do not split
//! the votes.
//!
//! This only changes when an election starts. A wrong report costs at most one election: openraft still respects the
//! lease, asks for pre-votes, and decides who wins.
use std::sync::Weak;
use std::time::Duration;

use openraft::async_runtime::Instant as _;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::debug;

use super::pause::Pause;
use super::{Cluster, Leadership, Shared};
use crate::limits::EARLY_ELECTION_STEP;

/// Returns when consensus has ended.
pub(super) async fn time_elections(
    shared: Weak<Shared>,
    mut leadership: watch::Receiver<Leadership>,
    (timeout_min, lease): (Duration, Duration),
) {
    let follows = |now: &Leadership| now.leader.is_some() && !now.leading;
    // The leases of the other followers end at almost the same time.
    let silence_min = lease + EARLY_ELECTION_STEP / 4;
    let mut pause = None;

    loop {
        if !follows(&leadership.borrow()) {
            pause = None;
            if leadership.wait_for(follows).await.is_err() {
                return;
            }
        }

        let Some(cluster) = shared.upgrade().map(|shared| Cluster { shared }) else {
            return;
        };
        let silence = cluster.silence().await.unwrap_or(Duration::MAX);

        let patience = cluster
            .patience(lease + timeout_min)
            .saturating_sub(silence);
        if patience.is_zero() {
            pause = None;
        } else if pause.is_none() {
            pause = Pause::of_elections(&cluster.shared);
        }

        let began = Instant::now();
        let mut wait = silence_min.saturating_sub(silence);
        if wait.is_zero() {
            cluster.stand_if_leader_has_ended(silence_min).await;
            wait = if patience.is_zero() {
                lease
            } else {
                patience.min(lease)
            };
        }

        drop(cluster);
        sleep_until(began + wait).await;
    }
}

impl Cluster {
    /// Returns the silence after which openraft may start an election. It is zero in a small cluster.
    fn patience(&self, without_slack: Duration) -> Duration {
        match self.shared.slack.get() {
            Duration::ZERO => Duration::ZERO,
            slack => without_slack + slack + self.turn(),
        }
    }

    /// Returns how long this node waits for the followers that stand before it.
    fn turn(&self) -> Duration {
        let leader = self.shared.leadership.borrow().leader;
        let local = self.shared.peers.local().node();

        let voters = self.voters().into_iter();
        let earlier = voters.filter(|voter| Some(*voter) != leader && *voter < local);
        EARLY_ELECTION_STEP * earlier.count() as u32
    }

    async fn stand_if_leader_has_ended(&self, silence_min: Duration) {
        let Shared { peers, raft, .. } = &*self.shared;
        let Some(leader) = self.shared.leadership.borrow().leader else {
            return;
        };
        if !self.votes() || !peers.is_closed(leader).await {
            return;
        }
        sleep(self.turn()).await;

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
