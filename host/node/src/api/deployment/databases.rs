//! Finds the bundled databases that the jobs of a deployment can change, so that they get a snapshot first.
use std::collections::BTreeSet;

use minicloud_core::deployment::{Deployment, DeploymentSnapshot, DeploymentState, STACK_LABEL};
use minicloud_core::filled;
use minicloud_core::id::NetworkId;
use minicloud_core::spec::{MountKind, ServiceSpec, has_placeholder};
use minicloud_core::state::ClusterState;

use super::super::{Context, sql};

/// Returns the volumes with data of the stack's databases that a new job can reach. Warns of the data that it can
/// reach and that gets no snapshot.
pub(super) fn snapshots(
    api: &Context,
    state: &ClusterState,
    row: &Deployment,
    warnings: &mut Vec<String>,
) -> Vec<DeploymentSnapshot> {
    let networks = networks_of_new_jobs(state, row);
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
    warnings.extend(unprotected);

    let has_data = |name: &String| state.volume_named(name).is_some_and(|it| it.node.is_some());
    let volumes = volumes.into_iter().filter(has_data);
    Vec::from_iter(volumes.map(|volume| filled!(DeploymentSnapshot { volume })))
}

fn networks_of_new_jobs(state: &ClusterState, row: &Deployment) -> BTreeSet<NetworkId> {
    let mut networks = BTreeSet::new();
    for step in row.steps.iter().filter(|step| step.ends()) {
        if let Some(job) = &step.spec
            && !has_run(state, &row.stack, job)
        {
            networks.extend(job.networks.iter().map(|it| it.network));
        }
    }
    networks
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

fn bind_warnings(database: &ServiceSpec) -> impl Iterator<Item = String> {
    let mounts = database.task.mounts.iter();
    let written = mounts.filter(|mount| mount.kind == MountKind::Bind && !mount.read_only);
    written.map(|mount| {
        format!(
            "the bind mount {} of {} gets no snapshot before the jobs; keep the database in a volume",
            mount.target, database.name
        )
    })
}
