//! Points in time. Nothing here reads a clock.
use std::ops::{Add, Sub};
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Milliseconds since the Unix epoch. The times in the state come from the clock of the manager
/// that was the leader.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(transparent)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// The time since `earlier`, or zero if the clock went back.
    pub fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }

    /// The time between two events. The later one can have the earlier time if a clock was corrected
    /// in between, or if another manager recorded it.
    pub fn distance(self, other: Timestamp) -> Duration {
        Duration::from_millis(self.0.abs_diff(other.0))
    }
}

impl Add<Duration> for Timestamp {
    type Output = Timestamp;

    fn add(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_add(millis(duration)))
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Timestamp;

    fn sub(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_sub(millis(duration)))
    }
}

/// The clock of the leader.
#[derive(Clone, Copy, Debug)]
pub struct LeaderClock {
    pub now: Timestamp,
    /// How long this manager has been the leader.
    pub leading_for: Duration,
}

impl LeaderClock {
    /// Returns the time since an event in the state, or since the election of this leader if that
    /// was later.
    ///
    /// An earlier leader had another clock, so the time between its events and now is unknown. It
    /// may also have missed what happened since then.
    pub fn since(&self, event: Timestamp) -> Duration {
        self.age(event).min(self.leading_for)
    }

    /// Estimates the time since an event, even if it was before the election. Use this where an old event
    /// must not look new.
    pub fn age(&self, event: Timestamp) -> Duration {
        if event > self.now {
            self.leading_for
        } else {
            self.now.since(event)
        }
    }

    /// Returns how much is left of a delay that began at `start` and ends at `end`.
    pub fn remaining(&self, start: Timestamp, end: Timestamp) -> Duration {
        end.since(start).saturating_sub(self.since(start))
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_before_the_election_counts_from_the_election() {
        let clock = LeaderClock {
            now: Timestamp(10_000),
            leading_for: Duration::from_millis(300),
        };
        assert_eq!(clock.since(Timestamp(9_900)), Duration::from_millis(100));
        assert_eq!(clock.since(Timestamp(9_000)), Duration::from_millis(300));
        assert_eq!(
            clock.since(Timestamp(600_000)),
            Duration::from_millis(300),
            "the clock of an earlier leader was ahead"
        );

        let start = Timestamp(600_000);
        let remaining = clock.remaining(start, start + Duration::from_secs(2));
        assert_eq!(remaining, Duration::from_millis(1_700));
        let remaining = clock.remaining(start, start + Duration::from_millis(200));
        assert_eq!(remaining, Duration::ZERO);
    }
}
