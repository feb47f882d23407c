//! Formats plans, tasks and other objects for the output of the scenarios.
use minicloud_core::command::{Change, Rejection};
use minicloud_core::event::Event;
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::plan::Plan;
use minicloud_core::state::Task;
use minicloud_core::task::TaskState;
use minicloud_core::time::Timestamp;

use crate::world::World;

/// Shows a plan with one line for each kind of change, in the order of the changes.
pub(super) fn plan(world: &World, plan: &Plan) -> String {
    let mut kinds: Vec<(&str, Vec<String>)> = Vec::new();
    for change in &plan.changes {
        let Some((kind, text)) = self::change(world, change) else {
            continue;
        };
        match kinds.iter_mut().find(|(known, _)| *known == kind) {
            Some((_, texts)) => texts.push(text),
            None => kinds.push((kind, vec![text])),
        }
    }

    let mut lines = Vec::new();
    for (kind, texts) in kinds {
        lines.push(format!("{kind} {}", texts.join(", ")));
    }
    for (service, reason) in &plan.report.services {
        lines.push(format!("stuck {}: {reason}", service_name(world, *service)));
    }
    if let Some(at) = plan.wake_at {
        lines.push(format!("wake in {}", time_until(world.now, at)));
    }
    if lines.is_empty() {
        return "nothing".to_owned();
    }
    lines.join("\n")
}

/// Returns the kind and the description of a change. Returns `None` for addresses, which
/// `addresses` and `resolve` show.
fn change(world: &World, change: &Change) -> Option<(&'static str, String)> {
    Some(match change {
        Change::SetAddresses { .. } | Change::SetEndpoint { .. } => return None,
        Change::SetSubnet { network, subnet } => {
            let network = &world.state.networks.get(network)?.spec.name;
            ("subnet", format!("{network} {subnet}"))
        }
        Change::RemoveEgressNetwork => ("remove network", "egress".to_owned()),
        Change::CreateTask(task) => {
            let name = task_name(world, task.id);
            match task.start_at {
                Some(at) => ("create", format!("{name} in {}", time_until(world.now, at))),
                None => ("create", name),
            }
        }
        Change::AssignTask { task, node } => {
            ("assign", format!("{} -> {node}", task_name(world, *task)))
        }
        Change::SetDesired { task, desired } => {
            let kind = if *desired == TaskState::Remove {
                "remove"
            } else {
                "shutdown"
            };
            (kind, task_name(world, *task))
        }
        Change::SetObserved { task, status } => {
            let name = task_name(world, *task);
            ("observe", format!("{name} {}", status.state))
        }
        Change::SetWaiting { task, reason } => {
            ("wait", format!("{}: {reason}", task_name(world, *task)))
        }
        Change::RemoveTask { task } => ("forget", task_name(world, *task)),
        Change::RemoveService { service } => ("forget service", service_name(world, *service)),
        Change::BindVolume { volume, node } => {
            let volume = &world.state.volumes.get(volume)?.spec.name;
            ("bind", format!("{volume} -> {node}"))
        }
        Change::CreateVolume { spec, .. } => ("create volume", spec.name.clone()),
        Change::ChangeCopySet(proposal) => ("copies", super::volume::step(world, proposal)),
        Change::ChangeRuns(change) => (
            "runs",
            format!("{}: {:?}", service_name(world, change.service), change.step),
        ),
        Change::SetDestination { task, node } => (
            "move",
            format!("{} -> {}", task_name(world, *task), or_dash(*node)),
        ),
        Change::UndoUpdate {
            service, message, ..
        } => {
            let service = service_name(world, *service);
            ("undo", format!("{service}: {message}"))
        }
        Change::SetUpdate {
            service, update, ..
        } => {
            let service = service_name(world, *service);
            let text = match update.message.as_str() {
                "" => format!("{service} {}", update.state),
                message => format!("{service} {}: {message}", update.state),
            };
            ("update", text)
        }
    })
}

fn service_name(world: &World, id: ServiceId) -> String {
    match world.services.get(&id) {
        Some(name) => name.clone(),
        None => id.to_string(),
    }
}

pub(super) fn task_name(world: &World, id: TaskId) -> String {
    match world.names.get(&id) {
        Some(name) => name.clone(),
        None => id.to_string(),
    }
}

fn time_until(now: Timestamp, at: Timestamp) -> String {
    format!("{}ms", at.since(now).as_millis())
}

/// Lists the tasks of one service or of all: name, image, node, desired state, observed state and
/// message.
pub(super) fn tasks(world: &World, service: Option<ServiceId>) -> String {
    let mut tasks: Vec<&Task> = world.state.tasks.values().map(|task| &**task).collect();
    tasks.retain(|task| service.is_none_or(|service| service == task.service));
    tasks.sort_by_key(|task| {
        let service = service_name(world, task.service);
        (service, task.slot, task.created, task.id)
    });
    if tasks.is_empty() {
        return "no tasks".to_owned();
    }

    let lines: Vec<String> = tasks.iter().map(|task| task_line(world, task)).collect();
    lines.join("\n")
}

fn task_line(world: &World, task: &Task) -> String {
    let mut line = format!(
        "{} {} {} {} {}",
        task_name(world, task.id),
        world.state.template(task).image.name,
        or_dash(task.node),
        task.desired,
        task.status.state
    );
    if let Some(health) = task.status.health {
        line += &format!(" ({health})");
    }
    if let Some(at) = task.start_at {
        let delay = world.clock().remaining(task.created_at, at);
        if !delay.is_zero() {
            line += &format!(" (in {}ms)", delay.as_millis());
        }
    }
    if !task.status.message.is_empty() {
        line += &format!(": {}", task.status.message);
    }
    line
}

fn or_dash(value: Option<impl ToString>) -> String {
    match value {
        Some(value) => value.to_string(),
        None => "-".to_owned(),
    }
}

/// Lists events, one per line.
pub(super) fn events(events: &[Event]) -> String {
    let mut lines = Vec::new();
    for event in events {
        let mut line = format!("{} {} {}", event.subject, event.action, event.name);
        if let Some(node) = &event.node
            && *node != event.name
        {
            line += &format!(" on {node}");
        }
        if !event.detail.is_empty() {
            line += &format!(": {}", event.detail);
        }
        lines.push(line);
    }
    lines.join("\n")
}

/// Lists the hostname, the environment variables and the mounts of the live tasks of a service.
pub(super) fn texts(world: &World, service: &str) -> Result<String, Rejection> {
    let service = world.state.find_service(service)?.id;
    let mut lines = Vec::new();
    for task in world.state.tasks_of_service(service) {
        if !task.is_live() {
            continue;
        }
        let template = world.state.template(task);

        let mut texts = Vec::new();
        texts.extend(template.hostname.clone());
        for (key, value) in &template.env {
            texts.push(format!("{key}={value}"));
        }
        for mount in &template.mounts {
            texts.push(mount.source.clone());
        }
        lines.push(format!(
            "{} {}",
            task_name(world, task.id),
            texts.join(", ")
        ));
    }
    Ok(lines.join("\n"))
}

/// Lists the volumes with their nodes.
pub(super) fn volumes(world: &World) -> String {
    let mut lines = Vec::new();
    for volume in world.state.volumes.values() {
        lines.push(format!("{} {}", volume.spec.name, or_dash(volume.node)));
    }
    lines.sort();
    lines.join("\n")
}

/// Lists the secrets and configs with their labels and the services that use them.
pub(super) fn files(world: &World) -> String {
    let mut lines = Vec::new();
    for file in world.state.files.values() {
        let mut line = format!("{} {}", file.spec.kind, file.spec.name);
        for (key, value) in &file.spec.labels {
            line += &format!(" {key}={value}");
        }
        let users = world.state.users_of_file(file.id);
        if !users.is_empty() {
            line += &format!(": {}", users.join(", "));
        }
        lines.push(line);
    }
    if lines.is_empty() {
        return "none".to_owned();
    }
    lines.sort();
    lines.join("\n")
}

/// Lists the addresses of the live tasks by network.
pub(super) fn addresses(world: &World) -> String {
    let mut lines = Vec::new();
    for task in world.state.tasks.values().filter(|task| task.is_live()) {
        let mut addresses = Vec::new();
        for (id, address) in &task.addresses {
            let network = match world.state.networks.get(id) {
                Some(network) => network.spec.name.as_str(),
                None => "(removed)",
            };
            addresses.push(format!("{network} {address}"));
        }
        let name = task_name(world, task.id);
        lines.push(format!("{name} {}", addresses.join(", ")));
    }
    lines.join("\n")
}
