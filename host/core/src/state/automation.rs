//! Applies the commands for autoscaling, verdicts on updates, rebalancing and scheduled backups. `runs` applies those
//! for jobs.
use std::sync::Arc;

use crate::automation::{
    AutomationCommand, BackupOutcome, BackupPlan, Decision, Rebalancing, ScheduledBackups, Sizing,
};
use crate::certificate::SealedKey;
use crate::command::Rejection;
use crate::id::{Index, ServiceId};
use crate::limits::INTERVAL_MAX;
use crate::spec::{ServiceMode, ServiceSpec, UpdateState};

use super::volume_backup::check_retention;
use super::{ClusterState, Writer};

impl ClusterState {
    pub fn rebalancing(&self) -> Rebalancing {
        self.cluster
            .as_ref()
            .map(|cluster| cluster.rebalancing)
            .unwrap_or_default()
    }

    pub fn scheduled_backups(&self) -> Option<&Arc<ScheduledBackups>> {
        self.cluster.as_ref()?.backups.as_ref()
    }
}

impl Writer<'_> {
    pub(super) fn automate(&mut self, command: &AutomationCommand) -> Result<(), Rejection> {
        match command {
            AutomationCommand::Size {
                service,
                replicas,
                decision,
            } => self.size(*service, *replicas, decision),
            AutomationCommand::Judge {
                service,
                template_version,
                failure,
            } => self.judge(*service, *template_version, failure.as_deref()),
            AutomationCommand::Run { service } => self.run_job(*service),
            AutomationCommand::Pause { service, is_paused } => {
                self.change_pause(*service, |runs| runs.is_paused = *is_paused)
            }
            AutomationCommand::Move(moves) => {
                for (task, node) in moves {
                    let _is_left_out = self.set_destination(*task, Some(*node));
                }
                Ok(())
            }
            AutomationCommand::Rebalance {
                is_automatic,
                delay_ms,
            } => self.set_rebalancing(*is_automatic, *delay_ms),
            AutomationCommand::ScheduleBackups(None) => {
                self.edit_cluster(|cluster| cluster.backups = None)
            }
            AutomationCommand::ScheduleBackups(Some(new)) => self.schedule_backups(&new.0, &new.1),
            AutomationCommand::BackedUp { version, outcome } => self.note_backup(*version, outcome),
            AutomationCommand::Deploy(command) => self.change_deployment(command),
            AutomationCommand::Preview(command) => self.change_preview(command),
        }
    }

    /// The previous spec stays, so that `service rollback` still undoes the last change of a user.
    fn size(&mut self, id: ServiceId, replicas: u32, decision: &Decision) -> Result<(), Rejection> {
        let service = self.state.service_to_change(id)?;
        let is_current = replicas > 0 && service.spec.mode == ServiceMode::Replicated { replicas };
        let bounds = service.spec.automation.autoscale.filter(|_| is_current);
        let bounds = bounds.ok_or_else(|| outdated(&service.spec))?;

        let at = self.at;
        let sizing = |reason: &str, is_blocked| {
            Some(Sizing {
                at,
                reason: reason.to_owned(),
                is_blocked,
            })
        };
        match decision {
            Decision::Resize { replicas, reason } => {
                let spec = ServiceSpec {
                    mode: ServiceMode::Replicated {
                        replicas: bounds.nearest(*replicas),
                    },
                    ..ServiceSpec::clone(&service.spec)
                };
                self.replace_spec(&service, Arc::new(spec), |row| {
                    row.sizing = sizing(reason, false)
                });
            }
            Decision::Blocked(reason) => {
                self.edit_service(id, |row| row.sizing = sizing(reason, true))
            }
            Decision::Calm => self.edit_service(id, |row| row.sizing = None),
        }
        Ok(())
    }

    /// An update that cannot be rolled back is paused.
    fn judge(
        &mut self,
        id: ServiceId,
        template_version: Index,
        failure: Option<&str>,
    ) -> Result<(), Rejection> {
        let service = self.state.service_to_change(id)?;
        if !service.has_watched_update() || service.template_version != template_version {
            return Err(outdated(&service.spec));
        }

        let Some(failure) = failure else {
            self.edit_service(id, |row| row.approved = Some(template_version));
            return Ok(());
        };
        if self
            .undo_update(&service, &format!("update rolled back: {failure}"))
            .is_err()
        {
            self.edit_service(id, |row| {
                row.approved = None;
                if let Some(update) = &mut row.update {
                    (update.state, update.message) =
                        (UpdateState::Paused, format!("update paused: {failure}"));
                }
            });
        }
        Ok(())
    }

    fn set_rebalancing(
        &mut self,
        is_automatic: Option<bool>,
        delay_ms: Option<u64>,
    ) -> Result<(), Rejection> {
        if delay_ms.is_some_and(|delay_ms| u128::from(delay_ms) > INTERVAL_MAX.as_millis()) {
            let hours = INTERVAL_MAX.as_secs() / 3600;
            return Err(Rejection::Invalid(format!(
                "--rebalance-after must be at most {hours} hours"
            )));
        }

        self.edit_cluster(|cluster| {
            let settings = &mut cluster.rebalancing;
            settings.is_automatic = is_automatic.unwrap_or(settings.is_automatic);
            settings.delay_ms = delay_ms.or(settings.delay_ms);
        })
    }

    fn schedule_backups(&mut self, plan: &BackupPlan, access: &SealedKey) -> Result<(), Rejection> {
        check_retention(plan.retention())?;
        self.state.check_can_open(access)?;

        let backups = ScheduledBackups {
            plan: plan.clone(),
            access: access.clone(),
            version: self.index,
            outcome: BackupOutcome::default(),
        };
        self.edit_cluster(|cluster| cluster.backups = Some(Arc::new(backups)))
    }

    fn note_backup(&mut self, version: Index, new: &BackupOutcome) -> Result<(), Rejection> {
        let current = self
            .state
            .scheduled_backups()
            .filter(|backups| backups.version == version);
        let Some(mut backups) = current.cloned() else {
            return Ok(());
        };

        let outcome = &mut Arc::make_mut(&mut backups).outcome;
        outcome.last = new.last.clone().or(outcome.last.take());
        outcome.problem.clone_from(&new.problem);
        self.edit_cluster(|cluster| cluster.backups = Some(backups))
    }
}

fn outdated(spec: &ServiceSpec) -> Rejection {
    Rejection::Stale(format!(
        "service '{}' has changed since this decision",
        spec.name
    ))
}
