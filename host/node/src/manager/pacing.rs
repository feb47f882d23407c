//! Pauses that keep a loop from using a whole core.
use std::time::Duration;

use minicloud_core::state::ClusterState;
use tokio::time::{Instant, sleep};

use crate::limits::{
    PLAN_INTERVAL_MAX, PLAN_INTERVAL_MIN, ROUND_PAUSE_MAX, ROUND_PAUSE_MIN, VIEW_PAUSE_MAX,
    VIEW_PAUSE_PER_NODE,
};

/// A full plan needs about 2 µs for each row, so these plans get a thousandth of a core.
const PLAN_INTERVAL_PER_ROW: Duration = Duration::from_millis(2);

/// Pauses for as long as the round since `started` took. There is no pause after a quick round, and
/// most rounds are quick. The next round handles everything that changed during the pause.
pub(crate) async fn pause_between_rounds(started: Instant) {
    pause(started.elapsed().min(ROUND_PAUSE_MAX)).await;
}

/// The same for the dispatcher, whose sessions continue the work of a round.
pub(crate) async fn pause_between_views(started: Instant, nodes: usize) {
    let for_sessions = times(VIEW_PAUSE_PER_NODE, nodes).min(VIEW_PAUSE_MAX);
    pause(started.elapsed().min(ROUND_PAUSE_MAX).max(for_sessions)).await;
}

/// Returns the time between two plans that visit every row.
pub(crate) fn interval_of_full_plans(state: &ClusterState) -> Duration {
    let rows = state.services.len() + state.tasks.len() + state.volumes.len();
    times(PLAN_INTERVAL_PER_ROW, rows).clamp(PLAN_INTERVAL_MIN, PLAN_INTERVAL_MAX)
}

async fn pause(duration: Duration) {
    if duration >= ROUND_PAUSE_MIN {
        sleep(duration).await;
    }
}

fn times(duration: Duration, count: usize) -> Duration {
    duration.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}
