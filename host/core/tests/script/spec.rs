//! The options of `create-service` and `update-service`.
use std::collections::BTreeMap;

use minicloud_core::command::Rejection;
use minicloud_core::spec::*;

use super::arguments::{Arguments, duration_ms, pairs};
use crate::world::World;

/// Changes the spec according to the options. Everything else stays as it is.
pub(super) fn apply_options(
    world: &World,
    spec: &mut ServiceSpec,
    arguments: &Arguments,
) -> Result<(), Rejection> {
    if arguments.has("global") {
        spec.mode = ServiceMode::Global;
    }
    if arguments.has("force") {
        spec.task.force_update += 1;
    }
    // The options `total` and `max-concurrent` need the mode.
    if let Some(text) = arguments.option("mode") {
        spec.mode = job_mode(text);
    }

    let mut options: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (key, value) in &arguments.options {
        options.entry(*key).or_default().push(*value);
    }
    for (key, values) in options {
        apply(world, spec, key, &values)?;
    }
    super::automation::apply_options(spec, arguments)
}

/// Applies one option. `values` contains several values if the option is repeated.
fn apply(
    world: &World,
    spec: &mut ServiceSpec,
    key: &str,
    values: &[&str],
) -> Result<(), Rejection> {
    let value = values[0];
    let number = || -> u32 {
        value
            .parse()
            .unwrap_or_else(|_| panic!("{key}={value} is not a number"))
    };

    let task = &mut spec.task;
    match key {
        "mode" | "version" => {}
        "autoscale" | "idle-timeout" | "max-error-rate" => {}
        "schedule" | "timezone" | "overlap" | "time-limit" | "catch-up" => {}

        "name" => spec.name = value.to_owned(),
        "label" => spec.labels = pairs(values.iter().copied()),
        "replicas" => spec.mode = ServiceMode::Replicated { replicas: number() },
        "total" => {
            if let ServiceMode::ReplicatedJob { total, .. } = &mut spec.mode {
                *total = number();
            }
        }
        "max-concurrent" => {
            if let ServiceMode::ReplicatedJob { max_concurrent, .. } = &mut spec.mode {
                *max_concurrent = number();
            }
        }
        "network" => {
            spec.networks.clear();
            for text in values {
                spec.networks.push(attachment(world, text)?);
            }
        }
        "egress" => {
            task.egress.rules = values
                .iter()
                .map(|rule| rule.parse().expect("a rule"))
                .collect()
        }
        "endpoint" => spec.endpoint_mode = endpoint_mode(value),
        "publish" => spec.ports = values.iter().map(|text| published_port(text)).collect(),
        "route" if value == "none" => spec.routes.clear(),
        "route" => spec.routes = values.iter().map(|text| route(text)).collect(),
        "weight" => spec.weight = Some(number() as u8),

        "image" => task.image.name = value.to_owned(),
        "hostname" => task.hostname = Some(value.to_owned()),
        "env" => task.env = pairs(values.iter().copied()),
        "mount" => task.mounts = values.iter().map(|text| mount(text)).collect(),
        "secret" => task.secrets = files(world, FileKind::Secret, values)?,
        "config" => task.configs = files(world, FileKind::Config, values)?,
        "memory" => task.resources.reserve_memory_bytes = u64::from(number()) << 20,
        "cpu" => task.resources.reserve_cpu_millis = number(),

        "constraint" => task.constraints = values.iter().map(|text| constraint(text)).collect(),
        "max-per-node" => task.placement.replicas_max_per_node = number(),
        "spread" => task.placement.preferences = values.iter().map(|text| spread(text)).collect(),

        "restart" => task.restart.condition = restart_condition(value),
        "restart-delay" => task.restart.delay_ms = Some(duration_ms(value)),
        "max-attempts" => task.restart.max_attempts = number(),
        "window" => task.restart.window_ms = duration_ms(value),

        "health" => task.health = Some(health(value)),
        "health-interval" => health_of(task).interval_ms = duration_ms(value),
        "health-retries" => health_of(task).retries = number(),

        "order" => spec.update.order = Some(update_order(value)),
        "parallelism" => spec.update.parallelism = number(),
        "delay" => spec.update.delay_ms = duration_ms(value),
        "monitor" => spec.update.monitor_ms = duration_ms(value),
        "on-failure" => spec.update.failure_action = failure_action(value),
        "max-failures" => spec.update.max_failure_permille = number(),

        "rollback-parallelism" => spec.rollback.parallelism = number(),
        "rollback-monitor" => spec.rollback.monitor_ms = duration_ms(value),
        "rollback-on-failure" => spec.rollback.failure_action = failure_action(value),

        key => panic!("no such option: {key}"),
    }
    Ok(())
}

fn job_mode(text: &str) -> ServiceMode {
    match text {
        "job" => ServiceMode::ReplicatedJob {
            total: 1,
            max_concurrent: 0,
        },
        "global-job" => ServiceMode::GlobalJob,
        text => panic!("no such mode: {text}"),
    }
}

fn endpoint_mode(text: &str) -> EndpointMode {
    match text {
        "vip" => EndpointMode::Vip,
        "dnsrr" => EndpointMode::Dnsrr,
        text => panic!("no such endpoint mode: {text}"),
    }
}

fn restart_condition(text: &str) -> RestartCondition {
    match text {
        "none" => RestartCondition::None,
        "on-failure" => RestartCondition::OnFailure,
        "any" => RestartCondition::Any,
        text => panic!("no such restart condition: {text}"),
    }
}

fn update_order(text: &str) -> UpdateOrder {
    match text {
        "start-first" => UpdateOrder::StartFirst,
        "stop-first" => UpdateOrder::StopFirst,
        text => panic!("no such order: {text}"),
    }
}

fn failure_action(text: &str) -> FailureAction {
    match text {
        "pause" => FailureAction::Pause,
        "continue" => FailureAction::Continue,
        "rollback" => FailureAction::Rollback,
        text => panic!("no such failure action: {text}"),
    }
}

/// `/path`, `:81/path`, or a port.
fn health(text: &str) -> HealthCheck {
    let (port, path) = match text.strip_prefix(':').and_then(|text| text.split_once('/')) {
        Some((port, path)) => (port.parse().ok(), format!("/{path}")),
        None => (None, text.to_owned()),
    };
    HealthCheck::new(match text.parse() {
        Ok(port) => HealthProbe::Tcp { port },
        Err(_) => HealthProbe::Http {
            path,
            port,
            headers: Default::default(),
        },
    })
}

fn health_of(task: &mut TaskTemplate) -> &mut HealthCheck {
    let default = || HealthCheck::new(HealthProbe::Tcp { port: 80 });
    task.health.get_or_insert_with(default)
}

/// `front`, or `front:alias,alias`.
fn attachment(world: &World, text: &str) -> Result<NetworkAttachment, Rejection> {
    let (name, aliases) = match text.split_once(':') {
        Some((name, aliases)) => (name, aliases.split(',').map(str::to_owned).collect()),
        None => (text, Vec::new()),
    };
    Ok(NetworkAttachment {
        network: world.state.find_network(name)?.id,
        aliases,
    })
}

/// `8000:80`, or `80` to let the cluster choose the published port. `/udp` and `@host` can follow.
fn published_port(text: &str) -> PublishedPort {
    let (text, mode) = match text.strip_suffix("@host") {
        Some(text) => (text, PublishMode::Host),
        None => (text, PublishMode::Ingress),
    };
    let (text, protocol) = match text.strip_suffix("/udp") {
        Some(text) => (text, Protocol::Udp),
        None => (text, Protocol::Tcp),
    };
    let (published, target) = text.split_once(':').unwrap_or(("0", text));
    PublishedPort {
        published: published.parse().expect("a port"),
        target: target.parse().expect("a port"),
        protocol,
        mode,
        address: None,
    }
}

/// `data:/data` for a volume, or `/srv/data:/data` for a directory of the node.
fn mount(text: &str) -> Mount {
    let (source, target) = text.split_once(':').expect("source:target");
    let kind = if source.starts_with('/') {
        MountKind::Bind
    } else {
        MountKind::Volume
    };
    Mount {
        kind,
        source: source.to_owned(),
        target: target.to_owned(),
        read_only: false,
        size_bytes: None,
        copies: None,
    }
}

/// `password`, `password:/etc/password`, or `none`.
fn files(world: &World, kind: FileKind, texts: &[&str]) -> Result<Vec<FileReference>, Rejection> {
    let mut files = Vec::new();
    for text in texts.iter().filter(|text| **text != "none") {
        let (name, target) = match text.split_once(':') {
            Some((name, target)) => (name, target.to_owned()),
            None => (*text, format!("{}{text}", kind.folder())),
        };
        files.push(FileReference {
            id: world.state.find_file(kind, name)?.id,
            name: name.to_owned(),
            target,
            mode: FILE_MODE_DEFAULT,
        });
    }
    Ok(files)
}

/// `node.role:worker` for `==`, or `node.role!worker` for `!=`.
fn constraint(text: &str) -> Constraint {
    text.replacen(':', "==", 1)
        .replacen('!', "!=", 1)
        .parse()
        .expect("a constraint")
}

fn route(text: &str) -> HttpRoute {
    text.parse().expect("a route")
}

fn spread(label: &str) -> PlacementPreference {
    PlacementPreference {
        label: label.to_owned(),
    }
}
