//! Creates the spec of a new service from a request and the defaults of its image.
//!
//! The handlers that create, declare and check services call it.
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::CreateService;
use minicloud_core::spec::{
    Egress, EgressRule, FileKind, Image, Mount, MountKind, Placement, Resources, RestartPolicy,
    ServiceSpec, TaskTemplate, UpdateConfig,
};
use minicloud_core::state::ClusterState;
use minicloud_core::version::ClusterVersion;

use super::super::super::egress::check_authorities;
use super::super::super::error::ApiError;
use super::mode::mode;
use super::names::{attachments, buckets, check_attachable, references, unused_name};
use super::{constraints, preferences};

pub fn create(
    state: &ClusterState,
    request: CreateService,
    image: Image,
    defaults: ImageDefaults,
) -> Result<ServiceSpec, ApiError> {
    let name = match request.name {
        Some(name) => name,
        None => unused_name(state, &image.name),
    };
    let mode = mode(request.mode, request.replicas, request.max_concurrent)?;
    let egress = check_authorities(&request.egress)?;
    if request.foreground {
        check_attachable(state, &request.networks)?;
    }

    let template = TaskTemplate::new(image);
    let mounts = mounts(&name, request.mounts, &defaults);
    let args = if request.args.is_empty() {
        defaults.args
    } else {
        request.args
    };
    let resources = Resources {
        limit_memory_bytes: request.limit_memory_bytes.unwrap_or_default(),
        limit_cpu_millis: request.limit_cpu_millis.unwrap_or_default(),
        reserve_memory_bytes: request.reserve_memory_bytes.unwrap_or_default(),
        reserve_cpu_millis: request.reserve_cpu_millis.unwrap_or_default(),
    };

    Ok(ServiceSpec {
        name,
        labels: request.labels,
        mode,
        task: TaskTemplate {
            args,
            env: defaults.env.into_iter().chain(request.env).collect(),
            hostname: request.hostname,
            mounts,
            secrets: references(state, FileKind::Secret, &request.secrets)?,
            configs: references(state, FileKind::Config, &request.configs)?,
            keyvalue: buckets(state, &request.keyvalue)?,
            http_port: request
                .http_port
                .or(defaults.http_port)
                .unwrap_or(template.http_port),
            concurrency: request.concurrency.or(defaults.concurrency),
            request_timeout_ms: request.request_timeout_ms,
            resources,
            restart: request.restart.applied_to(RestartPolicy::default()),
            constraints: constraints(&request.constraints)?,
            placement: Placement {
                replicas_max_per_node: request.replicas_max_per_node.unwrap_or_default(),
                preferences: preferences(&request.placement_preferences)?,
            },
            health: request.health.applied_to(None).map_err(ApiError::invalid)?,
            stop_grace_ms: request.stop_grace_ms.unwrap_or(template.stop_grace_ms),
            egress: egress.applied_to(egress_default(state)),
            console: request.console,
            ..template
        },
        networks: attachments(state, &request.networks, &request.aliases)?,
        endpoint_mode: request.endpoint_mode,
        ports: request.ports,
        routes: request.routes,
        weight: request.weight,
        update: request.update.applied_to(UpdateConfig::default()),
        rollback: request.rollback.applied_to(UpdateConfig::default()),
    })
}

/// Until all managers know egress rules, a new service gets none.
fn egress_default(state: &ClusterState) -> Egress {
    if state.cluster_version() >= ClusterVersion::V0_3 {
        Egress::of([EgressRule::Default])
    } else {
        Egress::default()
    }
}

/// Adds a volume for each path that needs one according to the image, unless the request mounts
/// something there.
fn mounts(service: &str, mut mounts: Vec<Mount>, defaults: &ImageDefaults) -> Vec<Mount> {
    for target in &defaults.volumes {
        if mounts.iter().any(|mount| mount.target == *target) {
            continue;
        }
        // The volume of the service `hub` for `/var/log` gets the name `hub-var-log`.
        let suffix: String = target
            .chars()
            .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
            .collect();
        mounts.push(Mount {
            kind: MountKind::Volume,
            source: format!("{service}{}", suffix.trim_end_matches('-')),
            target: target.clone(),
            read_only: false,
            size_bytes: None,
        });
    }
    mounts
}
