//! Changes the services of one group of a deployment, and changes them back.
use crate::command::Rejection;
use crate::deployment::{Deployment, DeploymentKind, STACK_LABEL, Step, StepAction};
use crate::spec::{ServiceMode, ServiceSpec, TaskTemplate, UpdateState};
use crate::state::{Service, Writer};

impl Writer<'_> {
    /// Stops at the first step that the cluster rejects.
    pub(super) fn apply_group(&mut self, row: &mut Deployment) -> Result<(), Rejection> {
        let group = row.group;
        for step in row.steps.iter_mut().filter(|step| step.group == group) {
            let existing = self.state.service_named(&step.name).cloned();
            let applied = self.apply_step(step, existing.as_deref(), &row.stack, row.kind);

            step.action = Some(applied.map_err(|rejection| named(&step.name, rejection))?);
            step.service = existing.map_or(step.new_id, |service| service.id);
            step.applied = self.index;
        }
        Ok(())
    }

    fn apply_step(
        &mut self,
        step: &Step,
        existing: Option<&Service>,
        stack: &String,
        kind: DeploymentKind,
    ) -> Result<StepAction, Rejection> {
        if existing.is_some_and(|service| service.spec.labels.get(STACK_LABEL) != Some(stack)) {
            return Err(Rejection::Conflict(format!(
                "it exists, and is not of the stack {stack}; rename it in the file, or remove that one"
            )));
        }

        match (&step.spec, existing) {
            (None, None) => Ok(StepAction::Unchanged),
            (None, Some(service)) => self
                .remove_service(service.id)
                .map(|()| StepAction::Removed),
            (Some(spec), None) => self
                .create_service(step.new_id, spec)
                .map(|()| StepAction::Created),
            (Some(spec), Some(service)) => self.update_in_step(step, spec, service, kind),
        }
    }

    fn update_in_step(
        &mut self,
        step: &Step,
        spec: &ServiceSpec,
        service: &Service,
        kind: DeploymentKind,
    ) -> Result<StepAction, Rejection> {
        let mut spec = spec.clone();
        spec.continue_from(&service.spec);
        let has_same_tasks = spec.task == service.spec.task;

        // The deployment takes over an update that has not completed, and tries a paused one again.
        let update = service.update.as_ref().map(|update| update.state);
        let update = update.filter(|_| kind.is_taken_back());
        let is_unfinished = matches!(update, Some(UpdateState::Updating | UpdateState::Paused));
        let is_paused = update.is_some_and(UpdateState::is_paused);
        // A migration runs once for each deployment, because its database may be another one.
        let repeats = step.is_awaited && kind == DeploymentKind::Deploy;

        let action = match spec == *service.spec {
            true if repeats => StepAction::Repeated,
            true if !is_unfinished && !is_paused => StepAction::Unchanged,
            _ => StepAction::Updated,
        };
        if has_same_tasks && (repeats || is_paused) {
            spec.task.force_update = spec.task.force_update.wrapping_add(1);
        }
        if spec != *service.spec {
            self.update_service(service.id, service.version, &spec)?;
        }
        Ok(action)
    }

    pub(super) fn undo_group(&mut self, row: &mut Deployment) {
        let (group, failure) = (row.group, row.failure.get_or_insert_default());
        for step in row
            .steps
            .iter_mut()
            .rev()
            .filter(|step| step.group == group)
        {
            match self.undo_step(step) {
                Ok(undo) => (step.undo, step.applied) = (undo, self.index),
                Err(rejection) => {
                    let leftover = format!("cannot roll back service {}: {rejection}", step.name);
                    failure.leftovers.push(leftover);
                }
            }
        }
    }

    /// Leaves a service alone if somebody else has changed or removed it since the step.
    fn undo_step(&mut self, step: &mut Step) -> Result<Option<StepAction>, Rejection> {
        if !step.has_changed() {
            return Ok(None);
        }
        if step.action == Some(StepAction::Removed) {
            return self.create_again(step);
        }
        let service = self.state.services.get(&step.service).cloned();
        let Some(service) = service.filter(|service| !service.removing) else {
            return Ok(None);
        };
        if !step.is_in_effect(&service) && !step.is_as_before(&service) {
            return Err(Rejection::Conflict(
                "somebody else has changed it".to_owned(),
            ));
        }

        match &step.before {
            Some(_) if step.ends() => self.stop_job(&service),
            Some(before) => self
                .return_to(&service, before)
                .map(|()| Some(StepAction::RolledBack)),
            None => self
                .remove_service(service.id)
                .map(|()| Some(StepAction::Removed)),
        }
    }

    fn create_again(&mut self, step: &mut Step) -> Result<Option<StepAction>, Rejection> {
        let Some(before) = step.before.clone() else {
            return Ok(None);
        };
        if step.ends() || (before.spec.mode.is_job() && before.spec.automation.schedule.is_none()) {
            return Err(Rejection::Conflict("the job would run again".to_owned()));
        }

        self.create_service(step.new_id, &before.spec)?;
        step.service = step.new_id;
        Ok(Some(StepAction::Created))
    }

    /// A job that waits or retries would otherwise do its work after the deployment was taken back.
    fn stop_job(&mut self, service: &Service) -> Result<Option<StepAction>, Rejection> {
        let tasks = self.state.tasks_of_service(service.id);
        let tasks =
            Vec::from_iter(tasks.filter(|task| task.template_version == service.template_version));
        let is_over = !tasks.is_empty() && tasks.iter().all(|task| !task.is_live());

        let can_scale = matches!(
            service.spec.mode,
            ServiceMode::Replicated { .. } | ServiceMode::ReplicatedJob { .. }
        );
        if is_over || !can_scale {
            return Ok(None);
        }
        self.scale_services(&[(service.id, 0)].into())?;
        Ok(Some(StepAction::Stopped))
    }
}

fn named(service: &str, rejection: Rejection) -> Rejection {
    match rejection {
        Rejection::Invalid(message) => Rejection::Invalid(format!("service {service}: {message}")),
        other => Rejection::Conflict(format!("service {service}: {other}")),
    }
}

impl Step {
    /// Whether the service still has the tasks that the step asks for. Anybody may scale or restart it.
    pub fn is_in_effect(&self, service: &Service) -> bool {
        let spec = self.spec.as_ref();
        !service.removing && spec.is_some_and(|spec| is_same(&spec.task, &service.spec.task))
    }

    pub(crate) fn is_as_before(&self, service: &Service) -> bool {
        let before = self.before.as_ref();
        before.is_some_and(|before| is_same(&before.spec.task, &service.spec.task))
    }
}

fn is_same(template: &TaskTemplate, other: &TaskTemplate) -> bool {
    let mut template = template.clone();
    template.force_update = other.force_update;
    template == *other
}
