//! Judges whether one service of a deployment has arrived, or has failed.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use minicloud_client::types::Progress;
use minicloud_core::deployment::{Deployment, DeploymentState, Step, StepAction};
use minicloud_core::id::{Slot, TaskId};
use minicloud_core::state::{ClusterState, Service, Task};
use minicloud_core::task::{Health, TaskState};
use tokio::time::Instant;

use crate::limits::{
    DEPLOY_TIMEOUT_DEFAULT, DEPLOYMENT_FAILURES_MAX, DEPLOYMENT_JOB_FAILURES_MAX,
    DEPLOYMENT_PREPARATION_TIMEOUT, DEPLOYMENT_TEXT_CHARS_MAX, STACK_DEPLOY_TIMEOUT_DEFAULT,
};
use crate::manager::progress::{RunTimes, progress};

pub(super) enum Verdict {
    Waiting,
    Arrived,
    Failed(String),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    /// The tasks of the step run, and stay running.
    Converged,
    /// The tasks of the step have done their work.
    Completed,
    /// The tasks of the earlier version run.
    Returned,
    /// No task runs.
    Stopped,
}

/// What the leader has seen of a service since its step.
pub(super) struct Watch<'a> {
    row: &'a Deployment,
    step: &'a Step,
    goal: Goal,
    run_times: RunTimes,
    last: Progress,
    changed_at: Instant,
    /// The tasks that had already failed before the step.
    ignored: BTreeSet<TaskId>,
    /// The state forgets old tasks, so these are counted here.
    failed: BTreeMap<Slot, BTreeSet<TaskId>>,
    completed: BTreeSet<Slot>,
}

impl<'a> Watch<'a> {
    /// Returns `None` if there is nothing to wait for.
    pub(super) fn new(
        state: &ClusterState,
        row: &'a Deployment,
        step: &'a Step,
    ) -> Option<Watch<'a>> {
        let goal = match row.state {
            DeploymentState::TakingBack => match step.undo? {
                StepAction::Removed | StepAction::Stopped => Goal::Stopped,
                _ => Goal::Returned,
            },
            _ if step.spec.is_none() => Goal::Stopped,
            _ if step.ends() && row.kind.is_taken_back() => Goal::Completed,
            _ => Goal::Converged,
        };

        let is_over = |task: &Task| !task.is_live() || is_unhealthy(task);
        let tasks = state.tasks_of_service(step.service);
        let ignored = tasks.filter(|task| task.created < step.applied && is_over(task));
        Some(Watch {
            row,
            step,
            goal,
            run_times: RunTimes::since(row.started_at),
            last: Progress::default(),
            changed_at: Instant::now(),
            ignored: ignored.map(|task| task.id).collect(),
            failed: BTreeMap::new(),
            completed: BTreeSet::new(),
        })
    }

    pub(super) fn name(&self) -> &'a str {
        &self.step.name
    }

    pub(super) fn judge(&mut self, state: &ClusterState) -> Verdict {
        self.run_times.update(state, self.step.service);
        let mut now = progress(state, self.step.service, &self.run_times);
        let is_verifying = std::mem::take(&mut now.verify_ms) > 0;
        if now != self.last || is_verifying {
            (self.last, self.changed_at) = (now, Instant::now());
        }

        let service = state.services.get(&self.step.service);
        let result = match service.filter(|service| !service.removing) {
            _ if self.goal == Goal::Stopped => Ok(self.has_stopped(state)),
            None => Err("it was removed".to_owned()),
            Some(service) => self.has_arrived(state, service),
        };

        let name = self.name();
        match result {
            Ok(true) => Verdict::Arrived,
            Ok(false)
                if self
                    .timeout()
                    .is_none_or(|limit| self.changed_at.elapsed() < limit) =>
            {
                Verdict::Waiting
            }
            Ok(false) => Verdict::Failed(cut(&format!(
                "service {name} makes no progress: {}",
                self.last.shortfall()
            ))),
            Err(reason) => Verdict::Failed(cut(&format!("service {name}: {reason}"))),
        }
    }

    /// Tasks on a node that is down can take until it is back.
    fn has_stopped(&self, state: &ClusterState) -> bool {
        let mut tasks = state.tasks_of_service(self.step.service);
        let is_gone = state
            .services
            .get(&self.step.service)
            .is_none_or(|service| !service.removing);
        let progress = &self.last;
        !tasks.any(|task| task.is_live())
            && progress.stopping == progress.unreachable
            && (is_gone || progress.unreachable > 0)
    }

    fn has_arrived(&mut self, state: &ClusterState, service: &Service) -> Result<bool, String> {
        let is_wanted = self.goal == Goal::Returned || self.step.is_in_effect(service);
        if is_wanted && self.row.kind.is_taken_back() {
            self.count_tasks(state, service)?;
        }

        let (progress, advice) = (
            &self.last,
            format!("see 'minicloud service ps --no-trunc {}'", self.name()),
        );
        let is_returning = progress
            .update_state
            .is_some_and(|update| update.is_rollback());
        if !is_wanted && (!is_returning || progress.update_message.is_empty()) {
            return Err("somebody else has changed it".to_owned());
        }
        let is_job = self.goal == Goal::Completed;
        if (progress.is_paused() && !is_job) || (!is_wanted && progress.converged) {
            return Err(format!("{}; {advice}", progress.update_message));
        }

        if let Some(task) = progress
            .given_up
            .first()
            .filter(|_| is_job || progress.cannot_converge())
        {
            let error = if task.error.is_empty() {
                task.state.to_string()
            } else {
                task.error.clone()
            };
            return Err(match is_job {
                true => error,
                false => format!(
                    "{} ended and is not restarted: {error}; {advice}",
                    task.name
                ),
            });
        }

        let total = progress.job.map_or(progress.desired, |job| job.total) as usize;
        let completed = progress
            .job
            .map_or(self.completed.len(), |job| job.completed as usize);
        Ok(if is_job {
            is_wanted && completed >= total
        } else {
            progress.converged
        })
    }

    /// A restart policy can bring a task back, so one failure is not enough.
    fn count_tasks(&mut self, state: &ClusterState, service: &Service) -> Result<(), String> {
        let failures_max = match self.goal {
            Goal::Completed => DEPLOYMENT_JOB_FAILURES_MAX,
            _ => DEPLOYMENT_FAILURES_MAX,
        };

        for task in state.tasks_of_service(service.id) {
            if task.template_version != service.template_version || self.ignored.contains(&task.id)
            {
                continue;
            }
            let name = || state.task_name(task);
            if is_unhealthy(task) && self.goal != Goal::Completed {
                return Err(format!("{} is unhealthy: {}", name(), error_of(task)));
            }

            if task.status.state == TaskState::Complete && task.ended_unasked {
                self.completed.insert(task.slot);
            } else if task.has_failed() {
                let failed = self.failed.entry(task.slot).or_default();
                failed.insert(task.id);
                if failed.len() >= failures_max {
                    return Err(format!(
                        "{} failed {failures_max} times: {}",
                        name(),
                        error_of(task)
                    ));
                }
            }
        }
        Ok(())
    }

    /// A job that runs has no limit. A node reports no progress while it fetches and compiles an image.
    fn timeout(&self) -> Option<Duration> {
        let has_task = |state: TaskState| self.last.tasks.iter().any(|task| task.state == state);
        if self.goal == Goal::Completed
            && (has_task(TaskState::Starting) || has_task(TaskState::Running))
        {
            return None;
        }
        match self.row.timeout_ms {
            None if has_task(TaskState::Preparing) => Some(DEPLOYMENT_PREPARATION_TIMEOUT),
            // A timeout that was chosen to fail early must not also break off the way back.
            _ if self.row.state == DeploymentState::TakingBack => {
                Some(patience(self.row).max(DEPLOY_TIMEOUT_DEFAULT))
            }
            _ => Some(patience(self.row)),
        }
    }
}

/// How long a service may make no progress.
pub(super) fn patience(row: &Deployment) -> Duration {
    match row.timeout_ms {
        Some(chosen_ms) => Duration::from_millis(chosen_ms),
        None if row.kind.is_taken_back() => DEPLOY_TIMEOUT_DEFAULT,
        None => STACK_DEPLOY_TIMEOUT_DEFAULT,
    }
}

pub(super) fn is_unhealthy(task: &Task) -> bool {
    task.status.health == Some(Health::Unhealthy)
}

pub(super) fn error_of(task: &Task) -> String {
    match task.status.message.as_str() {
        "" => task.status.state.to_string(),
        message => cut(message),
    }
}

/// Tasks choose these texts, and the state keeps them.
pub(crate) fn cut(text: &str) -> String {
    format!("{text:.DEPLOYMENT_TEXT_CHARS_MAX$}")
}
