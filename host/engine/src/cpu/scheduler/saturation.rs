//! Decides whether a guest is saturated: short requests fill many of its turns in a row.
use std::time::Instant;

use crate::limits::{SATURATED_GAP_MAX, SATURATED_LINGER, SATURATED_TURNS};

#[derive(Default)]
pub(super) struct Saturation {
    full_turns: u32,
    last_full_turn: Option<Instant>,
}

impl Saturation {
    pub(super) fn add_full_turn(&mut self, now: Instant) {
        if !self.continues_at(now) {
            self.full_turns = 0;
        }
        self.full_turns = self.full_turns.saturating_add(1);
        self.last_full_turn = Some(now);
    }

    pub(super) fn is_high_at(&self, now: Instant) -> bool {
        self.full_turns >= SATURATED_TURNS && self.continues_at(now)
    }

    fn continues_at(&self, now: Instant) -> bool {
        let gap_max = match self.full_turns {
            ..SATURATED_TURNS => SATURATED_GAP_MAX,
            _ => SATURATED_LINGER,
        };
        self.last_full_turn
            .is_some_and(|last| now.saturating_duration_since(last) <= gap_max)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn after_full_turns(gap: Duration) -> (Saturation, Instant) {
        let (mut saturation, mut now) = (Saturation::default(), Instant::now());
        for _ in 0..SATURATED_TURNS {
            assert!(!saturation.is_high_at(now));
            now += gap;
            saturation.add_full_turn(now);
        }
        (saturation, now)
    }

    #[test]
    fn occasional_full_turns_do_not_saturate_a_guest() {
        let (saturation, now) = after_full_turns(2 * SATURATED_GAP_MAX);
        assert!(!saturation.is_high_at(now));
    }

    #[test]
    fn a_guest_stays_saturated_during_a_short_pause() {
        let (saturation, now) = after_full_turns(SATURATED_GAP_MAX);
        assert!(saturation.is_high_at(now + SATURATED_LINGER));
        assert!(!saturation.is_high_at(now + 2 * SATURATED_LINGER));
    }
}
