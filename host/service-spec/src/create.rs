//! Creates the spec of a new service from a request and the defaults of its image.
//!
//! The handlers that create, declare and check services call it.
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::CreateService;
use minicloud_core::spec::{
    Automation, Egress, EgressRule, FileKind, Image, Mount, MountKind, Placement, ServiceSpec,
    TaskTemplate, UpdateConfig,
};
use minicloud_core::state::ClusterState;

use super::mode::mode;
use super::names::{attachments, buckets, check_attachable, references, unused_name};
use super::{apply, constraints, preferences};
use crate::SpecError;

pub fn create(
    state: &ClusterState,
    request: CreateService,
    image: Image,
    mut defaults: ImageDefaults,
) -> Result<ServiceSpec, SpecError> {
    let change = request.change.clone();
    let name = match request.name {
        Some(name) => name,
        None => unused_name(state, &image.name),
    };
    let mode = mode(request.mode, request.replicas, request.max_concurrent)?;
    if request.foreground {
        check_attachable(state, &request.networks)?;
    }

    // Nothing replaces a task that runs once, so a failed check would only end it.
    let is_service = !(request.foreground || request.console || mode.is_job());
    let health = defaults.health.take().filter(|_| is_service);

    let template = TaskTemplate::new(image);
    let mounts = mounts(&name, request.mounts, &defaults);
    let args = if request.args.is_empty() {
        defaults.args
    } else {
        request.args
    };

    let mut spec = ServiceSpec {
        name,
        labels: request.labels,
        mode,
        task: TaskTemplate {
            args,
            env: defaults.env.into_iter().chain(request.env).collect(),
            mounts,
            secrets: references(state, FileKind::Secret, &request.secrets)?,
            configs: references(state, FileKind::Config, &request.configs)?,
            keyvalue: buckets(state, &request.keyvalue)?,
            http_port: defaults.http_port.unwrap_or(template.http_port),
            concurrency: defaults.concurrency,
            health,
            constraints: constraints(&request.constraints)?,
            placement: Placement {
                preferences: preferences(&request.placement_preferences)?,
                ..Placement::default()
            },
            egress: Egress::of([EgressRule::Default]),
            console: request.console,
            ..template
        },
        networks: attachments(state, &request.networks, &request.aliases)?,
        endpoint_mode: request.endpoint_mode,
        ports: request.ports,
        routes: request.routes,
        weight: request.weight,
        update: UpdateConfig::default(),
        rollback: UpdateConfig::default(),
        automation: Automation::default(),
    };
    apply(change, &mut spec)?;
    Ok(spec)
}

/// The name of a volume that an image asks for, such as `hub-var-log` for `/var/log` of the service `hub`.
pub fn volume_of_image(service: &str, target: &str) -> String {
    let suffix = target.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    format!("{service}{}", suffix.trim_end_matches('-'))
}

/// Adds a volume for each path that needs one according to the image, unless the request mounts
/// something there.
fn mounts(service: &str, mut mounts: Vec<Mount>, defaults: &ImageDefaults) -> Vec<Mount> {
    for target in &defaults.volumes {
        if mounts.iter().any(|mount| mount.target == *target) {
            continue;
        }
        mounts.push(Mount {
            kind: MountKind::Volume,
            source: volume_of_image(service, target),
            target: target.clone(),
            read_only: false,
            size_bytes: None,
            copies: None,
        });
    }
    mounts
}
