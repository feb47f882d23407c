//! `service inspect`: shows all settings and the state of a service.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{JobCount, PortProblem, ServiceDetail, ServiceVip};
use minicloud_core::spec::{
    EndpointMode, FailureAction, FileReference, HealthCheck, HealthProbe, Mount, RestartCondition,
    ServiceMode, UpdateConfig, UpdateOrder,
};
use minicloud_core::state::UpdateProgress;
use minicloud_core::units::format_size;

use crate::flags::egress;
use crate::format::fields::With;
use crate::format::inspect::{InspectFlags, labels};
use crate::format::render::service::mode;
use crate::format::render::{ago, cores, duration, facts, iso_time, milliseconds_now, ports};

#[derive(Args, Debug)]
pub(crate) struct Inspect {
    #[command(flatten)]
    inspecting: InspectFlags,
    /// Names or IDs
    #[arg(required = true, value_name = "SERVICE")]
    services: Vec<String>,
}

impl Inspect {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let networks = if self.inspecting.has_template() {
            client.networks().await?
        } else {
            Vec::new()
        };

        let now_ms = milliseconds_now();
        self.inspecting
            .run(
                &self.services,
                async |name| {
                    let object = client.service(name).await?;
                    let extra = networks.clone();
                    Ok(With { object, extra })
                },
                |service| pretty(&service.object, now_ms),
            )
            .await
    }
}

fn pretty(service: &ServiceDetail, now_ms: u64) -> String {
    let spec = &service.spec;
    let task = &spec.task;
    let resources = &task.resources;
    let is_job = service.summary.mode.is_job();

    let max_concurrent = match spec.mode {
        ServiceMode::ReplicatedJob { max_concurrent, .. } => max_concurrent,
        _ => 0,
    };
    let env: Vec<String> = task
        .env
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    let endpoint_mode = match spec.endpoint_mode {
        EndpointMode::Vip => "vip",
        EndpointMode::Dnsrr => "dnsrr",
    };
    let rolling_update = |config: &UpdateConfig| {
        if is_job {
            String::new()
        } else {
            update_config(config, spec.update_order(config))
        }
    };

    let mut lines = vec![
        ("ID", service.summary.id.to_string()),
        ("Name", service.summary.name.clone()),
        ("Labels", labels(&spec.labels)),
        ("Mode", mode(service.summary.mode).to_owned()),
        (
            "Running",
            format!(
                "{} of {} tasks",
                service.summary.replicas_running, service.summary.replicas_desired
            ),
        ),
        (
            "Completed",
            service
                .summary
                .job
                .map_or_else(String::new, completed_tasks),
        ),
        (
            "Max concurrent",
            limit(max_concurrent, |max| max.to_string()),
        ),
        ("Created", ago(service.created_at_ms, now_ms)),
        ("Updated", ago(service.updated_at_ms, now_ms)),
        (
            "Update",
            service
                .update
                .as_ref()
                .map_or_else(String::new, update_text),
        ),
        (
            "Image",
            format!("{} ({})", task.image.name, task.image.digest),
        ),
        ("Args", task.args.join(" ")),
        ("Environment", env.join(" ")),
        ("Hostname", task.hostname.clone().unwrap_or_default()),
        ("Mounts", joined(&task.mounts, mount)),
        ("Secrets", joined(&task.secrets, mounted_file)),
        ("Configs", joined(&task.configs, mounted_file)),
        (
            "Key-value",
            joined(&task.keyvalue, |bucket| bucket.spec.to_string()),
        ),
        (
            "Constraints",
            joined(&task.constraints, ToString::to_string),
        ),
        (
            "Spread",
            joined(&task.placement.preferences, ToString::to_string),
        ),
        (
            "Max per node",
            limit(task.placement.replicas_max_per_node, |max| max.to_string()),
        ),
        (
            "Memory limit",
            limit(resources.limit_memory_bytes, format_size),
        ),
        ("CPU limit", limit(resources.limit_cpu_millis, cores)),
        (
            "Memory reserved",
            limit(resources.reserve_memory_bytes, format_size),
        ),
        ("CPU reserved", limit(resources.reserve_cpu_millis, cores)),
        ("HTTP port", task.http_port.to_string()),
        (
            "Concurrency",
            task.concurrency
                .map_or_else(String::new, |concurrency| concurrency.to_string()),
        ),
        (
            "Request timeout",
            match task.request_timeout_ms {
                None => String::new(),
                Some(0) => "none".to_owned(),
                Some(timeout_ms) => time(timeout_ms),
            },
        ),
        (
            "Health check",
            task.health.as_ref().map_or_else(String::new, health),
        ),
        ("Restart", restart(service)),
        ("Stop grace period", time(task.stop_grace_ms)),
        ("Rolling update", rolling_update(&spec.update)),
        ("Rollback", rolling_update(&spec.rollback)),
        ("Egress", egress::describe(&task.egress)),
        ("Endpoint mode", endpoint_mode.to_owned()),
        ("Virtual IPs", joined(&service.vips, vip)),
        ("Ports", ports(&service.summary.ports)),
        ("Routes", joined(&service.spec.routes, ToString::to_string)),
        (
            "Weight",
            joined(service.spec.weight.as_slice(), |percent| {
                format!("{percent}%")
            }),
        ),
        ("URLs", service.urls.join(", ")),
        ("Route warnings", service.route_warnings.join("; ")),
        (
            "Port problems",
            joined(&service.port_problems, port_problem),
        ),
    ];
    for (name, value) in task.settings.shown() {
        lines.push((name, value.to_string()));
    }
    lines.extend(automation(service));
    facts(&lines)
}

fn automation(service: &ServiceDetail) -> Vec<(&'static str, String)> {
    let (settings, mut lines) = (&service.spec.automation, Vec::new());
    if let Some(bounds) = settings.autoscale {
        let cpu = joined(bounds.cpu_percent.as_slice(), |percent| {
            format!(", CPU {percent}%")
        });
        lines.push(("Autoscale", format!("{bounds}{cpu}")));
    }
    if let Some(sizing) = &service.sizing {
        lines.push((
            if sizing.is_blocked {
                "Not growing"
            } else {
                "Last scaled"
            },
            sizing.reason.clone(),
        ));
    }

    if let Some(schedule) = &settings.schedule {
        lines.extend([
            ("Schedule", schedule.to_string()),
            (
                "Next run",
                joined(service.runs.next_at.as_slice(), |at| iso_time(at.0)),
            ),
            (
                "Paused",
                String::from_iter(service.runs.is_paused.then_some("yes")),
            ),
            ("Overlap", schedule.overlap.to_string()),
            (
                "Time limit",
                schedule.time_limit_ms.map(time).unwrap_or_default(),
            ),
            (
                "Catch up",
                if schedule.skips_missed { "off" } else { "on" }.to_owned(),
            ),
        ]);
    }
    lines.extend(
        settings
            .update_max_error_ppm
            .map(|ppm| ("Max error rate", format!("{}%", f64::from(ppm) / 1e4))),
    );
    lines.extend(
        settings
            .update_max_latency_ms
            .map(|limit| ("Max latency", time(limit))),
    );
    lines
}

fn completed_tasks(job: JobCount) -> String {
    format!("{} of {} tasks", job.completed, job.total)
}

fn mount(mount: &Mount) -> String {
    let suffix = if mount.read_only { " (read-only)" } else { "" };
    let size = match mount.size_bytes {
        Some(size) => format!(" (at most {})", format_size(size)),
        None => String::new(),
    };
    let copies = match mount.copies {
        Some(1) | None => String::new(),
        Some(copies) => format!(" ({copies} copies)"),
    };
    format!("{} at {}{suffix}{size}{copies}", mount.source, mount.target)
}

fn mounted_file(file: &FileReference) -> String {
    format!("{} at {}", file.name, file.target)
}

fn vip(vip: &ServiceVip) -> String {
    let address = vip
        .address
        .map_or_else(String::new, |address| address.to_string());
    format!("{} {address}", vip.network)
}

fn port_problem(problem: &PortProblem) -> String {
    format!("{} on {}: {}", problem.listen, problem.node, problem.error)
}

fn update_text(update: &UpdateProgress) -> String {
    let state = update.state;
    if update.message.is_empty() {
        state.to_string()
    } else {
        format!("{state}: {}", update.message)
    }
}

fn health(check: &HealthCheck) -> String {
    let probe = match &check.probe {
        HealthProbe::Http {
            path,
            port,
            headers,
        } => {
            let port = port.map(|port| format!(":{port}")).unwrap_or_default();
            let headers = headers
                .iter()
                .map(|(name, value)| format!(", {name}: {value}"));
            format!("GET {port}{path}{}", String::from_iter(headers))
        }
        HealthProbe::Tcp { port } => format!("connect to port {port}"),
    };

    let start_period = if check.start_period_ms == 0 {
        String::new()
    } else {
        format!(", start period {}", time(check.start_period_ms))
    };
    format!(
        "{probe} every {}, timeout {}, {} tries{start_period}",
        time(check.interval_ms),
        time(check.timeout_ms),
        check.retries
    )
}

fn restart(service: &ServiceDetail) -> String {
    let restart = &service.spec.task.restart;
    let condition = match restart.condition {
        RestartCondition::None => return "none".to_owned(),
        RestartCondition::OnFailure => "on-failure",
        RestartCondition::Any => "any",
    };
    let delay = restart.delay_ms.map_or_else(
        || "increasing delay".to_owned(),
        |delay| format!("delay {}", time(delay)),
    );

    let attempts = if restart.max_attempts == 0 {
        String::new()
    } else {
        format!(", at most {} times", restart.max_attempts)
    };
    let window = if restart.window_ms == 0 {
        String::new()
    } else {
        format!(" in {}", time(restart.window_ms))
    };
    format!("{condition}, {delay}{attempts}{window}")
}

fn update_config(update: &UpdateConfig, order: UpdateOrder) -> String {
    let parallelism = if update.parallelism == 0 {
        "all".to_owned()
    } else {
        update.parallelism.to_string()
    };
    let order = match order {
        UpdateOrder::StopFirst => "stop-first",
        UpdateOrder::StartFirst => "start-first",
    };
    let action = match update.failure_action {
        FailureAction::Pause => "pause",
        FailureAction::Continue => "continue",
        FailureAction::Rollback => "rollback",
    };
    let ratio = match update.max_failure_permille {
        0 => String::new(),
        permille => format!(" of more than {}", f64::from(permille) / 1_000.0),
    };

    let (delay, monitor) = (time(update.delay_ms), time(update.monitor_ms));
    format!(
        "{parallelism} at once, {order}, delay {delay}, monitor {monitor}, on failure{ratio} {action}"
    )
}

/// Formats a duration. Durations of two minutes or more are rounded.
fn time(milliseconds: u64) -> String {
    match milliseconds {
        0 => "0".to_owned(),
        _ if !milliseconds.is_multiple_of(1_000) => format!("{milliseconds}ms"),
        _ if milliseconds < 120_000 => format!("{}s", milliseconds / 1_000),
        _ => duration(std::time::Duration::from_millis(milliseconds)),
    }
}

fn joined<T>(items: &[T], text: impl Fn(&T) -> String) -> String {
    items.iter().map(text).collect::<Vec<_>>().join(", ")
}

/// Formats a limit. The text is empty for 0, which means unlimited.
fn limit<T: PartialEq + Default>(value: T, text: impl Fn(T) -> String) -> String {
    if value == T::default() {
        String::new()
    } else {
        text(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pretty_shows_a_service_in_lines() {
        let digest = format!("sha256:{}", "0".repeat(64));
        let service: ServiceDetail = serde_json::from_value(serde_json::json!({
            "id": "000000000001", "name": "db", "mode": "replicated", "replicas_running": 1, "replicas_desired": 1, "image": "redis",
            "ports": [{"published": 6379, "target": 6379}],
            "spec": {
                "name": "db", "mode": {"replicated": {"replicas": 1}}, "labels": {"tier": "data"}, "ports": [],
                "task": {
                    "image": {"name": "redis", "digest": digest}, "args": ["--appendfsync", "always"], "env": {"A": "1"},
                    "mounts": [{"volume": "data", "target": "/data", "read_only": true}], "constraints": ["node.role==worker"],
                    "secrets": [{"id": "000000000002", "name": "password", "target": "/run/secrets/password"}],
                    "health": {"probe": {"http": {"path": "/up"}}, "interval_ms": 2000, "start_period_ms": 3000},
                    "placement": {"replicas_max_per_node": 2, "preferences": ["spread=node.labels.zone"]},
                    "resources": {"limit_memory_bytes": 64 << 20, "limit_cpu_millis": 500},
                    "restart": {"condition": "on-failure", "delay_ms": 5000, "max_attempts": 3, "window_ms": 60000},
                },
                "update": {"parallelism": 2, "order": "stop-first", "monitor_ms": 1500},
            },
            "previous_spec": null, "vips": [{"network": "back", "address": "10.1.0.2"}],
            "update": {"state": "paused", "started_at": 0, "message": "db.1 failed: exit code 1"},
            "port_problems": [{"node": "node2", "listen": "0.0.0.0:6379/tcp", "error": "address in use"}],
            "created_at_ms": 10_000, "updated_at_ms": 90_000, "version": 9,
        }))
        .unwrap();

        let expected = format!(
            "\
ID:                 000000000001
Name:               db
Labels:             tier=data
Mode:               replicated
Running:            1 of 1 tasks
Created:            about a minute ago
Updated:            10 seconds ago
Update:             paused: db.1 failed: exit code 1
Image:              redis ({digest})
Args:               --appendfsync always
Environment:        A=1
Mounts:             data at /data (read-only)
Secrets:            password at /run/secrets/password
Constraints:        node.role==worker
Spread:             spread=node.labels.zone
Max per node:       2
Memory limit:       64 MiB
CPU limit:          0.5
HTTP port:          80
Health check:       GET /up every 2s, timeout 5s, 3 tries, start period 3s
Restart:            on-failure, delay 5s, at most 3 times in 60s
Stop grace period:  10s
Rolling update:     2 at once, stop-first, delay 0, monitor 1500ms, on failure pause
Rollback:           1 at once, stop-first, delay 0, monitor 500ms, on failure pause
Egress:             none
Endpoint mode:      vip
Virtual IPs:        back 10.1.0.2
Ports:              *:6379->6379/tcp
Port problems:      0.0.0.0:6379/tcp on node2: address in use"
        );
        assert_eq!(pretty(&service, 100_000), expected);
    }
}
