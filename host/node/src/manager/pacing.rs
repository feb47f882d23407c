//! Pauses that keep a loop from using a whole core.
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::limits::{PLAN_INTERVAL_MAX, PLAN_INTERVAL_MIN, ROUND_PAUSE_MAX, ROUND_PAUSE_MIN};

/// Plans without a change of the state get a thousandth of a core.
const IDLE_PLAN_FACTOR: u32 = 1_000;

/// Pauses for as long as the round since `started` took. There is no pause after a quick round, and
/// most rounds are quick. The next round handles everything that changed during the pause.
pub(crate) async fn pause_between_rounds(started: Instant) {
    let took = started.elapsed();
    if took >= ROUND_PAUSE_MIN {
        sleep(took.min(ROUND_PAUSE_MAX)).await;
    }
}

/// Returns when to plan again without a change of the state, after an empty plan that took this long.
pub(crate) fn interval_of_idle_plans(took: Duration) -> Duration {
    (took * IDLE_PLAN_FACTOR).clamp(PLAN_INTERVAL_MIN, PLAN_INTERVAL_MAX)
}
