//! The history of a stack: finds deployments, ends them, and removes what no rollback needs any more.
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::ObjectKey;
use crate::command::Rejection;
use crate::deployment::{Deployment, DeploymentKind, DeploymentState, STACK_LABEL, Step};
use crate::id::{DeploymentId, FileId};
use crate::limits::DEPLOYMENTS_KEPT;
use crate::state::{ClusterState, RowKey, Service, Writer};

impl ClusterState {
    pub fn deployments(&self) -> impl Iterator<Item = &Arc<Deployment>> {
        self.deployments.values()
    }

    pub fn deployment(&self, id: DeploymentId) -> Option<&Arc<Deployment>> {
        self.deployments.get(&id)
    }

    /// The oldest one comes first.
    pub fn history_of(&self, stack: &str) -> Vec<&Arc<Deployment>> {
        let mut history = Vec::from_iter(self.deployments().filter(|row| row.stack == stack));
        history.sort_by_key(|row| row.number);
        history
    }

    /// Returns the scrub of the last deployment that succeeded. A rollback keeps it, as it keeps the data.
    pub fn scrub_of(&self, stack: &str) -> &[Step] {
        let mut history = self.history_of(stack).into_iter();
        let last = history.rfind(|row| row.state == DeploymentState::Succeeded);
        last.map_or(&[], |row| &row.scrub)
    }

    pub(super) fn next_deployment(&self, stack: &str) -> u64 {
        self.history_of(stack).last().map_or(0, |last| last.number) + 1
    }

    pub fn running_deployment(&self, stack: &str) -> Option<&Arc<Deployment>> {
        self.deployments()
            .find(|row| row.stack == stack && !row.state.has_ended())
    }

    /// The error is stale, because the request can succeed later.
    pub fn check_not_deploying(&self, stack: &str) -> Result<(), Rejection> {
        match self
            .running_deployment(stack)
            .filter(|row| row.is_exclusive())
        {
            Some(row) => Err(Rejection::Stale(format!(
                "deployment {} of {stack} has not ended; wait for it, or end it with 'minicloud stack cancel {stack}'",
                row.number
            ))),
            None => Ok(()),
        }
    }

    pub fn services_of_stack(&self, stack: &str) -> impl Iterator<Item = &Arc<Service>> {
        let services = self.services.values().filter(|service| !service.removing);
        services.filter(move |service| {
            service
                .spec
                .labels
                .get(STACK_LABEL)
                .is_some_and(|own| own == stack)
        })
    }

    /// Returns a deployment that returns to an earlier one, without its ids and its origin.
    ///
    /// Without a number, that is the last one that succeeded before the version that the stack has now.
    pub fn rollback_of(&self, stack: &str, number: Option<u64>) -> Result<Deployment, Rejection> {
        self.check_not_deploying(stack)?;
        let target = self.rollback_target(stack, number)?;
        let is_known = |name: &String| {
            target.others.contains(name)
                || target
                    .steps
                    .iter()
                    .any(|step| step.spec.is_some() && step.name == *name)
        };

        let mut steps = Vec::new();
        for step in target
            .steps
            .iter()
            .filter(|step| step.spec.is_some() && !step.ends())
        {
            steps.push(Step {
                name: step.name.clone(),
                spec: step.spec.clone(),
                group: step.group,
                ..Step::default()
            });
        }
        for service in self
            .services_of_stack(stack)
            .filter(|it| !is_known(&it.spec.name))
        {
            let name = service.spec.name.clone();
            steps.push(Step {
                name,
                ..Step::default()
            });
        }

        Ok(Deployment {
            stack: stack.to_owned(),
            number: self.next_deployment(stack),
            kind: DeploymentKind::Rollback,
            returns_to: Some(target.number),
            origin: target.origin.clone(),
            scrub: self.scrub_of(stack).to_vec(),
            steps,
            ..Deployment::default()
        })
    }

    fn rollback_target(
        &self,
        stack: &str,
        number: Option<u64>,
    ) -> Result<&Arc<Deployment>, Rejection> {
        let (history, advice) = (
            self.history_of(stack),
            format!("see 'minicloud stack history {stack}'"),
        );
        let has_succeeded = |row: &&Arc<Deployment>| row.state == DeploymentState::Succeeded;

        let Some(number) = number else {
            let mut effective = history
                .into_iter()
                .rev()
                .filter(|row| row.state != DeploymentState::TakenBack);
            effective.next();
            return effective.find(has_succeeded).ok_or_else(|| {
                Rejection::NotFound(format!(
                    "{stack} has no earlier deployment that succeeded; {advice}"
                ))
            });
        };
        match history.into_iter().find(|row| row.number == number) {
            Some(row) if has_succeeded(&row) => Ok(row),
            Some(_) => Err(Rejection::Conflict(format!(
                "deployment {number} of {stack} did not succeed; {advice}"
            ))),
            None => Err(Rejection::NotFound(format!(
                "{stack} has no deployment {number}; {advice}"
            ))),
        }
    }

    /// Fails if a deployment that has not ended may still need the file.
    pub(in crate::state) fn check_file_not_deploying(&self, id: FileId) -> Result<(), Rejection> {
        for row in self.deployments().filter(|row| row.is_exclusive()) {
            let mut files = row.needed_specs().flat_map(|spec| spec.task.files());
            if let Some((kind, file)) = files.find(|(_, file)| file.id == id) {
                return Err(Rejection::Conflict(format!(
                    "{kind} '{}' is used by deployment {} of {}; wait until it has ended",
                    file.name, row.number, row.stack
                )));
            }
        }
        Ok(())
    }
}

impl Writer<'_> {
    pub(super) fn end_deployment(&mut self, mut row: Deployment, state: DeploymentState) {
        self.close_deployment(row.clone(), state);
        if state != DeploymentState::Succeeded {
            return;
        }

        let kept = self.state.needed_specs();
        let kept = BTreeSet::from_iter(
            kept.flat_map(|spec| spec.task.files())
                .map(|(_, file)| file.id),
        );
        for file in self.state.files.clone().values() {
            // A newer file belongs to a deployment that waits for this one.
            let is_own = file.spec.labels.get(STACK_LABEL) == Some(&row.stack)
                && self.state.owners.stack_of(ObjectKey::File(file.id)) == Some(row.stack.as_str())
                && file.version < row.started;
            if is_own && !kept.contains(&file.id) && self.remove_file(file.id).is_ok() {
                row.removed_files
                    .push((file.spec.kind, file.spec.name.clone()));
            }
        }
        self.close_deployment(row, state);
    }

    /// Deployments that failed do not displace those that succeeded.
    pub(super) fn close_deployment(&mut self, mut row: Deployment, state: DeploymentState) {
        (row.state, row.ended_at) = (state, Some(self.at));
        for step in &mut row.steps {
            step.before = None;
        }
        let stack = row.stack.clone();
        self.put_deployment(row);

        let history = self.state.history_of(&stack).into_iter().rev();
        let (good, bad): (Vec<_>, Vec<_>) =
            history.partition(|row| row.state == DeploymentState::Succeeded);
        let old = [good, bad]
            .into_iter()
            .flat_map(|rows| rows.into_iter().skip(DEPLOYMENTS_KEPT));
        for id in Vec::from_iter(old.map(|row| row.id)) {
            self.remove(RowKey::Deployment(id));
        }
    }

    pub(in crate::state) fn forget_deployments(&mut self, stack: &str) {
        for id in Vec::from_iter(self.state.history_of(stack).iter().map(|row| row.id)) {
            self.remove(RowKey::Deployment(id));
        }
    }

    /// A cluster that continues from a backup must not run migrations by itself, on data of another time.
    pub(in crate::state) fn stop_deployments(&mut self) {
        let rows = self.state.deployments.clone();
        for row in rows.values().filter(|row| !row.state.has_ended()) {
            let mut row = Deployment::clone(row);
            let failure = row.failure.get_or_insert_default();
            failure
                .causes
                .push("the cluster was restored from a backup".to_owned());
            self.close_deployment(row, DeploymentState::Failed);
        }
    }
}
