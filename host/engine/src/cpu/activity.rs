//! Remembers in which of the last ticks guests have run, and says whether the node is under load.
use std::time::Instant;

use crate::limits::{LOADED_TICKS_MIN, TICK};

#[derive(Default)]
pub(super) struct Activity {
    /// One bit for each tick, which is set if a guest has run. The lowest one is that of `last_run`.
    ticks: u128,
    last_run: Option<Instant>,
}

impl Activity {
    /// Notes that a guest has run in the tick that has just ended.
    pub(super) fn note_run(&mut self, now: Instant) {
        self.ticks = self.ticks_at(now) | 1;
        self.last_run = Some(now);
    }

    pub(super) fn is_under_load(&self, now: Instant) -> bool {
        self.ticks_at(now).count_ones() >= LOADED_TICKS_MIN
    }

    fn ticks_at(&self, now: Instant) -> u128 {
        let pause = now.saturating_duration_since(self.last_run.unwrap_or(now));
        self.ticks
            .unbounded_shl(pause.div_duration_f64(TICK) as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_runs(count: u32, ticks_apart: u32) -> (Activity, Instant) {
        let (mut activity, mut now) = (Activity::default(), Instant::now());
        for _ in 0..count {
            now += TICK * ticks_apart;
            activity.note_run(now);
        }
        (activity, now)
    }

    #[test]
    fn a_load_outlasts_only_a_short_pause() {
        let (activity, now) = after_runs(200, 1);
        assert!(activity.is_under_load(now + TICK * 20));
        assert!(!activity.is_under_load(now + TICK * 100));
        assert!(!activity.is_under_load(now + TICK * u32::MAX * 2));
    }

    #[test]
    fn rare_requests_and_a_short_burst_are_no_load() {
        for (activity, now) in [after_runs(0, 1), after_runs(1_000, 5), after_runs(20, 1)] {
            assert!(!activity.is_under_load(now));
        }
    }
}
