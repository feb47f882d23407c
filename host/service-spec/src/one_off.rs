//! Creates the spec of a job that runs a command once, with the settings of an existing service.
//!
//! `compose exec` and `compose run` ask for it. The settings come from the cluster, because the files of the user
//! describe neither a deployed stack nor a preview.
use minicloud_client::types::CreateService;
use minicloud_core::deployment::STACK_LABEL;
use minicloud_core::id::TaskId;
use minicloud_core::spec::{
    Automation, Placement, RestartCondition, ServiceMode, ServiceSpec, TaskTemplate, UpdateConfig,
};
use minicloud_core::state::{ClusterState, Service};

use super::constraints;
use crate::SpecError;

/// The job has neither the ports nor the names of the service, so that no client reaches it.
pub fn one_off(
    state: &ClusterState,
    service: &Service,
    request: CreateService,
) -> Result<ServiceSpec, SpecError> {
    let name = request.name.clone();
    let name =
        name.ok_or_else(|| SpecError::invalid("the job has no name; add the field 'name'"))?;
    let mut task = match request.change.settings.beside {
        Some(task) => template_beside(state, service, task)?,
        None => service.spec.task.clone(),
    };
    change_command(&mut task, &request);

    (task.health, task.placement) = (None, Placement::default());
    task.restart.condition = RestartCondition::None;
    task.settings.idle_timeout_ms = None;
    for mount in &mut task.mounts {
        (mount.size_bytes, mount.copies) = (None, None);
    }

    let mut networks = service.spec.networks.clone();
    for attachment in &mut networks {
        attachment.aliases.clear();
    }
    let mut labels = request.labels;
    if let Some(stack) = service.spec.labels.get(STACK_LABEL) {
        labels.insert(STACK_LABEL.to_owned(), stack.clone());
    }

    Ok(ServiceSpec {
        name,
        labels,
        mode: ServiceMode::ReplicatedJob {
            total: 1,
            max_concurrent: 0,
        },
        task,
        networks,
        endpoint_mode: service.spec.endpoint_mode,
        ports: Vec::new(),
        routes: Vec::new(),
        weight: None,
        update: UpdateConfig::default(),
        rollback: UpdateConfig::default(),
        automation: Automation::default(),
    })
}

/// The task can run an earlier version of its service, and its placeholders can depend on its slot.
fn template_beside(
    state: &ClusterState,
    service: &Service,
    id: TaskId,
) -> Result<TaskTemplate, SpecError> {
    let missing = || {
        let name = &service.spec.name;
        SpecError::not_found(format!(
            "service {name} has no running task {id}; try again"
        ))
    };
    let task = state.tasks.get(&id);
    let task = task
        .filter(|task| task.service == service.id)
        .ok_or_else(missing)?;
    let node = task
        .node
        .and_then(|node| state.nodes.get(&node))
        .ok_or_else(missing)?;

    let template = state
        .expanded_template(task, Some(node))
        .map_err(|_| missing())?;
    let mut template = TaskTemplate::clone(&template);
    template.constraints = constraints(&[format!("node.id=={}", node.id)])?;
    template.settings.beside = Some(id);
    Ok(template)
}

fn change_command(task: &mut TaskTemplate, request: &CreateService) {
    let wanted = &request.change.settings;
    // The arguments of the service are meant for its own entrypoint.
    if wanted.entrypoint.is_some() || !request.args.is_empty() {
        task.args.clone_from(&request.args);
    }

    let settings = &mut task.settings;
    settings.entrypoint = wanted.entrypoint.clone().or(settings.entrypoint.take());
    settings.workdir = wanted.workdir.clone().or(settings.workdir.take());
    task.env.extend(request.env.clone());
    task.console = request.console;
}
