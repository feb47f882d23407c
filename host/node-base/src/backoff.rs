//! Delays between attempts that fail.
use std::time::Duration;

/// The delays before the next attempts. Each one is twice as long as the one before it, up to a
/// maximum.
pub struct Backoff {
    first: Duration,
    max: Duration,
    next: Duration,
    jitter: Option<Jitter>,
}

struct Jitter {
    percent: u32,
    random: Box<dyn Fn() -> u64 + Send + Sync>,
}

impl Backoff {
    pub fn new(first: Duration, max: Duration) -> Backoff {
        Backoff {
            first,
            max,
            next: first,
            jitter: None,
        }
    }

    /// Makes each delay up to `percent` percent shorter or longer, even the maximum delay. `random`
    /// returns a random number for each delay.
    pub fn with_jitter(
        self,
        percent: u32,
        random: impl Fn() -> u64 + Send + Sync + 'static,
    ) -> Backoff {
        let jitter = Jitter {
            percent,
            random: Box::new(random),
        };
        Backoff {
            jitter: Some(jitter),
            ..self
        }
    }

    /// Returns how long to wait after an attempt that failed.
    pub fn next_delay(&mut self) -> Duration {
        let delay = self.next;
        self.next = (delay * 2).min(self.max);

        match &self.jitter {
            Some(jitter) => jittered(delay, jitter.percent, (jitter.random)()),
            None => delay,
        }
    }

    /// Starts again with the first delay, after an attempt that succeeded.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}

/// Makes the duration up to `percent` percent shorter or longer, depending on a random number.
pub fn jittered(duration: Duration, percent: u32, random: u64) -> Duration {
    let permille = 1_000 - 10 * percent + (random % u64::from(20 * percent + 1)) as u32;
    duration * permille / 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backoff(first_ms: u64, max_ms: u64) -> Backoff {
        Backoff::new(
            Duration::from_millis(first_ms),
            Duration::from_millis(max_ms),
        )
    }

    /// Returns the next delays in milliseconds.
    fn delays_ms(backoff: &mut Backoff, count: usize) -> Vec<u128> {
        (0..count)
            .map(|_| backoff.next_delay().as_millis())
            .collect()
    }

    #[test]
    fn delays_double_up_to_the_maximum() {
        let mut backoff = backoff(50, 300);
        assert_eq!(delays_ms(&mut backoff, 5), [50, 100, 200, 300, 300]);
    }

    #[test]
    fn a_reset_starts_again_with_the_first_delay() {
        let mut backoff = backoff(50, 300);
        delays_ms(&mut backoff, 3);

        backoff.reset();
        assert_eq!(delays_ms(&mut backoff, 2), [50, 100]);
    }

    #[test]
    fn jitter_changes_delays_but_not_how_they_grow() {
        // A jitter of 50 percent chooses one of 1001 factors, from 0.5 to 1.5.
        for (random, expected) in [
            (0, [50, 100, 150]),
            (500, [100, 200, 300]),
            (1_000, [150, 300, 450]),
        ] {
            let mut backoff = backoff(100, 300).with_jitter(50, move || random);
            let delays = delays_ms(&mut backoff, 3);
            assert_eq!(delays, expected, "with the random number {random}");
        }
    }
}
