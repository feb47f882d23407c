//! Finds the data that the jobs of a deployment can change, so that it gets a snapshot first.
use std::collections::BTreeSet;

use minicloud_core::deployment::{Deployment, DeploymentSnapshot, DeploymentState, STACK_LABEL};
use minicloud_core::spec::{MountKind, ServiceSpec, has_placeholder};
use minicloud_core::state::ClusterState;

use super::super::{Context, sql};

/// Returns the volumes with data that a new job can write: those that it mounts, and those of the stack's databases
/// that it can reach. Warns of such data that gets no snapshot.
pub(super) fn snapshots(
    api: &Context,
    state: &ClusterState,
    row: &Deployment,
    warnings: &mut Vec<String>,
) -> Vec<DeploymentSnapshot> {
    let jobs = new_jobs(state, row);
    let attachments = jobs.iter().flat_map(|job| &job.networks);
    let networks = BTreeSet::from_iter(attachments.map(|it| it.network));
    let is_reached_database = |spec: &ServiceSpec| {
        let mut own = spec.networks.iter();
        own.any(|it| networks.contains(&it.network))
            && api.images.is_version_of(&spec.task.image, sql::IMAGE)
    };

    let mut specs = Vec::from_iter(row.needed_specs().filter(|spec| is_reached_database(spec)));
    let (mut volumes, mut running) = (BTreeSet::new(), BTreeSet::new());
    for service in state.services.values() {
        let spec = &*service.spec;
        if service.removing || !is_reached_database(spec) {
            continue;
        }

        if spec.labels.get(STACK_LABEL) == Some(&row.stack) {
            // These names have values for their placeholders.
            for volume in state.volumes_of_service(service.id) {
                volumes.insert(volume);
                running.insert(&spec.name);
            }
            specs.push(spec);
        } else {
            warnings.push(format!(
                "the database {} is not part of {}, and gets no snapshot before the jobs; if they migrate it, run 'minicloud volume snapshot create' before each deployment",
                spec.name, row.stack
            ));
        }
    }

    let mut unprotected = BTreeSet::new();
    for spec in specs {
        volumes.extend(spec.task.volumes().cloned());
        unprotected.extend(bind_warnings(spec));
        if !running.contains(&spec.name) && spec.task.volumes().any(|name| has_placeholder(name)) {
            unprotected.insert(format!(
                "the volume of {} has a placeholder in its name, and gets a snapshot only if the database already runs",
                spec.name
            ));
        }
    }
    for job in jobs {
        volumes.extend(written_volumes(state, job));
        unprotected.extend(bind_warnings(job));
    }
    warnings.extend(unprotected);

    let has_data = |name: &String| state.volume_named(name).is_some_and(|it| it.node.is_some());
    let volumes = volumes.into_iter().filter(has_data);
    Vec::from_iter(volumes.map(|volume| DeploymentSnapshot {
        volume,
        ..DeploymentSnapshot::default()
    }))
}

fn new_jobs<'a>(state: &ClusterState, row: &'a Deployment) -> Vec<&'a ServiceSpec> {
    let steps = row.steps.iter().filter(|step| step.ends());
    let jobs = steps.filter_map(|step| step.spec.as_deref());
    jobs.filter(|job| !has_run(state, &row.stack, job))
        .collect()
}

/// A name with a placeholder stands for each volume of the stack that it can become.
fn written_volumes(state: &ClusterState, job: &ServiceSpec) -> Vec<String> {
    let mut volumes = Vec::new();
    let written = job.task.mounts.iter().filter(|mount| !mount.read_only);
    for name in written.filter_map(|mount| mount.volume()) {
        if !has_placeholder(name) {
            volumes.push(name.clone());
            continue;
        }

        let start = name.split("{{").next().unwrap_or(name);
        let stack = job.labels.get(STACK_LABEL).into_iter();
        for service in stack.flat_map(|stack| state.services_of_stack(stack)) {
            let used = state.volumes_of_service(service.id).into_iter();
            volumes.extend(used.filter(|volume| volume.starts_with(start)));
        }
    }
    volumes
}

/// Whether the job was the same in the last deployment that had it and succeeded.
fn has_run(state: &ClusterState, stack: &str, job: &ServiceSpec) -> bool {
    let history = state.history_of(stack).into_iter().rev();
    let succeeded = history.filter(|row| row.state == DeploymentState::Succeeded);
    let last = succeeded
        .flat_map(|row| row.needed_specs())
        .find(|spec| spec.name == job.name);
    last.is_some_and(|last| last.task == job.task)
}

fn bind_warnings(service: &ServiceSpec) -> impl Iterator<Item = String> {
    let mounts = service.task.mounts.iter();
    let written = mounts.filter(|mount| mount.kind == MountKind::Bind && !mount.read_only);
    written.map(|mount| {
        format!(
            "the bind mount {} of {} gets no snapshot before the jobs; keep the data in a volume",
            mount.target, service.name
        )
    })
}
