//! Checks the spec of a service: its mode, placement, networks, ports and updates.
//!
//! The commands that create and change services call it. `task` checks the template of the tasks.
use std::collections::BTreeSet;

use crate::command::Rejection;
use crate::limits;
use crate::spec::{
    FailureAction, Placeholder, PublishedPort, ServiceMode, ServiceSpec, UpdateConfig, expand,
    has_placeholder,
};
use crate::version::ClusterVersion;

use super::automation::automation;
use super::task::template;
use super::{
    Checked, Mistake, Setting, at_most, interval_max_hours, interval_max_ms, invalid, labels, names,
};

/// Names that have another meaning in name resolution.
const SERVICE_NAMES_RESERVED: [&str; 2] = ["localhost", "tasks"];

impl ServiceSpec {
    /// Checks the spec without looking at the rest of the cluster.
    pub fn check(&self) -> Result<(), Rejection> {
        Ok(service(self, ClusterVersion::CURRENT)?)
    }

    /// Like [`ServiceSpec::check`], with the rules of `version`. The error names the wrong setting.
    pub fn find_mistake(&self, version: ClusterVersion) -> Result<(), Mistake> {
        service(self, version)
    }
}

pub(crate) fn service(spec: &ServiceSpec, version: ClusterVersion) -> Checked {
    Setting::Name.of(name(&spec.name, version))?;
    labels(&spec.labels)?;
    placeholders(spec)?;
    Setting::Replicas.of(mode(spec))?;
    template(&spec.task, version)?;
    Setting::Preferences.of(placement(spec))?;
    Setting::Networks.of(attachments(spec, version))?;
    Setting::Ports.of(ports(&spec.ports))?;
    Setting::Routes.of(routes(spec))?;
    automation(spec)?;

    let of_update = [
        Setting::Update,
        Setting::UpdateDelay,
        Setting::UpdateMonitor,
    ];
    update("update", of_update, &spec.update)?;
    let of_rollback = [
        Setting::Rollback,
        Setting::RollbackDelay,
        Setting::RollbackMonitor,
    ];
    update("rollback", of_rollback, &spec.rollback)?;

    if spec.rollback.failure_action == FailureAction::Rollback {
        return Setting::RollbackFailureAction.advise(
            "a rollback cannot be rolled back;",
            "use pause or continue",
            "use --rollback-failure-action pause or continue",
        );
    }
    Ok(())
}

fn name(name: &str, version: ClusterVersion) -> Checked {
    names::name("service name", name, version)?;
    names::outside_zone("service name", name)?;
    if SERVICE_NAMES_RESERVED.contains(&name) {
        return invalid(format!(
            "'{name}' is a reserved name; choose another name for the service"
        ));
    }
    Ok(())
}

fn mode(spec: &ServiceSpec) -> Checked {
    let has_update_settings =
        spec.update != UpdateConfig::default() || spec.rollback != UpdateConfig::default();
    if spec.mode.is_job() && has_update_settings {
        return Setting::Update.advise(
            "a job has no rolling updates;",
            "remove their settings",
            "remove the --update and --rollback flags",
        );
    }

    match spec.mode {
        ServiceMode::Replicated { replicas } => self::replicas(&spec.name, replicas),
        ServiceMode::ReplicatedJob { total, .. } => self::replicas(&spec.name, total),
        ServiceMode::Global | ServiceMode::GlobalJob => Ok(()),
    }
}

pub(crate) fn replicas(name: &str, replicas: u32) -> Checked {
    if replicas > limits::REPLICAS_MAX {
        return invalid(format!(
            "{replicas} replicas are too many for service '{name}': the maximum is {}",
            limits::REPLICAS_MAX
        ));
    }
    Ok(())
}

/// Checks the placeholders of a service, so that an error is reported at once and not when a task
/// is created.
fn placeholders(spec: &ServiceSpec) -> Checked {
    for text in spec.task.texts().filter(|text| has_placeholder(text)) {
        let setting = || setting_with(spec, text);
        let mut missing = None;
        let find_missing = |placeholder: &Placeholder| {
            if let Placeholder::ServiceLabel(label) = placeholder
                && !spec.labels.contains_key(label)
            {
                missing = Some(label.clone());
            }
            None
        };
        if let Err(error) = expand(text, find_missing) {
            return setting().invalid(error.to_string());
        }

        if let Some(label) = missing {
            let problem =
                format!("'{text}' needs the label '{label}', which the service does not have;");
            let with_flags = format!("add it with --label {label}=VALUE");
            return setting().advise(&problem, "add it", &with_flags);
        }
    }
    Ok(())
}

/// Returns the setting that has this text with placeholders.
fn setting_with(spec: &ServiceSpec, text: &str) -> Setting {
    let task = &spec.task;
    if task.hostname.as_deref() == Some(text) {
        Setting::Hostname
    } else if task.env.values().any(|value| value == text) {
        Setting::Env
    } else {
        Setting::Mounts
    }
}

fn placement(spec: &ServiceSpec) -> Checked {
    let placement = &spec.task.placement;
    if placement.replicas_max_per_node > 0 && spec.mode.is_per_node() {
        return Setting::ReplicasPerNode.advise(
            "a global service has one task per node;",
            "remove this limit",
            "remove --replicas-max-per-node",
        );
    }
    at_most(
        "placement preferences",
        placement.preferences.len(),
        limits::PREFERENCES_MAX,
    )
}

fn attachments(spec: &ServiceSpec, version: ClusterVersion) -> Checked {
    at_most(
        "networks",
        spec.networks.len(),
        limits::NETWORKS_PER_SERVICE_MAX,
    )?;

    let mut seen = BTreeSet::new();
    for attachment in &spec.networks {
        if !seen.insert(attachment.network) {
            return invalid(format!(
                "network {} is given twice; use each network only once",
                attachment.network
            ));
        }
        at_most(
            "aliases on one network",
            attachment.aliases.len(),
            limits::ALIASES_MAX,
        )?;
        for alias in &attachment.aliases {
            names::alias(alias, version)?;
        }
    }
    Ok(())
}

fn ports(ports: &[PublishedPort]) -> Checked {
    at_most(
        "published ports",
        ports.len(),
        limits::PORTS_PER_SERVICE_MAX,
    )?;

    for (index, port) in ports.iter().enumerate() {
        if port.target == 0 {
            return Setting::Ports.advise(
                "a published port has no target port;",
                "use PUBLISHED:TARGET",
                "use --publish PUBLISHED:TARGET",
            );
        }
        if ports[..index].iter().any(|other| port.clashes(other)) {
            let message = format!(
                "port {}/{} is published twice; publish it only once",
                port.published, port.protocol
            );
            return Setting::Ports.of_entry(index, invalid(message));
        }
    }
    Ok(())
}

fn routes(spec: &ServiceSpec) -> Checked {
    at_most("routes", spec.routes.len(), limits::ROUTES_PER_SERVICE_MAX)?;

    let mut seen = BTreeSet::new();
    for route in &spec.routes {
        if !seen.insert(route.name()) {
            return invalid(format!(
                "route {} is given twice; use it only once",
                route.name()
            ));
        }
    }

    match spec.weight {
        Some(weight) if weight > limits::WEIGHT_MAX => Setting::Weight.invalid(format!(
            "invalid weight {weight}: use a percentage from 0 to 100"
        )),
        Some(_) if spec.routes.is_empty() => Setting::Weight
            .invalid("a weight needs a route; add one, or remove the weight".to_owned()),
        _ => Ok(()),
    }
}

/// Checks the settings for updates or rollbacks. `kind` is `update` or `rollback`, as in the names
/// of the flags.
fn update(kind: &str, [whole, delay, monitor]: [Setting; 3], update: &UpdateConfig) -> Checked {
    let too_long = format!("must be at most {} hours", interval_max_hours());
    if update.delay_ms > interval_max_ms() {
        return delay.breaks(&format!("--{kind}-delay"), &too_long);
    }
    if update.monitor_ms > interval_max_ms() {
        return monitor.breaks(&format!("--{kind}-monitor"), &too_long);
    }
    if update.max_failure_permille > 1_000 {
        let flag = format!("--{kind}-max-failure-ratio");
        return whole.breaks(&flag, "must be between 0 and 1");
    }
    Ok(())
}
