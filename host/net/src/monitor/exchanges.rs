//! Measures a connection whose protocol the node does not know, such as that of Redis.
//!
//! A request lasts from its first byte until the first byte in the other direction. Requests that a client sends
//! without waiting for their answers therefore count as one.
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::meter::micros;
use super::{Flow, Meter, Monitor, Point, RequestRecord, Side};

/// The value of `began_us` between two requests.
const IDLE: u64 = u64::MAX;

#[derive(Debug)]
pub(crate) struct Exchanges {
    monitor: Monitor,
    meter: Arc<Meter>,
    point: Point,
    opened: Instant,
    /// The start of the current request, since `opened`.
    began_us: AtomicU64,
}

impl Exchanges {
    pub(crate) fn new(monitor: &Monitor, flow: Flow, point: Point) -> Box<Exchanges> {
        Box::new(Exchanges {
            monitor: monitor.clone(),
            meter: monitor.meter(flow),
            point,
            opened: Instant::now(),
            began_us: AtomicU64::new(IDLE),
        })
    }

    pub(crate) fn sent(&self) {
        match self.point.side {
            Side::Caller => self.request(),
            _ => self.answer(),
        }
    }

    pub(crate) fn received(&self) {
        match self.point.side {
            Side::Caller => self.answer(),
            _ => self.request(),
        }
    }

    fn request(&self) {
        if self.began_us.load(Ordering::Relaxed) == IDLE {
            self.began_us
                .store(micros(self.opened.elapsed()), Ordering::Relaxed);
        }
    }

    fn answer(&self) {
        let began_us = self.began_us.load(Ordering::Relaxed);
        if began_us == IDLE {
            return;
        }
        self.began_us.store(IDLE, Ordering::Relaxed);

        let duration = self
            .opened
            .elapsed()
            .saturating_sub(Duration::from_micros(began_us));
        self.meter.count(duration);
        if self.point.side == Side::Task && self.monitor.is_watched() {
            self.monitor
                .publish(RequestRecord::at(self.point).ended_after(duration));
        }
    }
}
