//! How the state machine of a task evaluates health checks.
use std::time::Duration;

use minicloud_core::spec::{HealthCheck, RestartCondition};
use minicloud_core::task::{Health, TaskState};
use minicloud_core::time::Timestamp;

use super::{Action, Busy, Machine};
use crate::limits::HEALTH_START_INTERVAL_MAX;

impl Machine {
    pub(super) fn health(&self) -> Option<&HealthCheck> {
        self.assigned.as_ref()?.template.health.as_ref()
    }

    fn is_restarted(&self) -> bool {
        let assigned = self.assigned.as_ref();
        assigned.is_some_and(|it| it.template.restart.condition != RestartCondition::None)
    }

    /// Evaluates a health check.
    pub(super) fn probed(
        &mut self,
        answer: Result<(), String>,
        now: Timestamp,
        actions: &mut Vec<Action>,
    ) {
        let Some(check) = self.health().cloned() else {
            return;
        };
        if self.busy != Busy::No || self.observed.is_final() {
            return;
        }

        let interval = Duration::from_millis(check.interval_ms);
        let starting = self.observed == TaskState::Starting;
        match answer {
            Ok(()) if starting || self.failed_checks >= check.retries => {
                self.failed_checks = 0;
                self.report_health(
                    TaskState::Running,
                    Health::Healthy,
                    String::new(),
                    now,
                    actions,
                );
                actions.push(Action::Probe(interval));
            }
            Ok(()) => {
                self.failed_checks = 0;
                actions.push(Action::Probe(interval));
            }
            Err(why) if starting => self.starting_check_failed(&check, why, now, actions),
            Err(why) => self.running_check_failed(&check, why, now, actions),
        }
    }

    /// A health check of a starting task failed. The next check follows soon, until the time for
    /// all attempts has passed.
    fn starting_check_failed(
        &mut self,
        check: &HealthCheck,
        why: String,
        now: Timestamp,
        actions: &mut Vec<Action>,
    ) {
        let since = self.started_at.unwrap_or(now);
        if now.since(since) >= Duration::from_millis(check.startup_timeout_ms()) {
            self.unhealthy = Some(format!("health check never succeeded: {why}"));
            return self.drain(actions);
        }

        let first = self.failed_checks == 0;
        self.failed_checks = self.failed_checks.saturating_add(1);
        if first {
            self.report_health(
                TaskState::Starting,
                Health::Starting,
                format!("health check: {why}"),
                now,
                actions,
            );
        }
        actions.push(Action::Probe(
            Duration::from_millis(check.interval_ms).min(HEALTH_START_INTERVAL_MAX),
        ));
    }

    /// A health check of a running task failed. This does not count during the start period.
    fn running_check_failed(
        &mut self,
        check: &HealthCheck,
        why: String,
        now: Timestamp,
        actions: &mut Vec<Action>,
    ) {
        let in_start_period = now.since(self.started_at.unwrap_or(now))
            < Duration::from_millis(check.start_period_ms);
        self.failed_checks = if in_start_period {
            0
        } else {
            self.failed_checks.saturating_add(1)
        };

        if self.failed_checks < check.retries {
            return actions.push(Action::Probe(Duration::from_millis(check.interval_ms)));
        }

        let why = format!("health check failed {} times: {why}", self.failed_checks);
        // No other task would take its place, so it may recover, as a container of Compose can.
        if !self.is_restarted() {
            if self.failed_checks == check.retries {
                self.report_health(TaskState::Running, Health::Unhealthy, why, now, actions);
            }
            return actions.push(Action::Probe(Duration::from_millis(check.interval_ms)));
        }

        self.unhealthy = Some(why.clone());
        self.report_health(TaskState::Running, Health::Unhealthy, why, now, actions);
        self.busy = Busy::Leaving;
        actions.push(Action::AwaitUnhealthyRouteRemoval);
    }
}
