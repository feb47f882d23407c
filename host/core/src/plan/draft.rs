//! An unfinished plan: the working copy of the state, and the changes so far.
use std::sync::Arc;
use std::time::Duration;

use crate::command::{Change, NewTask};
use crate::id::{IdSource, Index, ServiceId, TaskId};
use crate::limits;
use crate::state::{ClusterState, Service, Skip, Slot, Task, Writer};
use crate::task::TaskState;
use crate::time::{LeaderClock, Timestamp};

use super::compiled::Compiled;
use super::scope::Scope;
use super::{Plan, Report};

pub(super) struct Draft<'a> {
    /// The state after the changes so far.
    pub(super) state: ClusterState,
    pub(super) now: Timestamp,
    clock: LeaderClock,
    pub(super) report: Report,
    /// What this plan visits.
    pub(super) scope: Scope,
    pub(super) compiled: Compiled,
    /// What the next plan must visit, even if it has not changed.
    revisited: Scope,
    ids: &'a mut dyn IdSource,
    index: Index,
    changes: Vec<Change>,
    creates: usize,
    wake_at: Option<Timestamp>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(state: &ClusterState, clock: LeaderClock, ids: &'a mut dyn IdSource) -> Self {
        Draft {
            state: state.clone(),
            now: clock.now,
            clock,
            report: Report::default(),
            scope: Scope::everything(),
            compiled: Compiled::default(),
            revisited: Scope::default(),
            ids,
            index: Index(state.index.0.saturating_add(1)),
            changes: Vec::new(),
            creates: 0,
            wake_at: None,
        }
    }

    pub(super) fn finish(self) -> Plan {
        Plan {
            changes: self.changes,
            report: self.report,
            wake_at: self.wake_at,
        }
    }

    /// Returns what the next plan must visit, apart from the rows that change until then.
    pub(super) fn unfinished(&self) -> Scope {
        if self.changes.len() >= limits::PLAN_CHANGES_MAX {
            return self.scope.clone();
        }

        let mut scope = self.revisited.clone();
        let waiting = self.report.tasks.keys();
        let waiting = waiting.filter_map(|task| self.state.tasks.get(task));
        scope.services.extend(waiting.map(|task| task.service));
        scope.services.extend(self.report.services.keys());
        scope
    }

    /// Makes sure that the next plan visits the service.
    pub(super) fn revisit(&mut self, service: ServiceId) {
        self.revisited.services.insert(service);
    }

    /// Makes sure that the next plan has the stage `copies`.
    pub(super) fn revisit_copies(&mut self) {
        self.revisited.has_copies = true;
    }

    /// Adds a change. Returns `false` if the plan is full, or if the precondition of the change
    /// does not hold.
    pub(super) fn push(&mut self, change: Change) -> bool {
        self.try_push(change).is_ok()
    }

    /// Adds a change, or returns the reason why the plan does not contain it.
    pub(super) fn try_push(&mut self, change: Change) -> Result<(), Skip> {
        if self.changes.len() >= limits::PLAN_CHANGES_MAX {
            self.wake(self.now);
            return Err(Skip("the plan is full"));
        }

        Writer::new(&mut self.state, self.index, self.now).change(&change)?;
        self.changes.push(change);
        Ok(())
    }

    /// Whether a change was left out, so that the working copy is not all that the stages wanted.
    pub(super) fn is_full(&self) -> bool {
        self.changes.len() >= limits::PLAN_CHANGES_MAX || self.creates >= limits::PLAN_CREATES_MAX
    }

    /// Makes sure that the leader plans again at this time or earlier.
    pub(super) fn wake(&mut self, at: Timestamp) {
        self.wake_at = Some(self.wake_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// Returns the time since an event in the state.
    pub(super) fn since(&self, event: Timestamp) -> Duration {
        self.clock.since(event)
    }

    /// See [`LeaderClock::age`].
    pub(super) fn age(&self, event: Timestamp) -> Duration {
        self.clock.age(event)
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.ids.next_id()
    }

    /// Like [`Self::services`], without jobs.
    pub(super) fn services_without_jobs(&self) -> Vec<Arc<Service>> {
        let mut services = self.services();
        services.retain(|service| !service.spec.mode.is_job());
        services
    }

    /// Like [`Self::all_services`], without those that are being removed.
    pub(super) fn services(&self) -> Vec<Arc<Service>> {
        let mut services = self.all_services();
        services.retain(|service| !service.removing);
        services
    }

    /// Returns the services in the scope, ordered by id.
    pub(super) fn all_services(&self) -> Vec<Arc<Service>> {
        let rows = &self.state.services;
        if self.scope.is_everything {
            return rows.values().cloned().collect();
        }
        let ids = self.scope.services.iter();
        ids.filter_map(|id| rows.get(id)).cloned().collect()
    }

    /// Returns the tasks in the scope that meet a condition, ordered by id.
    pub(super) fn tasks_where(&self, holds: &dyn Fn(&Task) -> bool) -> Vec<Arc<Task>> {
        if self.scope.is_everything {
            let tasks = self.state.tasks.values();
            return tasks.filter(|task| holds(task)).cloned().collect();
        }

        let services = self.scope.services.iter();
        let tasks = services.flat_map(|service| self.state.tasks_of_service(*service));
        let mut tasks = Vec::from_iter(tasks.filter(|task| holds(task)).cloned());
        tasks.sort_unstable_by_key(|task| task.id);
        tasks
    }

    pub(super) fn set_desired(&mut self, task: TaskId, desired: TaskState) -> bool {
        self.push(Change::SetDesired { task, desired })
    }

    /// Creates a task that can start at once. Returns `false` if the plan is full.
    pub(super) fn create(&mut self, service: &Service, slot: Slot) -> bool {
        self.create_after(service, slot, Backoff::default())
    }

    /// Creates a task in the slot of one that the cluster has stopped. Returns `false` if the plan is
    /// full.
    pub(super) fn create_instead_of(&mut self, service: &Service, stopped: &Task) -> bool {
        let backoff = Backoff {
            lost_nodes: self.state.lost_nodes(stopped),
            ..Backoff::default()
        };
        self.create_after(service, stopped.slot, backoff)
    }

    /// Creates a task in each of these slots, until the plan is full.
    pub(super) fn create_all(&mut self, service: &Service, slots: impl IntoIterator<Item = Slot>) {
        for slot in slots {
            if !self.create(service, slot) {
                break;
            }
        }
    }

    /// Creates a task that does not start before `backoff.start_at`. Returns `false` if the plan is
    /// full.
    pub(super) fn create_after(&mut self, service: &Service, slot: Slot, backoff: Backoff) -> bool {
        if self.creates >= limits::PLAN_CREATES_MAX {
            self.wake(self.now);
            self.revisit(service.id);
            return false;
        }
        self.creates += 1;

        let id = TaskId(self.next_id());
        let desired = if service.spec.mode.is_job() {
            TaskState::Complete
        } else {
            TaskState::Running
        };

        let task = NewTask {
            id,
            service: service.id,
            version: service.version,
            slot,
            template: None,
            desired,
            start_at: backoff.start_at,
            failures: backoff.failures,
            restarts: backoff.restarts,
            restarts_since: backoff.restarts_since,
            lost_nodes: backoff.lost_nodes,
        };
        self.push(Change::CreateTask(Box::new(task)))
    }
}

/// The start time and the counters of a new task, which depend on the earlier tasks in its slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Backoff {
    pub(super) start_at: Option<Timestamp>,
    pub(super) failures: u32,
    pub(super) restarts: u32,
    pub(super) restarts_since: Option<Timestamp>,
    pub(super) lost_nodes: u32,
}
