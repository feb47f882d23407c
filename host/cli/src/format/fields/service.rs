//! The fields of `service ls` and `service inspect`.
use minicloud_client::types::{NetworkSummary, ServiceDetail, ServiceSummary, ServiceVip};
use minicloud_core::spec::settings::Shown;
use minicloud_core::spec::{
    FileReference, HealthCheck, HealthProbe, Labels, PublishedPort, ServiceMode, ServiceSpec,
    TaskTemplate, UpdateConfig,
};

use super::With;
use super::values::{duration, joined, or_empty, pairs, time, variant};
use crate::format::render::ports;
use crate::format::render::service::{mode, replicas};
use crate::format::template::{Column, Field, Object, Record, Row, record};

impl Row for ServiceSummary {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.id)),
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Mode", "MODE", |row| mode(row.mode).into()),
        ("Replicas", "REPLICAS", |row| replicas(row).into()),
        ("Image", "IMAGE", |row| Field::text(&row.image)),
        ("Ports", "PORTS", |row| ports(&row.ports).into()),
        ("Routes", "ROUTES", |row| {
            let names: Vec<String> = row.routes.iter().map(|route| route.name()).collect();
            names.join(", ").into()
        }),
        ("Labels", "LABELS", |row| joined(&row.labels)),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(&self.labels)
    }
}

/// A service with the networks of the cluster.
impl Object for With<ServiceDetail, Vec<NetworkSummary>> {
    fn record(&self) -> Record {
        let (service, summary) = (&self.object, &self.object.summary);
        let vips = service.vips.iter().map(|vip| virtual_ip(vip, &self.extra));

        record! {
            "ID" => Field::text(summary.id),
            "Version" => record! { "Index" => service.version.0 },
            "CreatedAt" => time(service.created_at_ms),
            "UpdatedAt" => time(service.updated_at_ms),
            "Spec" => spec(&service.spec),
            "PreviousSpec" => service.previous_spec.as_ref().map(spec),
            "Endpoint" => record! {
                "Spec" => endpoint_spec(&service.spec),
                "Ports" => Field::list(summary.ports.iter().map(port)),
                "VirtualIPs" => Field::list(vips),
                "URLs" => Field::list(&service.urls),
            },
            "UpdateStatus" => service.update.as_ref().map(|update| record! {
                "State" => variant(update.state),
                "StartedAt" => time(update.started_at),
                "CompletedAt" => update.completed_at.map(time),
                "Message" => &update.message,
            }),
            "ServiceStatus" => record! {
                "RunningTasks" => summary.replicas_running,
                "DesiredTasks" => summary.replicas_desired,
                "CompletedTasks" => summary.job.map_or(0, |job| job.completed),
            },
        }
    }
}

fn virtual_ip(vip: &ServiceVip, networks: &[NetworkSummary]) -> Record {
    let network = networks.iter().find(|network| network.name == vip.network);
    let address = match (vip.address, network.and_then(|network| network.subnet)) {
        (Some(address), Some(subnet)) => format!("{address}/{}", subnet.prefix_len()).into(),
        (address, _) => or_empty(address),
    };

    record! {
        "NetworkID" => or_empty(network.map(|network| network.id)),
        "Addr" => address,
    }
}

fn spec(spec: &ServiceSpec) -> Record {
    record! {
        "Name" => &spec.name,
        "Labels" => &spec.labels,
        "TaskTemplate" => task_template(spec),
        "Mode" => service_mode(spec.mode),
        "UpdateConfig" => update_config(&spec.update, spec),
        "RollbackConfig" => update_config(&spec.rollback, spec),
        "EndpointSpec" => endpoint_spec(spec),
    }
}

fn service_mode(mode: ServiceMode) -> Record {
    let (mut replicated, mut job) = (None, None);
    match mode {
        ServiceMode::Replicated { replicas } => {
            replicated = Some(record! { "Replicas" => replicas });
        }
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent,
        } => {
            job = Some(record! {
                "MaxConcurrent" => if max_concurrent == 0 { total } else { max_concurrent },
                "TotalCompletions" => total,
            });
        }
        ServiceMode::Global | ServiceMode::GlobalJob => {}
    }

    // Docker has an empty struct here. It is true in a condition, but an empty record is not.
    let empty = || Field::Typed {
        text: "{}".to_owned(),
        json: serde_json::Map::new().into(),
    };
    record! {
        "Replicated" => replicated,
        "Global" => (mode == ServiceMode::Global).then(empty),
        "ReplicatedJob" => job,
        "GlobalJob" => (mode == ServiceMode::GlobalJob).then(empty),
    }
}

fn task_template(spec: &ServiceSpec) -> Record {
    let task = &spec.task;
    let (resources, restart) = (&task.resources, &task.restart);
    let amounts = |cpu_millis: u32, memory_bytes: u64| {
        record! {
            "NanoCPUs" => u64::from(cpu_millis) * 1_000_000,
            "MemoryBytes" => memory_bytes,
        }
    };
    let preferences = task.placement.preferences.iter().map(|preference| {
        let descriptor = format!("node.labels.{}", preference.label);
        record! { "Spread" => record! { "SpreadDescriptor" => descriptor } }
    });
    let networks = spec.networks.iter().map(|attachment| {
        record! {
            "Target" => Field::text(attachment.network),
            "Aliases" => Field::list(&attachment.aliases),
        }
    });

    record! {
        "ContainerSpec" => container_spec(task),
        "Resources" => record! {
            "Limits" => amounts(resources.limit_cpu_millis, resources.limit_memory_bytes),
            "Reservations" => amounts(resources.reserve_cpu_millis, resources.reserve_memory_bytes),
        },
        "RestartPolicy" => record! {
            "Condition" => variant(restart.condition),
            "Delay" => restart.delay_ms.map(duration),
            "MaxAttempts" => restart.max_attempts,
            "Window" => duration(restart.window_ms),
        },
        "Placement" => record! {
            "Constraints" => Field::list(task.constraints.iter().map(Field::text)),
            "Preferences" => Field::list(preferences),
            "MaxReplicas" => task.placement.replicas_max_per_node,
        },
        "Networks" => Field::list(networks),
        "ForceUpdate" => task.force_update,
    }
}

fn container_spec(task: &TaskTemplate) -> Record {
    let mounts = task.mounts.iter().map(|mount| {
        record! {
            "Type" => variant(mount.kind),
            "Source" => &mount.source,
            "Target" => &mount.target,
            "ReadOnly" => mount.read_only,
        }
    });
    let file = |file: &FileReference| record! { "Name" => &file.target, "Mode" => file.mode };
    let secrets = task.secrets.iter().map(|secret| {
        record! {
            "File" => file(secret),
            "SecretID" => Field::text(secret.id),
            "SecretName" => &secret.name,
        }
    });
    let configs = task.configs.iter().map(|config| {
        record! {
            "File" => file(config),
            "ConfigID" => Field::text(config.id),
            "ConfigName" => &config.name,
        }
    });

    let mut record = record! {
        "Image" => &task.image.name,
        "ImageDigest" => Field::text(task.image.digest),
        "Labels" => &Labels::new(),
        "Args" => Field::list(&task.args),
        "Hostname" => or_empty(task.hostname.as_ref()),
        "Env" => Field::list(pairs(&task.env)),
        "Mounts" => Field::list(mounts),
        "StopGracePeriod" => duration(task.stop_grace_ms),
        "Healthcheck" => task.health.as_ref().map(|check| health_check(check, task)),
        "Secrets" => Field::list(secrets),
        "Configs" => Field::list(configs),
    };
    for (name, value) in task.settings.shown() {
        let field = match value {
            Shown::List(items) => Field::list(items),
            text => Field::text(text),
        };
        record.add(name, name, field);
    }
    record
}

fn health_check(check: &HealthCheck, task: &TaskTemplate) -> Record {
    let test = match &check.probe {
        HealthProbe::Http { path, port, .. } => {
            let port = port.unwrap_or(task.http_port);
            ["HTTP".to_owned(), format!(":{port}{path}")]
        }
        HealthProbe::Tcp { port } => ["TCP".to_owned(), format!(":{port}")],
    };

    record! {
        "Test" => Field::list(test),
        "Interval" => duration(check.interval_ms),
        "Timeout" => duration(check.timeout_ms),
        "StartPeriod" => duration(check.start_period_ms),
        "Retries" => check.retries,
    }
}

fn update_config(config: &UpdateConfig, spec: &ServiceSpec) -> Record {
    record! {
        "Parallelism" => config.parallelism,
        "Delay" => duration(config.delay_ms),
        "FailureAction" => variant(config.failure_action),
        "Monitor" => duration(config.monitor_ms),
        "MaxFailureRatio" => Field::Float(f64::from(config.max_failure_permille) / 1e3),
        "Order" => variant(spec.update_order(config)),
    }
}

fn endpoint_spec(spec: &ServiceSpec) -> Record {
    record! {
        "Mode" => variant(spec.endpoint_mode),
        "Ports" => Field::list(spec.ports.iter().map(port)),
    }
}

fn port(port: &PublishedPort) -> Record {
    record! {
        "Protocol" => variant(port.protocol),
        "TargetPort" => port.target,
        "PublishedPort" => port.published,
        "PublishMode" => variant(port.mode),
    }
}
