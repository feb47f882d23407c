//! How far a client is behind the minimum rate, in one direction of its connection.
//!
//! The lag grows while the task waits for the client, and each byte reduces it. It never falls below
//! zero, so a fast start does not allow a long pause later.
use std::time::Duration;

use tokio::time::Instant;

use crate::limits::HTTP_BYTES_PER_SECOND_MIN;

#[derive(Default)]
pub(super) struct Lag {
    /// The lag before the current wait.
    earlier: Duration,
    waiting_since: Option<Instant>,
}

impl Lag {
    pub(super) fn start_waiting(&mut self) {
        self.waiting_since.get_or_insert_with(Instant::now);
    }

    pub(super) fn stop_waiting(&mut self) {
        self.earlier = self.total();
        self.waiting_since = None;
    }

    /// Reduces the lag. This does not end a wait, because a guest can get nothing from these bytes.
    pub(super) fn transferred(&mut self, bytes: usize) {
        let allowed = Duration::from_secs(bytes as u64) / HTTP_BYTES_PER_SECOND_MIN;
        self.earlier = self.total().saturating_sub(allowed);
        self.waiting_since = self.waiting_since.map(|_| Instant::now());
    }

    /// Returns the lag if the task is waiting for the client now.
    pub(super) fn while_waiting(&self) -> Option<Duration> {
        self.waiting_since.map(|_| self.total())
    }

    fn total(&self) -> Duration {
        let current = self.waiting_since.map(|since| since.elapsed());
        self.earlier + current.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: usize = HTTP_BYTES_PER_SECOND_MIN as usize;

    /// Returns the lag of a client that transfers these numbers of bytes, one after each second.
    async fn lag_ms(transfers: &[usize]) -> u128 {
        let mut lag = Lag::default();
        for bytes in transfers {
            lag.start_waiting();
            tokio::time::advance(Duration::from_secs(1)).await;
            lag.stop_waiting();
            lag.transferred(*bytes);
        }
        lag.total().as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_client_below_the_minimum_rate_lags() {
        assert_eq!(lag_ms(&[RATE; 10]).await, 0);
        assert_eq!(lag_ms(&[RATE / 2; 10]).await, 5_000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_can_catch_up_but_cannot_get_ahead() {
        assert_eq!(lag_ms(&[0, 0, 100 * RATE]).await, 0);
        assert_eq!(lag_ms(&[100 * RATE, 0, 0]).await, 2_000);
    }
}
