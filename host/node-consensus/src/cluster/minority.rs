//! Pauses the heartbeats of a leader that reaches only a minority.
//!
//! A follower grants no vote while it receives heartbeats, but the other managers may need its vote. After each pause,
//! the leader sends them again, in case nobody could be elected.
//!
//! A leader that reaches nobody needs no pause, because each heartbeat waits for the answer to the previous one.
use std::sync::Weak;
use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::leadership::{reachable, reaches_majority};
use super::pause::Pause;
use super::{Leadership, Shared};

/// Returns when consensus has ended.
pub(super) async fn release_followers(
    shared: Weak<Shared>,
    mut leadership: watch::Receiver<Leadership>,
    heartbeat_timeout: Duration,
) {
    while leadership
        .wait_for(|now| now.leader.is_none())
        .await
        .is_ok()
    {
        let Some(shared) = shared.upgrade() else {
            return;
        };
        let slack = shared.slack.get();
        let pause = leads_minority(&shared, slack).then(|| Pause::of_heartbeats(&shared));
        drop(shared);

        if let Some(_pause) = pause {
            debug!("this leader reaches only a minority; pausing its heartbeats");
            let elected = leadership.wait_for(|now| now.leader.is_some());
            let _ = timeout(heartbeat_timeout + slack, elected).await;
        }
        sleep(heartbeat_timeout).await;
    }
}

fn leads_minority(shared: &Shared, slack: Duration) -> bool {
    let metrics = shared.raft.metrics().borrow_watched().clone();

    metrics.state == ServerState::Leader
        && reachable(&metrics, slack).len() > 1
        && !reaches_majority(&metrics, slack)
}
