//! The events of autoscaling, schedules and watched updates: `scaling_blocked`, `update_approved`, `run_started`,
//! `run_completed`, `run_failed`, `run_stopped`, `run_skipped`, `paused` and `resumed`.
use crate::automation::{RunCause, RunState};
use crate::state::Service;

use super::Recorder;

impl Recorder<'_> {
    pub(super) fn automation(&mut self, old: &Service, new: &Service) {
        if let Some(sizing) = new
            .sizing
            .as_ref()
            .filter(|sizing| sizing.is_blocked && new.sizing != old.sizing)
        {
            self.add_for_service("scaling_blocked", new, sizing.reason.clone());
        }
        if new.approved.is_some() && new.approved != old.approved {
            self.add_for_service("update_approved", new, String::new());
        }
        if new.spec.automation.schedule.is_some() {
            self.runs(old, new);
        }
    }

    fn runs(&mut self, old: &Service, service: &Service) {
        let (old, new) = (&old.runs, &service.runs);
        if old.is_paused != new.is_paused {
            let action = if new.is_paused { "paused" } else { "resumed" };
            self.add_for_service(action, service, String::new());
        }
        if new.skipped > old.skipped {
            self.add_for_service("run_skipped", service, new.skip_reason.clone());
        }

        for run in new.history.iter().filter(|run| !old.history.contains(run)) {
            let number = run.number;
            let (action, detail) = match (run.state, run.trigger.cause) {
                (RunState::Running, RunCause::Schedule) => ("run_started", format!("run {number}")),
                (RunState::Running, cause) => ("run_started", format!("run {number} ({cause})")),
                (RunState::Complete, _) => ("run_completed", format!("run {number}")),
                _ if run.has_failed() => ("run_failed", run.summary()),
                _ => ("run_stopped", run.summary()),
            };
            self.add_for_service(action, service, detail);
        }
    }
}
