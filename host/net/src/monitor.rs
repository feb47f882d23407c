//! Measures the requests that pass through one node, and reports single ones to those who watch.
//!
//! ```text
//! task --(Call)--> +------+ --(Served)--> task
//! route --(Route)->| node |
//! published port ->+------+
//! ```
//!
//! A request is counted where it leaves its caller and where it reaches its task, which can be on two nodes.
//! Counting is always on, and costs two readings of the clock and two additions. A [`RequestRecord`] is made only
//! while someone watches.
//!
//! The engine and the proxy measure HTTP with an [`Observation`]. `exchanges` measures the sockets of guests,
//! where `http1` recognises HTTP. `refusals` counts what the node refuses.
mod answers;
mod exchanges;
mod http1;
mod meter;
mod observation;
mod refusals;
mod trace;
mod watch;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arc_swap::ArcSwap;
use minicloud_core::id::ServiceId;
use minicloud_heap::Account;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};

use crate::limits::FLOWS_MAX;
pub use answers::Answer;
pub(crate) use exchanges::Exchanges;
pub use meter::{BUCKET_BOUNDS_US, Counts, Meter};
pub use observation::{Observation, Point, RequestRecord, Side};
pub use refusals::{Cause, Refusals, Refused, RefusedCase};
pub use trace::{Span, TraceContext};
pub use watch::{Interest, Watch};

/// The measurements of one node. Clones share them.
#[derive(Clone, Default)]
pub struct Monitor(Arc<Inner>);

#[derive(Default)]
struct Inner {
    meters: RwLock<HashMap<Flow, Arc<Meter>>>,
    /// For the flows beyond the limit. Nobody reads it.
    discarded: Arc<Meter>,
    refusals: Mutex<refusals::Ledger>,
    watchers: ArcSwap<Vec<Arc<watch::Watcher>>>,
    /// Whether there is or was a watcher. It is cheaper to read than the list.
    was_watched: AtomicBool,
    /// Meters and records outlive their requests, so they do not count against a task.
    account: Account,
}

/// The requests that one [`Meter`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Flow {
    /// As the tasks of a service answer them, from other tasks and from routes.
    Served(ServiceId),
    /// The same, from published ports.
    Published(ServiceId),
    /// As the tasks of a service send them. `to` is `None` for servers outside the cluster.
    Call {
        from: ServiceId,
        to: Option<ServiceId>,
    },
    /// As the routes of a service answer them to clients outside.
    Route(ServiceId),
    /// The connections to a published port that no task has accepted.
    Refused(ServiceId),
}

/// How a connection has reached its task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entrance {
    Network,
    Route,
    PublishedPort,
    /// From a health check, or from the task itself. Its requests are not measured.
    Private,
}

impl Monitor {
    pub fn meter(&self, flow: Flow) -> Arc<Meter> {
        if let Some(meter) = self.0.meters.read().get(&flow) {
            return meter.clone();
        }

        let mut meters = self.0.meters.write();
        if meters.len() >= FLOWS_MAX {
            return self.0.discarded.clone();
        }
        let add = || meters.entry(flow).or_default().clone();
        self.0.account.charge(add)
    }

    /// Returns the counts since the start of the node, and forgets those of services that were removed.
    pub fn counts(&self, exists: impl Fn(ServiceId) -> bool) -> Vec<(Flow, Counts)> {
        let mut meters = self.0.meters.write();
        meters.retain(|flow, meter| Arc::strong_count(meter) > 1 || flow.services().all(&exists));
        let meters = Vec::from_iter(
            { meters }
                .iter()
                .map(|(flow, meter)| (*flow, meter.clone())),
        );

        let counts = meters.iter().map(|(flow, meter)| (*flow, meter.counts()));
        counts
            .filter(|(flow, _)| flow.services().all(&exists))
            .collect()
    }
}

impl std::fmt::Debug for Monitor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Monitor")
    }
}

impl Flow {
    fn services(self) -> impl Iterator<Item = ServiceId> {
        let (first, second) = match self {
            Flow::Served(service)
            | Flow::Published(service)
            | Flow::Route(service)
            | Flow::Refused(service) => (service, None),
            Flow::Call { from, to } => (from, to),
        };
        std::iter::once(first).chain(second)
    }
}

impl Entrance {
    /// Returns the flow that counts the requests of such a connection to a task of `service`.
    pub fn flow(self, service: ServiceId) -> Option<Flow> {
        match self {
            Entrance::Network | Entrance::Route => Some(Flow::Served(service)),
            Entrance::PublishedPort => Some(Flow::Published(service)),
            Entrance::Private => None,
        }
    }
}
