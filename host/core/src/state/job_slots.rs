//! The precondition of a new task of a job: no other task does the work of its slot, or has done it.
//!
//! A new leader can plan before it has applied the last plan of its predecessor, and that plan can also arrive late.
//! Both then fill the same slot. Another service loses the surplus task with the next plan, but a job would run twice.
use std::collections::BTreeMap;

use crate::command::NewTask;
use crate::id::{ServiceId, TaskId};
use crate::state::Rule;
use crate::task::TaskState;

use super::change::ensure;
use super::{ClusterState, Skip, Slot};

/// The tasks that were in the slots before one plan. The tasks of a job are visited once, however many it gets.
#[derive(Default)]
pub(super) struct JobSlots(BTreeMap<ServiceId, BTreeMap<Slot, Vec<TaskId>>>);

impl JobSlots {
    pub(super) fn ensure_free(&mut self, state: &ClusterState, new: &NewTask) -> Result<(), Skip> {
        let is_checked = state.follows(Rule::JobSlots);
        let service = state.services.get(&new.service);
        let Some(job) = service.filter(|service| is_checked && service.spec.mode.is_job()) else {
            return Ok(());
        };
        let has_run = job.spec.automation.schedule.is_none() || job.runs.current().is_some();
        ensure(has_run, "the run has ended")?;

        let slots = self.0.entry(job.id).or_insert_with(|| slots(state, job.id));
        let ids = slots.get(&new.slot).into_iter().flatten();
        let tasks = Vec::from_iter(ids.filter_map(|id| state.tasks.get(id)).filter(|task| {
            task.template_version == job.template_version && task.desired < TaskState::Remove
        }));
        let is_taken = tasks.iter().any(|task| task.is_live() || job.is_done(task));
        ensure(!is_taken, "the slot has a task")?;

        // Only the restart policy replaces a task that has failed, and it names a time.
        let last = tasks.iter().max_by_key(|task| (task.created, task.id));
        let has_failed = last.is_some_and(|task| task.ended_unasked);
        ensure(!has_failed || new.start_at.is_some(), "the slot has failed")
    }
}

fn slots(state: &ClusterState, job: ServiceId) -> BTreeMap<Slot, Vec<TaskId>> {
    let mut slots: BTreeMap<Slot, Vec<TaskId>> = BTreeMap::new();
    for task in state.tasks_of_service(job) {
        slots.entry(task.slot).or_default().push(task.id);
    }
    slots
}
