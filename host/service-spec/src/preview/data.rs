//! Decides which volumes a preview clones, and which services scrub them.
//!
//! Both come from the deployed stack. A branch can only ask for less.

use std::collections::BTreeSet;
use std::sync::Arc;

use minicloud_core::deployment::Step;
use minicloud_core::id::NetworkId;
use minicloud_core::preview::{Preview, VolumeClone};
use minicloud_core::spec::{
    Automation, EgressRule, MountKind, NetworkAttachment, ServiceMode, ServiceSpec,
};
use minicloud_core::state::ClusterState;

use crate::SpecError;

/// The job `migrate` then runs all its files, and leaves the history of the migrations alone.
const SCRUB_VARIABLE: &str = "MINICLOUD_SCRUB";
/// A statement of a scrub changes whole tables, and nobody else waits for the database.
const TIMEOUT_VARIABLE: (&str, &str) = ("SQLITE_QUERY_TIMEOUT", "3600");

/// Returns the volumes with data that the services of the original mount, as far as `branch` or `scrub` mount their clones.
pub fn clones(
    state: &ClusterState,
    preview: &Preview,
    branch: &[ServiceSpec],
    scrub: &[Step],
) -> Result<Vec<VolumeClone>, SpecError> {
    let scrubbing = scrub.iter().filter_map(|step| step.spec.as_deref());
    let scrubbed = BTreeSet::from_iter(scrubbing.flat_map(|spec| spec.task.volumes()));
    let wanted = BTreeSet::from_iter(branch.iter().flat_map(|spec| spec.task.volumes()));
    let services = state.services_of_stack(&preview.origin);
    let sources =
        BTreeSet::from_iter(services.flat_map(|service| state.volumes_of_service(service.id)));

    let mut clones: Vec<VolumeClone> = Vec::new();
    for source in sources {
        let target = preview.name_for(&source);
        let is_scrubbed = scrubbed.contains(&target);
        if !(is_scrubbed || wanted.contains(&target))
            || state
                .volume_named(&source)
                .is_none_or(|volume| volume.node.is_none())
        {
            continue;
        }
        if let Some(other) = clones.iter().find(|other| other.target == target) {
            return Err(SpecError::conflict(format!(
                "the volumes {} and {source} would both be cloned as {target}; rename one of them",
                other.source
            )));
        }
        clones.push(VolumeClone {
            source,
            target,
            is_scrubbed,
        });
    }
    Ok(clones)
}

/// Returns the jobs that scrub the data, after the services that they need. All are on one new network.
pub fn scrub_steps(
    state: &ClusterState,
    preview: &Preview,
    network: NetworkId,
) -> Result<Vec<Step>, SpecError> {
    let mut steps = Vec::new();
    for step in state.scrub_of(&preview.origin) {
        let mut services = state.services_of_stack(&preview.origin);
        let deployed = services
            .find(|service| service.spec.name == step.name)
            .map(|service| &service.spec);
        let Some(original) = step.spec.as_ref().or(deployed) else {
            return Err(SpecError::conflict(format!(
                "the job that scrubs the data needs the service {}; deploy {} again",
                step.name, preview.origin
            )));
        };

        let mut spec = isolated(preview, original, network);
        if step.spec.is_some() {
            spec.mode = ServiceMode::ReplicatedJob {
                total: 1,
                max_concurrent: 0,
            };
            spec.task
                .env
                .insert(SCRUB_VARIABLE.to_owned(), "1".to_owned());
        } else {
            spec.mode = ServiceMode::Replicated { replicas: 1 };
            spec.task
                .env
                .insert(TIMEOUT_VARIABLE.0.to_owned(), TIMEOUT_VARIABLE.1.to_owned());
            spec.task.request_timeout_ms = Some(0);
        }
        steps.push(Step {
            name: spec.name.clone(),
            spec: Some(Arc::new(spec)),
            group: if step.spec.is_some() {
                step.group.saturating_add(1)
            } else {
                0
            },
            ..Step::default()
        });
    }
    Ok(steps)
}

/// The service keeps the variables and the secrets of the original, so it must reach nothing but the clones.
fn isolated(preview: &Preview, original: &ServiceSpec, network: NetworkId) -> ServiceSpec {
    let mut aliases =
        BTreeSet::from_iter(original.networks.iter().flat_map(|it| it.aliases.clone()));
    aliases.insert(original.name.clone());

    let mut spec = original.clone();
    spec.name = preview.name_for(&original.name);
    spec.labels = super::labels(preview, &original.labels);
    spec.networks = vec![NetworkAttachment {
        network,
        aliases: aliases.into_iter().collect(),
    }];
    (spec.ports, spec.routes, spec.weight) = (Vec::new(), Vec::new(), None);
    spec.automation = Automation::default();

    let task = &mut spec.task;
    task.egress.rules = vec![EgressRule::None];
    let settings = &mut task.settings;
    (settings.no_routes, settings.spares_disk) = (true, true);
    (settings.idle_timeout_ms, settings.beside) = (None, None);
    (
        task.resources.reserve_memory_bytes,
        task.resources.reserve_cpu_millis,
    ) = (0, 0);
    task.mounts
        .retain(|mount| mount.kind == MountKind::Volume || mount.read_only);
    for mount in task
        .mounts
        .iter_mut()
        .filter(|mount| mount.kind == MountKind::Volume)
    {
        (mount.source, mount.copies) = (preview.name_for(&mount.source), None);
    }
    spec
}
