//! Scheduled jobs: notices due times, and starts and ends runs. The stage `jobs` does the work of a run.
//!
//! A run gets its tasks in the plan after its start. If the start is skipped, they could otherwise run without it.
use std::sync::Arc;
use std::time::Duration;

use crate::automation::{Run, RunCause, RunState, RunStep, RunsChange, Trigger};
use crate::command::Change;
use crate::limits::{CLOCK_STEP_BACK_MAX, RUN_LATE_MAX};
use crate::spec::{Overlap, Schedule, ServiceMode};
use crate::state::{Service, Task};
use crate::task::TaskState;
use crate::time::Timestamp;

use super::draft::Draft;
use super::jobs;

/// A job, as the steps so far have left it.
struct Job<'a, 'b> {
    draft: &'a mut Draft<'b>,
    service: Arc<Service>,
    schedule: &'a Schedule,
}

pub(super) fn run(draft: &mut Draft) {
    for service in draft.services() {
        if let Some(schedule) = &service.spec.automation.schedule {
            draft.revisit(service.id);
            let mut job = Job {
                draft,
                service: Arc::clone(&service),
                schedule,
            };
            job.continue_run();
            job.notice_due_time();
            job.start_next();
        }
    }
}

impl Job<'_, '_> {
    /// After a change of the template, the tasks of the run may finish, but it gets no further ones.
    fn continue_run(&mut self) {
        let Some(run) = self.service.runs.current().cloned() else {
            return;
        };
        if self.is_scaled_to_zero() {
            return self.end(&run, RunState::Stopped);
        }

        let is_current = run.template_version == self.service.template_version;
        if is_current {
            jobs::advance(self.draft, &self.service);
        }

        // Nothing replaces these tasks if their node is lost.
        let (state, is_fixed) = (
            &self.draft.state,
            !is_current || self.service.spec.mode.is_per_node(),
        );
        let is_at_work = |task: &Task| {
            (task.is_live() && !(is_fixed && state.is_lost(task))) || state.is_stopping(task)
        };
        if !self.draft.is_full() && !self.tasks_of(&run).iter().any(|task| is_at_work(task)) {
            return self.end(&run, self.result_of(&run));
        }

        if let Some(limit) = self.schedule.time_limit_ms.map(Duration::from_millis) {
            match limit.saturating_sub(self.draft.since(run.started_at)) {
                Duration::ZERO => self.end(&run, RunState::TimedOut),
                remaining => self.draft.wake(self.draft.now + remaining),
            }
        }
    }

    fn result_of(&self, run: &Run) -> RunState {
        let tasks = self.tasks_of(run);
        let complete = Vec::from_iter(
            tasks
                .iter()
                .filter(|task| task.status.state == TaskState::Complete),
        );
        let is_complete = match self.service.spec.mode {
            ServiceMode::ReplicatedJob { total, .. } => complete.len() >= total as usize,
            _ => {
                let mut needed = tasks.iter().filter(|task| task.desired < TaskState::Remove);
                !complete.is_empty()
                    && needed.all(|task| complete.iter().any(|done| done.slot == task.slot))
            }
        };

        if is_complete {
            RunState::Complete
        } else if run.template_version == self.service.template_version
            || tasks.iter().any(|task| task.has_failed())
        {
            RunState::Failed
        } else {
            RunState::Stopped
        }
    }

    fn end(&mut self, run: &Run, state: RunState) {
        let is_cause = |task: &Task| match state {
            RunState::Complete => task.status.state == TaskState::Complete,
            RunState::Failed => task.has_failed(),
            _ => task.is_live(),
        };
        let tasks = self.tasks_of(run);
        let last = tasks
            .iter()
            .max_by_key(|task| (is_cause(task), task.created, task.id));
        self.take(RunStep::End {
            state,
            task: last.map(|task| task.id),
            exit_code: last.and_then(|task| task.status.exit_code),
        });
    }

    fn notice_due_time(&mut self) {
        let (now, stored) = (self.draft.now, self.service.runs.next_at);
        if self.service.runs.is_paused || self.is_scaled_to_zero() {
            return self.expect(None);
        }
        // Most plans end here, without reading the schedule.
        if let Some(due_at) = stored
            .filter(|at| (now + Duration::from_millis(1)..=now + CLOCK_STEP_BACK_MAX).contains(at))
        {
            return self.draft.wake(due_at);
        }

        let calendar = self.schedule.calendar().ok();
        let after = |time: Timestamp| calendar.as_ref()?.next_after(time);
        match stored {
            Some(due_at) if due_at <= now => {
                let recent = after(now - RUN_LATE_MAX).filter(|at| *at <= now);
                let trigger = match recent {
                    Some(recent) => Trigger {
                        cause: RunCause::Schedule,
                        due_at: due_at.max(recent),
                    },
                    None => Trigger {
                        cause: RunCause::CatchUp,
                        due_at,
                    },
                };
                self.become_due(trigger, after(now));
            }
            Some(due_at)
                if after(now + CLOCK_STEP_BACK_MAX).is_some_and(|latest| due_at <= latest) => {}
            _ => self.expect(after(self.last_due_time().unwrap_or(now))),
        }

        if let Some(due_at) = self.service.runs.next_at {
            self.draft.wake(due_at);
        }
    }

    /// Returns the due time of the last run if that is still ahead, because the clock has gone back a little.
    fn last_due_time(&self) -> Option<Timestamp> {
        let (runs, now) = (&self.service.runs, self.draft.now);
        let triggers = runs
            .history
            .iter()
            .map(|run| run.trigger)
            .chain(runs.waiting);
        let times = triggers
            .filter(|trigger| trigger.cause != RunCause::Manual)
            .map(|trigger| trigger.due_at);
        times
            .filter(|at| (now..=now + CLOCK_STEP_BACK_MAX).contains(at))
            .max()
    }

    fn expect(&mut self, next_at: Option<Timestamp>) {
        if self.service.runs.next_at != next_at {
            self.take(RunStep::Expect(next_at));
        }
    }

    fn become_due(&mut self, trigger: Trigger, next_at: Option<Timestamp>) {
        let runs = &self.service.runs;
        let reason = match runs.current() {
            _ if trigger.cause == RunCause::CatchUp && self.schedule.skips_missed => {
                "the cluster was not available at the due time".to_owned()
            }
            _ if runs.waiting.is_some() => "another run already waits".to_owned(),
            Some(run) if self.schedule.overlap == Overlap::Skip => {
                format!("run {} is still running", run.number)
            }
            _ => return self.take(RunStep::Due { trigger, next_at }),
        };
        self.take(RunStep::Skip { reason, next_at });
    }

    /// A run starts when all tasks of earlier ones have stopped.
    fn start_next(&mut self) {
        let is_wanted = self.service.runs.waiting.is_some() && !self.is_scaled_to_zero();
        if let Some(run) = self.service.runs.current().cloned()
            && is_wanted
            && self.schedule.overlap == Overlap::Replace
        {
            self.end(&run, RunState::Replaced);
        }

        let current = self.service.runs.current().map(|run| run.template_version);
        let earlier = self.draft.state.tasks_of_service(self.service.id);
        let earlier = Vec::from_iter(
            earlier
                .filter(|task| Some(task.template_version) != current)
                .cloned(),
        );
        // The tasks from before the schedule may finish.
        let has_run = !self.service.runs.history.is_empty();
        for task in earlier.iter().filter(|task| has_run && task.is_live()) {
            self.draft.set_desired(task.id, TaskState::Shutdown);
        }

        if is_wanted && current.is_none() && !self.draft.state.has_work(self.service.id) {
            self.take(RunStep::Start);
        }
    }

    fn tasks_of(&self, run: &Run) -> Vec<Arc<Task>> {
        let tasks = self.draft.state.tasks_of_service(self.service.id);
        tasks
            .filter(|task| task.template_version == run.template_version)
            .cloned()
            .collect()
    }

    fn is_scaled_to_zero(&self) -> bool {
        matches!(
            self.service.spec.mode,
            ServiceMode::ReplicatedJob { total: 0, .. }
        )
    }

    /// Does nothing if the plan is full.
    fn take(&mut self, step: RunStep) {
        self.draft.push(Change::ChangeRuns(RunsChange {
            service: self.service.id,
            version: self.service.version,
            revision: self.service.runs.revision,
            step,
        }));
        if let Some(service) = self.draft.state.services.get(&self.service.id) {
            self.service = Arc::clone(service);
        }
    }
}
