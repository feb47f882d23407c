//! Changes the runs of a job: by the steps of the planner, and by `service run`, `pause` and `resume`.
use crate::automation::{Run, RunCause, RunStep, Runs, RunsChange, Trigger};
use crate::command::Rejection;
use crate::id::ServiceId;
use crate::limits::RUNS_KEPT;
use crate::spec::{Overlap, ServiceMode};

use super::change::ensure;
use super::{ClusterState, Service, Skip, Writer};

impl ClusterState {
    /// Whether a task of the job is live or still stops.
    pub(crate) fn has_work(&self, job: ServiceId) -> bool {
        let mut tasks = self.tasks_of_service(job);
        tasks.any(|task| task.is_live() || self.is_stopping(task))
    }
}

impl Writer<'_> {
    pub(super) fn change_runs(&mut self, change: &RunsChange) -> Result<(), Skip> {
        let service = self.service_at(change.service, change.version)?;
        ensure(
            service.runs.revision == change.revision,
            "the runs have changed",
        )?;

        let (id, at) = (service.id, self.at);
        match &change.step {
            RunStep::Expect(next_at) => self.edit_runs(id, |runs| runs.next_at = *next_at),
            RunStep::Due { trigger, next_at } => {
                self.edit_runs(id, |runs| {
                    (runs.waiting, runs.next_at) = (Some(*trigger), *next_at)
                });
            }
            RunStep::Skip { reason, next_at } => self.edit_runs(id, |runs| {
                (runs.skipped, runs.next_at) = (runs.skipped + 1, *next_at);
                runs.skip_reason.clone_from(reason);
            }),
            RunStep::Start => return self.start_run(&service.clone()),
            RunStep::End {
                state,
                task,
                exit_code,
            } => self.edit_runs(id, |runs| {
                if let Some(run) = runs.history.last_mut() {
                    (run.state, run.ended_at, run.task, run.exit_code) =
                        (*state, Some(at), *task, *exit_code);
                }
            }),
        }
        Ok(())
    }

    fn start_run(&mut self, service: &Service) -> Result<(), Skip> {
        let run = Run {
            number: service.runs.next_number(),
            trigger: service.runs.waiting.ok_or(Skip("no run waits"))?,
            template_version: self.index,
            started_at: self.at,
            ..Run::default()
        };
        ensure(
            service.runs.current().is_none(),
            "the previous run has not ended",
        )?;
        // A late plan of another leader can have given the previous run a task.
        ensure(!self.state.has_work(service.id), "a task has not ended")?;

        self.edit_service(service.id, |row| {
            row.template_version = run.template_version
        });
        self.keep_template(service.id);
        self.forget_template(service.id, service.template_version);

        self.edit_runs(service.id, |runs| {
            runs.waiting = None;
            runs.history.push(run);
            runs.history
                .drain(..runs.history.len().saturating_sub(RUNS_KEPT));
        });
        Ok(())
    }

    /// A job without a schedule starts its next iteration, and has no history.
    pub(super) fn run_job(&mut self, id: ServiceId) -> Result<(), Rejection> {
        let service = self.state.service_to_change(id)?;
        let (name, schedule) = (
            &service.spec.name,
            service.spec.automation.schedule.as_ref(),
        );
        let is_running = match schedule {
            Some(schedule) => schedule.overlap == Overlap::Skip && service.runs.current().is_some(),
            None => self.state.tasks_of_service(id).any(|task| task.is_live()),
        };
        let problem = match service.spec.mode {
            mode if !mode.is_job() => format!(
                "is not a job; to restart its tasks, use 'minicloud service update --force {name}'"
            ),
            ServiceMode::ReplicatedJob { total: 0, .. } => {
                format!("is scaled to 0; use 'minicloud service scale {name}=1' first")
            }
            _ if is_running => format!(
                "is still running; wait for its end, which 'minicloud service ps {name}' shows"
            ),
            _ if service.runs.waiting.is_some() => {
                format!("already has a run that waits; see 'minicloud service runs {name}'")
            }
            _ => String::new(),
        };
        if !problem.is_empty() {
            return Err(Rejection::Conflict(format!("service '{name}' {problem}")));
        }

        let (index, due_at) = (self.index, self.at);
        match schedule {
            Some(_) => self.edit_runs(id, |runs| {
                runs.waiting = Some(Trigger {
                    cause: RunCause::Manual,
                    due_at,
                })
            }),
            None => self.replace_spec(&service, service.spec.clone(), |row| {
                row.template_version = index
            }),
        }
        Ok(())
    }

    /// The due times of a pause are not made up for. A run that has started continues.
    pub(super) fn change_pause(
        &mut self,
        id: ServiceId,
        edit: impl FnOnce(&mut Runs),
    ) -> Result<(), Rejection> {
        let service = self.state.service_to_change(id)?;
        if service.spec.automation.schedule.is_none() {
            let name = &service.spec.name;
            return Err(Rejection::Conflict(format!(
                "service '{name}' has no schedule; to stop it, use 'minicloud service scale {name}=0'"
            )));
        }

        self.edit_runs(id, |runs| {
            edit(runs);
            if runs.is_paused {
                runs.next_at = None;
                runs.waiting
                    .take_if(|trigger| trigger.cause != RunCause::Manual);
            }
        });
        Ok(())
    }

    fn edit_runs(&mut self, id: ServiceId, edit: impl FnOnce(&mut Runs)) {
        self.edit_service(id, |row| {
            row.runs.revision += 1;
            edit(&mut row.runs);
        });
    }
}
