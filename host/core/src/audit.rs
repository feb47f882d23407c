//! Names a command for the audit log. An entry never contains the values of its command.

use crate::access::{AuditEntry, SsoCommand, User};
use crate::automation::AutomationCommand;
use crate::command::{AccessCommand, Command, NodeChange};
use crate::copies::CopiesCommand;
use crate::deployment::{Deployment, DeploymentCommand};
use crate::id::{FileId, NodeId, ServiceId, VolumeId};
use crate::preview::PreviewCommand;
use crate::state::ClusterState;

impl AuditEntry {
    /// Describes a command before it is applied to `state`.
    pub fn of(state: &ClusterState, command: &Command) -> AuditEntry {
        let (action, object) = action(state, command);
        AuditEntry {
            action,
            object,
            detail: detail(state, command),
            ..AuditEntry::default()
        }
    }
}

fn action(state: &ClusterState, command: &Command) -> (String, String) {
    let (action, object) = match command {
        Command::CreateService { spec, .. } => ("service create", spec.name.clone()),
        Command::UpdateService { id, .. } => ("service update", service(state, *id)),
        Command::RollbackService { id, .. } => ("service rollback", service(state, *id)),
        Command::RemoveService { id } => ("service rm", service(state, *id)),
        Command::ScaleServices { replicas } => {
            let scaled = replicas.iter();
            let scaled = scaled.map(|(id, count)| format!("{}={count}", service(state, *id)));
            ("service scale", Vec::from_iter(scaled).join(" "))
        }
        Command::Automate(command) => of_automation(state, command),

        Command::CreateNetwork { spec, .. } => ("network create", spec.name.clone()),
        Command::RemoveNetwork { id } => {
            let name = state.networks.get(id).map(|row| row.spec.name.clone());
            ("network rm", name.unwrap_or_default())
        }
        Command::CreateVolume { spec, .. } => ("volume create", spec.name.clone()),
        Command::RemoveVolume { id } => ("volume rm", volume(state, *id)),
        Command::ChangeCopies(command) => of_copies(state, command),

        Command::CreateFile { spec, .. } => {
            return (format!("{} create", spec.kind), spec.name.clone());
        }
        Command::LabelFile { id, .. } => return of_file(state, *id, "update"),
        Command::RemoveFile { id } => return of_file(state, *id, "rm"),

        Command::UpdateNode { node: id, .. } => ("node update", node(state, *id)),
        Command::RemoveNode { node: id, .. } => ("node rm", node(state, *id)),
        Command::UpdateEgress(_) => ("update", "egress".to_owned()),
        Command::UpdateHttps(_) | Command::UpdateRouteClients(_) => ("update", "routes".to_owned()),
        Command::ChangeMonitoring(_) => ("update", "monitoring".to_owned()),
        Command::ChangeCertificate(_) => ("update", "certificates".to_owned()),
        Command::ChangeAccess(command) => of_access(state, command),
        Command::SetUpgrade(upgrade) => ("upgrade", upgrade.version.clone()),
        _ => ("update", "cluster".to_owned()),
    };
    (action.to_owned(), object)
}

fn of_automation(state: &ClusterState, command: &AutomationCommand) -> (&'static str, String) {
    match command {
        AutomationCommand::Run { service: id } => ("service run", service(state, *id)),
        AutomationCommand::Pause {
            service: id,
            is_paused: true,
        } => ("service pause", service(state, *id)),
        AutomationCommand::Pause { service: id, .. } => ("service resume", service(state, *id)),
        AutomationCommand::Deploy(command) => of_deployment(state, command),
        AutomationCommand::Preview(command) => of_preview(state, command),
        AutomationCommand::Move(_) => ("rebalance", "cluster".to_owned()),
        AutomationCommand::ScheduleBackups(_) => ("backup schedule", "cluster".to_owned()),
        _ => ("update", "rebalancing".to_owned()),
    }
}

fn of_deployment(state: &ClusterState, command: &DeploymentCommand) -> (&'static str, String) {
    match command {
        DeploymentCommand::Begin(row) => (row.kind.command(), row.stack.clone()),
        DeploymentCommand::Forget { stack } => ("stack rm", stack.clone()),
        DeploymentCommand::Cancel { id, .. } => {
            let stack = state.deployment(*id).map(|row| row.stack.clone());
            ("stack cancel", stack.unwrap_or_default())
        }
        _ => ("update", "deployment".to_owned()),
    }
}

fn of_preview(state: &ClusterState, command: &PreviewCommand) -> (&'static str, String) {
    let stack = |id| {
        state
            .preview(id)
            .map(|row| row.stack.clone())
            .unwrap_or_default()
    };
    match command {
        PreviewCommand::Deploy(update) => ("deploy --preview", update.preview.stack.clone()),
        PreviewCommand::Change { id, .. } => ("preview update", stack(*id)),
        PreviewCommand::Remove { id } => ("preview rm", stack(*id)),
        PreviewCommand::Allow { stack, .. } => ("preview allow", stack.clone()),
        _ => ("update", "previews".to_owned()),
    }
}

fn of_sso(command: &SsoCommand) -> (&'static str, String) {
    match command {
        SsoCommand::SetProvider(Some(provider)) => ("sso set", provider.issuer.clone()),
        SsoCommand::SetProvider(None) => ("sso off", String::new()),
        SsoCommand::PutRule(rule) => ("sso allow", rule.who.clone()),
        SsoCommand::RemoveRule { who } => ("sso rm", who.clone()),
        SsoCommand::Revoke { name } => ("sso revoke", name.clone()),
        SsoCommand::Expose { .. } => ("update", "sessions".to_owned()),
        SsoCommand::AddSession { session, .. } => {
            ("sign-in", session.host.clone().unwrap_or_default())
        }
    }
}

fn of_copies(state: &ClusterState, command: &CopiesCommand) -> (&'static str, String) {
    match command {
        CopiesCommand::Configure { volume: id, .. }
        | CopiesCommand::SetExternal { volume: id, .. } => ("volume update", volume(state, *id)),
        CopiesCommand::SetBackup { volume: id, .. } => ("volume backup", volume(state, *id)),
        CopiesCommand::Recover { volume: id, .. } => ("volume recover", volume(state, *id)),
        CopiesCommand::Bind { volume: id, .. } => ("volume place", volume(state, *id)),
        CopiesCommand::BeginFill(fill) => ("volume create", fill.name.clone()),
        CopiesCommand::FinishFill(filled) => match filled.replaces {
            Some(old) => ("volume restore", volume(state, old)),
            None => ("volume fill", volume(state, filled.volume)),
        },
        CopiesCommand::Delete { volume: id } => ("volume rm", volume(state, *id)),
        CopiesCommand::Undelete(undelete) => ("volume undelete", undelete.name.clone()),
        CopiesCommand::SetDefaults(_) | CopiesCommand::Report { .. } => {
            ("update", "volumes".to_owned())
        }
    }
}

fn of_access(state: &ClusterState, command: &AccessCommand) -> (&'static str, String) {
    match command {
        AccessCommand::PutUser(user) if state.users.contains_key(&user.id) => {
            ("user update", user.name.clone())
        }
        AccessCommand::PutUser(user) => ("user create", user.name.clone()),
        AccessCommand::RemoveUser(id) => {
            let name = state.users.get(id).map(|user| user.name.clone());
            ("user rm", name.unwrap_or_default())
        }
        AccessCommand::ClaimImage { name } => ("image claim", name.clone()),
        AccessCommand::Assign { names, .. } => ("user assign", names.join(" ")),
        AccessCommand::AcceptOwners => ("user conflicts", "accepted".to_owned()),
        AccessCommand::Sso(command) => of_sso(command),
        AccessCommand::LogIn { .. } => ("login", String::new()),
        AccessCommand::CreateAuthority(_) | AccessCommand::Audit { .. } => {
            ("update", "users".to_owned())
        }
    }
}

fn of_file(state: &ClusterState, id: FileId, verb: &str) -> (String, String) {
    match state.files.get(&id) {
        Some(file) => (format!("{} {verb}", file.spec.kind), file.spec.name.clone()),
        None => (verb.to_owned(), id.to_string()),
    }
}

fn detail(state: &ClusterState, command: &Command) -> String {
    match command {
        Command::CreateService { spec, .. } => format!("image {}", spec.task.image.name),
        Command::UpdateService { id, spec, .. } => {
            let (old, new) = (state.services.get(id), &spec.task.image);
            if old.is_some_and(|old| old.spec.task.image == *new) {
                return String::new();
            }
            format!("image {}, {:.19}", new.name, new.digest.to_string())
        }
        Command::Automate(AutomationCommand::Deploy(command)) => match &**command {
            DeploymentCommand::Begin(row) => new_images(state, row),
            _ => String::new(),
        },
        Command::Automate(AutomationCommand::Preview(command)) => match &**command {
            PreviewCommand::Deploy(update) if update.resets && update.preview.has_data => {
                format!("with the data of {}", update.preview.origin)
            }
            _ => String::new(),
        },
        Command::SetUpgrade(upgrade) => upgrade.failure.clone().unwrap_or_default(),
        Command::UpdateNode { change, .. } => of_node_change(change),
        Command::ChangeAccess(command) => match &**command {
            AccessCommand::PutUser(user) => of_user_change(state, user),
            AccessCommand::Assign { stack, kind, .. } => format!("{kind} to stack {stack}"),
            _ => String::new(),
        },
        _ => String::new(),
    }
}

fn new_images(state: &ClusterState, row: &Deployment) -> String {
    let mut images = Vec::new();
    for spec in row.steps.iter().filter_map(|step| step.spec.as_ref()) {
        let (old, new) = (state.service_named(&spec.name), &spec.task.image);
        if old.is_none_or(|old| old.spec.task.image != *new) {
            images.push(format!(
                "image {}, {:.19}",
                new.name,
                new.digest.to_string()
            ));
        }
    }
    images.join("; ")
}

fn of_user_change(state: &ClusterState, new: &User) -> String {
    let role = format!("role {}", new.grants.role);
    let Some(old) = state.users.get(&new.id) else {
        return role;
    };

    let changes = [
        (old.grants.role != new.grants.role, role.as_str()),
        (old.grants.stacks != new.grants.stacks, "stacks"),
        (old.grants.hosts != new.grants.hosts, "hosts"),
        (old.grants.ports != new.grants.ports, "ports"),
        (old.expires_at != new.expires_at, "expiry"),
        (old.generation != new.generation, "logins revoked"),
        (new.token.is_some() && old.token != new.token, "new token"),
    ];
    let changed = changes.into_iter().filter(|(has_changed, _)| *has_changed);
    Vec::from_iter(changed.map(|(_, what)| what)).join(", ")
}

fn of_node_change(change: &NodeChange) -> String {
    let mut parts = Vec::new();
    parts.extend(change.role.map(|role| format!("role {role}")));
    parts.extend(change.availability.map(|new| format!("availability {new}")));
    if !change.labels_add.is_empty() || !change.labels_remove.is_empty() {
        parts.push("labels".to_owned());
    }
    parts.join(", ")
}

fn service(state: &ClusterState, id: ServiceId) -> String {
    let row = state.services.get(&id);
    row.map_or_else(|| id.to_string(), |row| row.spec.name.clone())
}

fn volume(state: &ClusterState, id: VolumeId) -> String {
    let row = state.volumes.get(&id);
    row.map_or_else(|| id.to_string(), |row| row.spec.name.clone())
}

fn node(state: &ClusterState, id: NodeId) -> String {
    let row = state.nodes.get(&id);
    row.map_or_else(|| id.to_string(), |row| row.hostname.clone())
}
