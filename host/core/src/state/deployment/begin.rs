//! Admits a deployment: checks all its changes before the first one is made, and notes what it replaces.
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::command::Rejection;
use crate::deployment::{
    Deployment, DeploymentKind, DeploymentState, STACK_LABEL, Step, StepAction,
};
use crate::id::{DeploymentId, RANDOM_ID_END};
use crate::spec::RestartCondition;
use crate::state::{ClusterState, Service, Writer};
use crate::task::TaskState;

impl Writer<'_> {
    pub(in crate::state) fn begin_deployment(
        &mut self,
        wanted: &Deployment,
    ) -> Result<(), Rejection> {
        let stack = &wanted.stack;
        match self.state.deployments.get(&wanted.id) {
            Some(known) if known.stack == *stack => return Ok(()),
            Some(_) => {
                return Err(Rejection::Invalid(
                    "the id is in use; choose a random one".to_owned(),
                ));
            }
            None => {}
        }
        self.state.check_not_deploying(stack)?;
        // The target and the removals of a rollback follow from the history as it was.
        if wanted.returns_to.is_some() && wanted.number != self.state.next_deployment(stack) {
            return Err(Rejection::Conflict(format!(
                "{stack} was deployed meanwhile; see 'minicloud stack history {stack}', and roll back again"
            )));
        }
        check_steps(wanted)?;
        let mut row = self.ordered(wanted)?;

        if let Some(detached) = self.state.running_deployment(stack) {
            let detached = Deployment::clone(detached);
            self.close_deployment(detached, DeploymentState::Replaced);
        }
        self.adopt_services(&row);

        for step in &mut row.steps {
            let service = self.state.service_named(&step.name);
            step.before = service.map(|service| service.last_working());
        }
        let names = self
            .state
            .services_of_stack(stack)
            .map(|it| it.spec.name.clone());
        row.others =
            Vec::from_iter(names.filter(|name| row.steps.iter().all(|step| step.name != *name)));
        row.number = self.state.next_deployment(stack);
        row.group = row.steps.first().map_or(0, |step| step.group);
        (row.state, row.started, row.started_at) = (DeploymentState::Running, self.index, self.at);

        self.start_group(row);
        Ok(())
    }

    /// Gives the removals their group, and fails if the cluster would reject a step.
    ///
    /// A deployment that can be taken back removes services last, unless a new one needs their ports.
    fn ordered(&self, wanted: &Deployment) -> Result<Deployment, Rejection> {
        let with_removals_in = |removals: u32| {
            let mut row = wanted.clone();
            for step in &mut row.steps {
                step.group = match (&step.spec, wanted.kind) {
                    (_, DeploymentKind::Detached) => 0,
                    (Some(_), _) => step.group.saturating_add(1).min(u32::MAX - 2),
                    (None, _) => removals,
                };
            }
            row.steps
                .sort_by_key(|step| (step.group, step.spec.is_some()));
            self.rehearse_deployment(row.clone()).map(|()| row)
        };

        match wanted.kind.is_taken_back() {
            true => with_removals_in(u32::MAX - 1).or_else(|_| with_removals_in(0)),
            false => with_removals_in(0),
        }
    }

    fn rehearse_deployment(&self, mut row: Deployment) -> Result<(), Rejection> {
        let mut copy = self.state.clone();
        let mut writer = Writer::new(&mut copy, self.index, self.at);
        for group in BTreeSet::from_iter(row.steps.iter().map(|step| step.group)) {
            row.group = group;
            writer.apply_group(&mut row)?;
        }
        Ok(())
    }

    /// Starts the history with the services that the stack has already.
    fn adopt_services(&mut self, first: &Deployment) {
        let state = &*self.state;
        let services = Vec::from_iter(state.services_of_stack(&first.stack));
        let Some(since) = services.iter().map(|service| service.updated_at).max() else {
            return;
        };
        let id = DeploymentId((first.id.0 % RANDOM_ID_END + 1) % RANDOM_ID_END);
        if !state.history_of(&first.stack).is_empty() || state.deployments.contains_key(&id) {
            return;
        }

        let step_of = |service: &&Arc<Service>| Step {
            name: service.spec.name.clone(),
            spec: Some(service.last_working().spec),
            is_awaited: has_completed(state, service),
            action: Some(StepAction::Unchanged),
            service: service.id,
            ..Step::default()
        };
        let earlier = Deployment {
            id,
            stack: first.stack.clone(),
            number: 1,
            kind: DeploymentKind::Earlier,
            steps: services.iter().map(step_of).collect(),
            state: DeploymentState::Succeeded,
            started_at: since,
            ended_at: Some(since),
            ..Deployment::default()
        };
        self.put_deployment(earlier);
    }
}

fn check_steps(wanted: &Deployment) -> Result<(), Rejection> {
    let (stack, mut names) = (&wanted.stack, BTreeSet::new());
    for step in &wanted.steps {
        let name = &step.name;
        if !names.insert(name) {
            return Err(Rejection::Invalid(format!(
                "service '{name:.100}' occurs twice; name it once"
            )));
        }
        let mut specs = step.spec.iter();
        if specs.any(|spec| spec.name != *name || spec.labels.get(STACK_LABEL) != Some(stack)) {
            return Err(Rejection::Invalid(format!(
                "service '{name:.100}' is not of this stack; give it the label {STACK_LABEL}={stack:.100}"
            )));
        }
    }
    Ok(())
}

/// Whether the service is no job, but works like one.
fn has_completed(state: &ClusterState, service: &Service) -> bool {
    let mut tasks = state.tasks_of_service(service.id);
    !service.spec.mode.is_job()
        && service.spec.task.restart.condition != RestartCondition::Any
        && tasks.any(|task| task.ended_unasked && task.status.state == TaskState::Complete)
}
