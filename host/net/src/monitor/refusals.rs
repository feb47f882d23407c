//! Counts what a node refuses to tasks and to their clients, and remembers the last cases for `minicloud why`.
//!
//! Every place that refuses something calls [`Refusals::count`], with a [`Cause`] and a short detail. It does not
//! explain: the manager does that, because it knows the state. The records outlive their tasks.
use std::collections::BTreeMap;
use std::sync::Arc;

use minicloud_core::id::{ServiceId, TaskId};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::Monitor;
use crate::limits::{REFUSAL_DETAIL_BYTES_MAX, REFUSAL_DETAILS_MAX, REFUSAL_MEMORY};

/// What was refused, and what the detail is.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Cause {
    // To a task.
    /// A name that does not exist.
    UnknownName,
    /// A name for which the resolver of the node did not answer.
    Resolver,
    /// An address on a network of the task that nothing has.
    UnknownAddress,
    /// An address to listen on that is not one of the task.
    ForeignAddress,
    /// Traffic to the outside. The detail is the line in the log of the task.
    Egress,
    /// Another socket or connection.
    Sockets,
    /// The name of a key-value bucket that the task does not have.
    UnknownBucket,
    /// A change of a path that is read-only.
    ReadOnly,
    /// Growth of the folder at this path, beyond its size limit.
    SizeLimit,
    DiskFull,
    /// Another open file. The detail says which limit applies.
    OpenFiles,
    Memory,
    /// The task has printed that a file does not exist. Its C library answers for paths outside all mounts, so
    /// the node sees no call.
    MissingFile,
    /// The task fell asleep with this work left, such as `timers`.
    LostWork,

    // To the clients of a service.
    /// The task has refused something itself, and has printed this text.
    ByTask,
    /// A connection to this port, which no task has accepted.
    NotAccepted,
    QueueFull,
    /// A request for which the task could not start an instance.
    NoInstance,
    Timeout,
    /// A request to which a task has answered with this status, of 500 or more.
    Failed,
    /// The same for the response of a route.
    RouteFailed,
    /// A request from an address that the route does not allow.
    NotAllowed,
    /// A request without the right password.
    Password,

    // To the clients of the node.
    /// A request for this host, or without a host a TLS handshake, from a client that has sent too many.
    RateLimit,
    /// A request for this host, which has no route for its path.
    NoRoute,
    /// A TLS handshake for this host.
    NoCertificate,
    /// An invalid request, for this reason.
    BadRequest,
    /// A connection of a balancer without a header of the PROXY protocol.
    ProxyHeader,
    /// A connection beyond the limit of the ports of the node.
    NodeConnections,
    /// A connection that was closed because the clients of routes use too much memory.
    NodeMemory,

    /// A cause that a later version has added.
    #[default]
    #[serde(other)]
    Unknown,
}

/// The refusals with one cause for one service, or for the node itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Refused {
    pub service: Option<ServiceId>,
    pub cause: Cause,
    /// Since the start of the node.
    pub total: u64,
    /// The latest one comes last.
    pub cases: Vec<RefusedCase>,
}

/// The recent refusals with one detail.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RefusedCase {
    pub detail: String,
    pub count: u64,
    /// The time since the last one. The clocks of the nodes do not matter.
    pub age_ms: u64,
    /// The task of the last one.
    pub task: Option<TaskId>,
}

/// Counts the refusals for one task, one service or the node. Cheap to clone. The default reports to nobody.
#[derive(Clone, Debug, Default)]
pub struct Refusals(Arc<Subject>);

#[derive(Debug, Default)]
struct Subject {
    monitor: Monitor,
    service: Option<ServiceId>,
    task: Option<TaskId>,
}

pub(super) type Ledger = BTreeMap<(Option<ServiceId>, Cause), Entry>;

#[derive(Default)]
pub(super) struct Entry {
    total: u64,
    /// With the time of the last refusal. The latest one comes last.
    cases: Vec<(Instant, RefusedCase)>,
}

impl Refusals {
    pub(crate) fn of_task(monitor: Monitor, service: Option<ServiceId>, task: TaskId) -> Refusals {
        let task = Some(task);
        Refusals(Arc::new(Subject {
            monitor,
            service,
            task,
        }))
    }

    /// Viewers see the detail, so it must not contain the path of a request or a value of the service.
    pub fn count(&self, cause: Cause, detail: &str) {
        let Subject {
            monitor,
            service,
            task,
        } = &*self.0;
        if service.is_some() {
            monitor.record_refusal(*service, *task, cause, detail);
        }
    }
}

impl Monitor {
    /// Like [`Refusals::count`], for a client of a service or of the node.
    pub fn count_refusal(&self, service: Option<ServiceId>, cause: Cause, detail: &str) {
        self.record_refusal(service, None, cause, detail);
    }

    /// Returns all refusals, and forgets those of services that were removed.
    pub fn refusals(&self, exists: impl Fn(ServiceId) -> bool) -> Vec<Refused> {
        let (mut ledger, mut all) = (self.0.refusals.lock(), Vec::new());
        ledger.retain(|(service, _), _| service.is_none_or(&exists));

        for (&(service, cause), entry) in ledger.iter_mut() {
            entry.cases.retain(|(at, _)| at.elapsed() < REFUSAL_MEMORY);
            let cases = entry.cases.iter().map(|(at, case)| RefusedCase {
                age_ms: at.elapsed().as_millis() as u64,
                ..case.clone()
            });
            all.push(Refused {
                service,
                cause,
                total: entry.total,
                cases: cases.collect(),
            });
        }
        all
    }

    /// Forgets the cases of a cause, because the rules behind it have changed.
    pub(crate) fn forget_refusals(&self, cause: Cause) {
        for ((_, own), entry) in self.0.refusals.lock().iter_mut() {
            if *own == cause {
                entry.cases.clear();
            }
        }
    }

    fn record_refusal(
        &self,
        service: Option<ServiceId>,
        task: Option<TaskId>,
        cause: Cause,
        detail: &str,
    ) {
        let detail = &detail[..detail.floor_char_boundary(REFUSAL_DETAIL_BYTES_MAX)];
        self.0.account.charge(|| {
            let mut ledger = self.0.refusals.lock();
            let Entry { total, cases } = ledger.entry((service, cause)).or_default();
            *total += 1;

            let mut case = match cases.iter().position(|(_, case)| case.detail == detail) {
                Some(position) => cases.remove(position).1,
                None => RefusedCase {
                    detail: detail.to_owned(),
                    ..RefusedCase::default()
                },
            };
            (case.count, case.task) = (case.count + 1, task);
            if cases.len() == REFUSAL_DETAILS_MAX {
                cases.remove(0);
            }
            cases.push((Instant::now(), case));
        });
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_latest_cases_stay_for_a_while_and_the_total_for_good() {
        let monitor = Monitor::default();
        let task = Refusals::of_task(monitor.clone(), Some(ServiceId(1)), TaskId(2));
        for number in 0..100 {
            task.count(Cause::UnknownName, &format!("{number} {}", "é".repeat(999)));
            task.count(Cause::UnknownName, "db");
        }
        tokio::time::advance(Duration::from_secs(600)).await;

        let Refused { total, cases, .. } = monitor.refusals(|_| true).remove(0);
        assert_eq!((total, cases.len()), (200, REFUSAL_DETAILS_MAX));
        assert!(cases[0].detail.len() <= REFUSAL_DETAIL_BYTES_MAX);
        let last = cases.last().unwrap();
        assert_eq!(
            (&*last.detail, last.count, last.age_ms),
            ("db", 100, 600_000)
        );

        tokio::time::advance(REFUSAL_MEMORY).await;
        let Refused { total, cases, .. } = monitor.refusals(|_| true).remove(0);
        assert_eq!((total, cases.len()), (200, 0));
        assert_eq!(monitor.refusals(|_| false), []);
    }
}
