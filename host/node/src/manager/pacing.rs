//! Pauses and timeouts that keep the leader from being overloaded.
use std::time::Duration;

use minicloud_core::state::ClusterState;
use tokio::time::{Instant, sleep};

use crate::limits::{
    PLAN_INTERVAL_MAX, PLAN_INTERVAL_MIN, REPORT_PAUSE_MAX, ROUND_PAUSE_MAX, ROUND_PAUSE_MIN,
    SESSION_SLACK_FREE_NODES, SESSION_SLACK_MAX, SESSION_SLACK_PER_NODE, STANDBY_INTERVAL_MIN,
    VIEW_PAUSE_MAX, VIEW_PAUSE_PER_NODE,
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

/// Pauses for at least `least`, and so long that a watch of a large service gets a tenth of its thread. The
/// thread also answers heartbeats.
pub(crate) async fn pause_between_reports(started: Instant, least: Duration) {
    pause(times(started.elapsed(), 9).clamp(least, REPORT_PAUSE_MAX)).await;
}

/// Returns the time between two plans that visit every row.
pub(crate) fn interval_of_full_plans(state: &ClusterState) -> Duration {
    let rows = state.services.len() + state.tasks.len() + state.volumes.len();
    times(PLAN_INTERVAL_PER_ROW, rows).clamp(PLAN_INTERVAL_MIN, PLAN_INTERVAL_MAX)
}

/// Returns the time between two choices of the nodes that compile images ahead.
pub(crate) fn interval_of_standby(state: &ClusterState) -> Duration {
    let rows = state.services.len() + state.tasks.len();
    times(PLAN_INTERVAL_PER_ROW, rows).max(STANDBY_INTERVAL_MIN)
}

/// Returns how much longer the leader and its nodes wait for each other in a cluster of this size.
pub(crate) fn session_slack(nodes: usize) -> Duration {
    let further = nodes.saturating_sub(SESSION_SLACK_FREE_NODES);
    times(SESSION_SLACK_PER_NODE, further).min(SESSION_SLACK_MAX)
}

async fn pause(duration: Duration) {
    if duration >= ROUND_PAUSE_MIN {
        sleep(duration).await;
    }
}

fn times(duration: Duration, count: usize) -> Duration {
    duration.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}
