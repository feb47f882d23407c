//! Applies the commands of deployments, and moves a deployment from group to group.
//!
//! `begin` admits one, `steps` changes its services, and `history` ends it and finds earlier ones.
mod begin;
mod history;
mod steps;

use std::sync::Arc;

use crate::command::Rejection;
use crate::deployment::{Deployment, DeploymentCommand, DeploymentFailure, DeploymentState, Step};
use crate::id::{DeploymentId, Index};
use crate::state::Rule;

use super::{Row, Writer};

impl Writer<'_> {
    pub(super) fn change_deployment(
        &mut self,
        command: &DeploymentCommand,
    ) -> Result<(), Rejection> {
        self.state.require(Rule::Deployments)?;

        match command {
            DeploymentCommand::Begin(wanted) => self.begin_deployment(wanted)?,
            DeploymentCommand::Advance {
                id,
                revision,
                leftovers,
            } => {
                let row = self.deployment_at(*id, *revision)?;
                self.advance(row, leftovers);
            }
            DeploymentCommand::Fail {
                id,
                revision,
                failure,
            } => {
                let row = self.deployment_at(*id, *revision)?;
                self.fail(row, failure.clone());
            }
            DeploymentCommand::Snapshot { id, revision, name } => {
                let mut row = self.deployment_at(*id, *revision)?;
                row.awaited_snapshot().ok_or_else(outdated)?;
                if let Some(missing) = row.snapshots.iter_mut().find(|it| it.name.is_none()) {
                    missing.name = Some(name.clone());
                }
                self.start_group(row);
            }
            DeploymentCommand::Cancel { id, user } => {
                let row = self.state.deployments.get(id).ok_or_else(outdated)?;
                let row = self.deployment_at(*id, row.revision)?;
                self.fail(
                    row,
                    DeploymentFailure::of(format!("{user} has cancelled it")),
                );
            }
            DeploymentCommand::Forget { stack } => {
                self.forget_deployments(stack);
                self.end_if_empty(stack);
            }
        }
        Ok(())
    }

    fn deployment_at(&self, id: DeploymentId, revision: Index) -> Result<Deployment, Rejection> {
        let row = self.state.deployments.get(&id);
        let row = row.filter(|row| row.revision == revision && !row.state.has_ended());
        row.map(|row| Deployment::clone(row)).ok_or_else(outdated)
    }

    fn put_deployment(&mut self, mut row: Deployment) {
        row.revision = self.index;
        self.put(Row::Deployment(Arc::new(row)));
    }

    fn advance(&mut self, mut row: Deployment, leftovers: &[String]) {
        if row.state == DeploymentState::TakingBack {
            let failure = row.failure.get_or_insert_default();
            failure.leftovers.extend_from_slice(leftovers);
            let below = row.group;
            return self.take_back_below(row, below);
        }
        if row.awaited_snapshot().is_some() {
            return self.put_deployment(row);
        }

        // A service of an earlier group can have changed since it arrived.
        let is_lost = |step: &&Step| {
            let service = self.state.services.get(&step.service);
            step.action.is_some()
                && step.spec.is_some()
                && service.is_none_or(|it| !step.is_in_effect(it))
        };
        if let Some(step) = row.steps.iter().find(is_lost) {
            let cause = format!("service {} was changed or removed meanwhile", step.name);
            return self.fail(row, DeploymentFailure::of(cause));
        }

        let mut groups = row.steps.iter().map(|step| step.group);
        match groups.find(|group| *group > row.group) {
            Some(group) => self.start_group(Deployment { group, ..row }),
            None => self.end_deployment(row, DeploymentState::Succeeded),
        }
    }

    fn start_group(&mut self, mut row: Deployment) {
        if row.awaited_snapshot().is_some() {
            return self.put_deployment(row);
        }

        match self.apply_group(&mut row) {
            Ok(()) => self.put_deployment(row),
            Err(rejection) => self.fail(row, DeploymentFailure::of(rejection.to_string())),
        }
    }

    fn fail(&mut self, mut row: Deployment, failure: DeploymentFailure) {
        if row.state == DeploymentState::TakingBack {
            let first = row.failure.get_or_insert_default();
            first.leftovers.extend(failure.causes);
            return self.end_deployment(row, DeploymentState::Failed);
        }

        row.failure = Some(failure);
        if !row.kind.is_taken_back() {
            return self.end_deployment(row, DeploymentState::Failed);
        }
        row.state = DeploymentState::TakingBack;
        self.take_back_below(row, u32::MAX);
    }

    /// Takes back the highest group below this one that needs it. Without one, the deployment ends.
    fn take_back_below(&mut self, mut row: Deployment, mut below: u32) {
        while let Some(step) = row.steps.iter().rfind(|step| step.group < below) {
            (row.group, below) = (step.group, step.group);
            self.undo_group(&mut row);
            if row.current_steps().any(|step| step.undo.is_some()) {
                return self.put_deployment(row);
            }
        }

        let failure = row.failure.as_ref();
        match failure.is_some_and(|failure| !failure.leftovers.is_empty()) {
            true => self.end_deployment(row, DeploymentState::Failed),
            false => self.end_deployment(row, DeploymentState::TakenBack),
        }
    }
}

fn outdated() -> Rejection {
    Rejection::Stale("the deployment has moved on or ended meanwhile".to_owned())
}
