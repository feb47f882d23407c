//! Decides whether a task is busy. Its turns, its file-system calls and its network traffic count.
//!
//! Like a CPU limit, the load is a virtual clock. Work advances it by a multiple of its CPU time, and the
//! task is busy while the clock is far ahead of real time. While the task waits for a thread, the clock
//! keeps its lead. Otherwise none of many spinning tasks would get enough CPU time to be busy.
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::limits::{BUSY_BURST, BUSY_LINGER, BUSY_SHARE, BUSY_SHARE_SHORT_TURNS, TURN_MIN};

/// How far the clock can be ahead before the task is busy.
const LEAD_MAX: Duration = BUSY_BURST.saturating_mul(BUSY_SHARE);

#[derive(Default)]
pub struct Load {
    /// `None` until the task works for the first time.
    clock: Mutex<Option<Clock>>,
}

#[derive(Clone, Copy)]
struct Clock {
    /// The end of the last work.
    at: Instant,
    /// How far the clock was ahead of real time then.
    lead: Duration,
}

/// A turn, as far as it concerns the load.
pub struct Work {
    /// Since when the guest wanted a thread.
    pub ready_at: Instant,
    pub ended_at: Instant,
    pub used: Duration,
    /// The CPU time that does not count. It can belong to earlier turns.
    pub credit: Duration,
}

impl Load {
    /// Counts CPU time that the task has just used outside its turns.
    pub fn add(&self, used: Duration) {
        let now = Instant::now();
        let began = now.checked_sub(used).unwrap_or(now);
        self.advance(began, now, used * (BUSY_SHARE - 1), Duration::ZERO);
    }

    pub fn add_turn(&self, work: &Work) {
        let share = if work.used < TURN_MIN {
            BUSY_SHARE_SHORT_TURNS
        } else {
            BUSY_SHARE
        };
        let (gain, loss) = (work.used * (share - 1), work.credit * (BUSY_SHARE - 1));
        self.advance(work.ready_at, work.ended_at, gain, loss);
    }

    pub fn is_high(&self) -> bool {
        self.is_high_at(Instant::now())
    }

    /// Changes the lead that the clock had at `began`.
    fn advance(&self, began: Instant, now: Instant, gain: Duration, loss: Duration) {
        let mut clock = self.clock.lock();
        let lead = clock.map_or(Duration::ZERO, |clock| clock.lead_at(began));

        let lead = (lead + gain)
            .saturating_sub(loss)
            .min(LEAD_MAX + BUSY_LINGER);
        *clock = Some(Clock { at: now, lead });
    }

    pub fn is_high_at(&self, now: Instant) -> bool {
        self.clock
            .lock()
            .is_some_and(|clock| clock.lead_at(now) > LEAD_MAX)
    }
}

impl Clock {
    fn lead_at(self, time: Instant) -> Duration {
        self.lead
            .saturating_sub(time.saturating_duration_since(self.at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of each turn of a task, in microseconds.
    #[derive(Default)]
    struct Pattern {
        rests: u64,
        queues: u64,
        computes: u64,
        credit: u64,
    }

    fn turns_until_busy(pattern: Pattern) -> Option<u32> {
        let micros = Duration::from_micros;
        let (load, mut now) = (Load::default(), Instant::now());
        for turns in 1..1_000 {
            let ready_at = now + micros(pattern.rests);
            now = ready_at + micros(pattern.queues + pattern.computes);
            load.add_turn(&Work {
                ready_at,
                ended_at: now,
                used: micros(pattern.computes),
                credit: micros(pattern.credit),
            });

            if load.is_high_at(now) {
                return Some(turns);
            }
        }
        None
    }

    fn computes(computes: u64) -> Pattern {
        Pattern {
            computes,
            ..Pattern::default()
        }
    }

    #[test]
    fn a_spinning_task_is_busy_after_three_turns_however_long_it_waits_for_them() {
        for queues in [0, 100_000] {
            assert_eq!(
                turns_until_busy(Pattern {
                    queues,
                    ..computes(1_000)
                }),
                Some(3)
            );
        }
    }

    #[test]
    fn only_long_pauses_keep_a_task_from_being_busy() {
        let is_busy = |turn, rests| {
            turns_until_busy(Pattern {
                rests,
                ..computes(turn)
            })
            .is_some()
        };
        assert!(is_busy(1_000, 2_000) && !is_busy(1_000, 3_000));
        assert!(is_busy(250, 100) && !is_busy(250, 250));
    }

    #[test]
    fn short_requests_do_not_make_a_task_busy() {
        assert_eq!(
            turns_until_busy(Pattern {
                credit: 1_000,
                ..computes(1_000)
            }),
            None
        );
    }

    #[test]
    fn a_task_is_no_longer_busy_soon_after_its_work() {
        let (load, before) = (Load::default(), Instant::now());
        load.add(Duration::from_secs(1));

        assert!(load.is_high_at(before + BUSY_LINGER / 2));
        assert!(!load.is_high_at(Instant::now() + BUSY_LINGER));
    }
}
