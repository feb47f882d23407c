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

use super::task::template;
use super::{at_most, interval_max_hours, interval_max_ms, invalid, labels, name};

/// Names that have another meaning in name resolution.
const SERVICE_NAMES_RESERVED: [&str; 2] = ["localhost", "tasks"];

impl ServiceSpec {
    /// Checks the spec without looking at the rest of the cluster.
    pub fn check(&self) -> Result<(), Rejection> {
        service(self)
    }
}

pub(crate) fn service(spec: &ServiceSpec) -> Result<(), Rejection> {
    let name = &spec.name;
    self::name("service name", name)?;
    if SERVICE_NAMES_RESERVED.contains(&name.as_str()) {
        return invalid(format!(
            "'{name}' is a reserved name; choose another name for the service"
        ));
    }

    labels(&spec.labels)?;
    placeholders(spec)?;
    mode(spec)?;
    template(&spec.task)?;
    placement(spec)?;
    attachments(spec)?;
    ports(&spec.ports)?;
    routes(spec)?;
    update("update", &spec.update)?;
    update("rollback", &spec.rollback)?;

    if spec.rollback.failure_action == FailureAction::Rollback {
        return invalid(
            "a rollback cannot be rolled back; use --rollback-failure-action pause or continue"
                .to_owned(),
        );
    }
    Ok(())
}

fn mode(spec: &ServiceSpec) -> Result<(), Rejection> {
    let has_update_settings =
        spec.update != UpdateConfig::default() || spec.rollback != UpdateConfig::default();
    if spec.mode.is_job() && has_update_settings {
        return invalid(
            "a job has no rolling updates; remove the --update and --rollback flags".to_owned(),
        );
    }

    match spec.mode {
        ServiceMode::Replicated { replicas } => self::replicas(&spec.name, replicas),
        ServiceMode::ReplicatedJob { total, .. } => self::replicas(&spec.name, total),
        ServiceMode::Global | ServiceMode::GlobalJob => Ok(()),
    }
}

pub(crate) fn replicas(name: &str, replicas: u32) -> Result<(), Rejection> {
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
fn placeholders(spec: &ServiceSpec) -> Result<(), Rejection> {
    for text in spec.task.texts().filter(|text| has_placeholder(text)) {
        let mut missing = None;
        let find_missing = |placeholder: &Placeholder| {
            if let Placeholder::ServiceLabel(label) = placeholder
                && !spec.labels.contains_key(label)
            {
                missing = Some(label.clone());
            }
            None
        };
        expand(text, find_missing).map_err(|error| Rejection::Invalid(error.to_string()))?;

        if let Some(label) = missing {
            return invalid(format!(
                "'{text}' needs the label '{label}', which the service does not have; add it with --label {label}=VALUE"
            ));
        }
    }
    Ok(())
}

fn placement(spec: &ServiceSpec) -> Result<(), Rejection> {
    let placement = &spec.task.placement;
    if placement.replicas_max_per_node > 0 && spec.mode.is_per_node() {
        return invalid(
            "a global service has one task per node; remove --replicas-max-per-node".to_owned(),
        );
    }
    at_most(
        "placement preferences",
        placement.preferences.len(),
        limits::PREFERENCES_MAX,
    )
}

fn attachments(spec: &ServiceSpec) -> Result<(), Rejection> {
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
            name("network alias", alias)?;
        }
    }
    Ok(())
}

fn ports(ports: &[PublishedPort]) -> Result<(), Rejection> {
    at_most(
        "published ports",
        ports.len(),
        limits::PORTS_PER_SERVICE_MAX,
    )?;

    for (index, port) in ports.iter().enumerate() {
        if port.target == 0 {
            return invalid(
                "a published port has no target port; use --publish PUBLISHED:TARGET".to_owned(),
            );
        }
        if ports[..index].iter().any(|other| port.clashes(other)) {
            return invalid(format!(
                "port {}/{} is published twice; publish it only once",
                port.published, port.protocol
            ));
        }
    }
    Ok(())
}

fn routes(spec: &ServiceSpec) -> Result<(), Rejection> {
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
        Some(weight) if weight > limits::WEIGHT_MAX => invalid(format!(
            "invalid weight {weight}: use a percentage from 0 to 100"
        )),
        Some(_) if spec.routes.is_empty() => {
            invalid("a weight needs a route; add one, or remove the weight".to_owned())
        }
        _ => Ok(()),
    }
}

/// Checks the settings for updates or rollbacks. `kind` is `update` or `rollback`, as in the names
/// of the flags.
fn update(kind: &str, update: &UpdateConfig) -> Result<(), Rejection> {
    if update.delay_ms > interval_max_ms() {
        return invalid(format!(
            "--{kind}-delay must be at most {} hours",
            interval_max_hours()
        ));
    }
    if update.monitor_ms > interval_max_ms() {
        return invalid(format!(
            "--{kind}-monitor must be at most {} hours",
            interval_max_hours()
        ));
    }
    if update.max_failure_permille > 1_000 {
        return invalid(format!(
            "--{kind}-max-failure-ratio must be between 0 and 1"
        ));
    }
    Ok(())
}
