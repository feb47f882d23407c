//! Passes single requests to those who watch them. A request never waits for a watcher.
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use minicloud_core::id::ServiceId;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use super::{Monitor, Point, RequestRecord, Side};
use crate::limits::RECORDS_QUEUED_MAX;

/// Which requests a watcher gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interest {
    /// Those to one service, each of them once.
    Service { id: ServiceId, per_second: u32 },
    /// All that a route answers.
    Routes,
    /// Those with a span. While there is such a watcher, the node starts and continues traces.
    Spans { traces_per_second: u32 },
}

/// Receives requests until it is dropped.
pub struct Watch {
    monitor: Monitor,
    watcher: Arc<Watcher>,
    records: mpsc::Receiver<Arc<RequestRecord>>,
}

pub(super) struct Watcher {
    pub(super) interest: Interest,
    records: mpsc::Sender<Arc<RequestRecord>>,
    missed: AtomicU64,
    /// The start of the current second, and how much of the rate it has used.
    used: Mutex<(Instant, u32)>,
}

impl Monitor {
    pub fn watch(&self, interest: Interest) -> Watch {
        let (sender, records) = mpsc::channel(RECORDS_QUEUED_MAX);
        let watcher = Arc::new(Watcher {
            interest,
            records: sender,
            missed: AtomicU64::default(),
            used: Mutex::new((Instant::now(), 0)),
        });

        let add = |old: &Arc<Vec<_>>| Vec::from_iter(old.iter().chain([&watcher]).cloned());
        self.0.watchers.rcu(add);
        self.0.was_watched.store(true, Ordering::Relaxed);
        Watch {
            monitor: self.clone(),
            watcher,
            records,
        }
    }

    pub(super) fn is_watched(&self) -> bool {
        self.0.was_watched.load(Ordering::Relaxed) && !self.0.watchers.load().is_empty()
    }

    /// Whether a watcher may want a request at this point that has no span.
    pub(super) fn is_wanted(&self, point: Point) -> bool {
        let may_want = |watcher: &Arc<Watcher>| watcher.may_want(point.side, point.service);
        self.0.was_watched.load(Ordering::Relaxed) && self.0.watchers.load().iter().any(may_want)
    }

    pub(super) fn publish(&self, record: RequestRecord) {
        self.0.account.charge(|| {
            let record = Arc::new(record);
            for watcher in self.0.watchers.load().iter() {
                watcher.offer(&record);
            }
        });
    }
}

impl Watch {
    pub async fn next(&mut self) -> Arc<RequestRecord> {
        let record = self.records.recv().await;
        record.expect("this value keeps the sender")
    }

    /// Takes the requests that wait.
    pub fn take(&mut self, records_max: usize) -> Vec<Arc<RequestRecord>> {
        let waiting = std::iter::from_fn(|| self.records.try_recv().ok());
        waiting.take(records_max).collect()
    }

    /// Returns the number of requests that were left out since the last call.
    pub fn take_missed(&self) -> u64 {
        self.watcher.missed.swap(0, Ordering::Relaxed)
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.monitor.0.watchers.rcu(|old| {
            let others = old.iter().filter(|one| !Arc::ptr_eq(one, &self.watcher));
            Vec::from_iter(others.cloned())
        });
    }
}

impl Watcher {
    /// A route does not know the service of a request when that begins.
    fn may_want(&self, side: Side, service: Option<ServiceId>) -> bool {
        match self.interest {
            Interest::Service { id, .. } => match side {
                Side::Route => service.is_none_or(|service| service == id),
                Side::Task => service == Some(id),
                Side::TaskOfRoute | Side::Caller => false,
            },
            Interest::Routes => side == Side::Route,
            Interest::Spans { .. } => false,
        }
    }

    /// Counts one use of a rate. Returns `false` if this second has used it up.
    pub(super) fn allows(&self, per_second: u32) -> bool {
        let mut used = self.used.lock();
        if used.0.elapsed() >= Duration::from_secs(1) {
            *used = (Instant::now(), 0);
        }
        used.1 = used.1.saturating_add(1);
        used.1 <= per_second
    }

    fn offer(&self, record: &Arc<RequestRecord>) {
        let may_want = self.may_want(record.side, record.service);
        let is_allowed = match self.interest {
            Interest::Service { per_second, .. } if may_want && record.service.is_some() => {
                self.allows(per_second)
            }
            Interest::Routes if may_want => true,
            Interest::Spans { .. } if record.span.is_some() => true,
            _ => return,
        };

        if !is_allowed || self.records.try_send(record.clone()).is_err() {
            self.missed.fetch_add(1, Ordering::Relaxed);
        }
    }
}
