//! Congestion control: CUBIC, with a lower limit for its window while few packets are lost.
//!
//! CUBIC takes each loss for congestion. With a round trip of 60 ms and 1 % of random loss, it sends 250 kB/s. An image
//! would then need minutes, and a copy of a volume would fall behind. Like BBR, this tolerates a little loss, but only
//! up to a modest rate. A path that cannot carry this rate loses more, and then CUBIC alone decides.
use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quinn::congestion::{Controller, ControllerFactory, CubicConfig};
use quinn_proto::RttEstimator;

use crate::limits::{LOSS_MEMORY_BYTES, LOSS_TOLERATED_PERCENT, LOSSY_PATH_BYTES_PER_SECOND};

pub(super) struct Factory;

struct LossTolerant {
    cubic: Box<dyn Controller>,
    path: Path,
}

#[derive(Clone, Copy, Default)]
struct Path {
    /// The shortest round trip. A queue does not lengthen it.
    round_trip: Duration,
    delivered_bytes: u64,
    lost_bytes: u64,
}

impl Path {
    fn least_window(&self) -> u64 {
        if self.lost_bytes * 100 >= self.delivered_bytes * LOSS_TOLERATED_PERCENT {
            return 0;
        }
        (self.round_trip.as_secs_f64() * LOSSY_PATH_BYTES_PER_SECOND as f64) as u64
    }

    fn count(&mut self, delivered_bytes: u64, lost_bytes: u64) {
        self.delivered_bytes += delivered_bytes;
        self.lost_bytes += lost_bytes;
        if self.delivered_bytes + self.lost_bytes > LOSS_MEMORY_BYTES {
            self.delivered_bytes /= 2;
            self.lost_bytes /= 2;
        }
    }
}

impl ControllerFactory for Factory {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        Box::new(LossTolerant {
            cubic: Arc::new(CubicConfig::default()).build(now, mtu),
            path: Path::default(),
        })
    }
}

impl Controller for LossTolerant {
    fn window(&self) -> u64 {
        self.cubic.window().max(self.path.least_window())
    }

    fn on_ack(
        &mut self,
        now: Instant,
        sent: Instant,
        bytes: u64,
        app_limited: bool,
        rtt: &RttEstimator,
    ) {
        self.path.round_trip = rtt.min();
        self.path.count(bytes, 0);
        self.cubic.on_ack(now, sent, bytes, app_limited, rtt);
    }

    fn on_congestion_event(
        &mut self,
        now: Instant,
        sent: Instant,
        is_persistent: bool,
        lost_bytes: u64,
    ) {
        // Without a loss, a router has reported congestion.
        let is_certain = is_persistent || lost_bytes == 0;
        let weight = if is_certain {
            self.path.least_window()
        } else {
            0
        };
        self.path.count(0, lost_bytes + weight);
        self.cubic
            .on_congestion_event(now, sent, is_persistent, lost_bytes);
    }

    fn on_sent(&mut self, now: Instant, bytes: u64, last_packet: u64) {
        self.cubic.on_sent(now, bytes, last_packet);
    }

    fn on_end_acks(
        &mut self,
        now: Instant,
        in_flight: u64,
        app_limited: bool,
        largest: Option<u64>,
    ) {
        self.cubic.on_end_acks(now, in_flight, app_limited, largest);
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.cubic.on_mtu_update(mtu);
    }

    fn initial_window(&self) -> u64 {
        self.cubic.initial_window()
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(LossTolerant {
            cubic: self.cubic.clone_box(),
            path: self.path,
        })
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lower_limit_holds_only_while_little_is_lost() {
        let mut path = Path {
            round_trip: Duration::from_millis(50),
            ..Path::default()
        };
        let mut window_after = |lost_of_100: u64| {
            for _ in 0..30 {
                path.count((100 - lost_of_100) * 1_200, lost_of_100 * 1_200);
            }
            path.least_window()
        };

        assert_eq!(window_after(1), LOSSY_PATH_BYTES_PER_SECOND / 20);
        assert_eq!(window_after(5), 0);
        assert_eq!(window_after(0), LOSSY_PATH_BYTES_PER_SECOND / 20);
    }
}
