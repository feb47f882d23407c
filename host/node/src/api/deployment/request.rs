//! Turns a request into the row of a deployment, and finds the databases that need a snapshot.
use std::collections::BTreeSet;
use std::sync::Arc;

use minicloud_client::types::{CreateDeployment, DeployService, ErrorKind};
use minicloud_core::deployment::{
    Deployment, DeploymentKind, DeploymentSnapshot, DeploymentState, Step,
};
use minicloud_core::filled;
use minicloud_core::spec::ServiceSpec;
use minicloud_core::state::ClusterState;
use minicloud_node_transport::frame;

use super::super::error::ApiError;
use super::super::route_ports::check_fallback;
use super::super::service::{check_version, described_spec};
use super::super::{Context, transfer};
use crate::limits::{DEPLOYMENT_BYTES_MAX, DEPLOYMENT_TEXT_CHARS_MAX};

/// The bundled image whose volumes get a snapshot before migrations.
const DATABASE: &str = "sqlite";

/// Returns the row without its ids and its user, and warnings.
pub(super) async fn deployment(
    api: &Context,
    stack: String,
    request: CreateDeployment,
) -> Result<(Deployment, Vec<String>), ApiError> {
    let kind = request.kind;
    if !matches!(
        kind,
        DeploymentKind::Deploy | DeploymentKind::StackDeploy | DeploymentKind::Detached
    ) {
        return Err(ApiError::invalid(
            "invalid kind: use deploy, stack_deploy or detached",
        ));
    }
    let is_allowed = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_');
    if stack.is_empty() || !stack.chars().all(is_allowed) {
        return Err(ApiError::invalid(
            "invalid stack name: use lowercase letters, digits, hyphens and underscores",
        ));
    }
    for text in [Some(&stack), request.commit.as_ref(), request.file.as_ref()]
        .into_iter()
        .flatten()
    {
        if text.chars().count() > DEPLOYMENT_TEXT_CHARS_MAX {
            return Err(ApiError::invalid(format!(
                "the stack, the commit or the file is too long: the maximum is {DEPLOYMENT_TEXT_CHARS_MAX} characters"
            )));
        }
    }

    let (mut steps, mut warnings) = (Vec::new(), Vec::new());
    for service in request.services {
        let name = service.service.name.clone().unwrap_or_default();
        let step = step(api, service, &mut warnings).await;
        steps.push(step.map_err(|error| error.about(&format!("service {name:.100}")))?);
    }
    steps.extend(
        request
            .remove
            .into_iter()
            .map(|name| filled!(Step { name })),
    );

    let mut row = filled!(Deployment {
        stack,
        kind,
        steps,
        timeout_ms: request.timeout_ms
    });
    (row.origin.commit, row.origin.file) = (request.commit, request.file);
    if kind == DeploymentKind::Deploy && !request.no_snapshot {
        row.snapshots = snapshots(api, &api.cluster()?.state(), &row);
    }
    Ok((row, warnings))
}

async fn step(
    api: &Context,
    wanted: DeployService,
    warnings: &mut Vec<String>,
) -> Result<Step, ApiError> {
    let request = wanted.service;
    let (image, defaults, of_image) =
        transfer::resolve(api, &request.image, request.image_name.as_deref()).await?;
    if wanted.digest.is_some_and(|digest| digest != image.digest) {
        let message = format!(
            "another build has replaced the image {}; deploy again",
            image.name
        );
        return Err(ApiError::new(ErrorKind::Stale, message));
    }

    let state = api.cluster()?.state();
    let (spec, of_spec) = described_spec(api, &state, request, image, defaults).await?;
    warnings.extend(of_image.into_iter().chain(of_spec));
    Ok(filled!(Step {
        name: spec.name.clone(),
        spec: Some(Arc::new(spec)),
        group: wanted.group,
        is_awaited: wanted.is_awaited,
    }))
}

/// The cluster can have changed since the specs were accepted.
pub(super) async fn check_rollback(
    api: &Context,
    state: &ClusterState,
    row: &Deployment,
) -> Result<(), ApiError> {
    for spec in row.needed_specs() {
        check_version(state, spec)?;
        check_fallback(api, state, spec).await?;
        let image = api.images.ensure(spec.task.image.digest).await;
        image.map_err(|error| ApiError::from(error).about(&format!("service {}", spec.name)))?;
    }
    Ok(())
}

/// The row must fit into one frame of a snapshot, together with the specs that it replaces.
pub(super) fn check_size(state: &ClusterState, row: &Deployment) -> Result<(), ApiError> {
    let current = Vec::from_iter(
        state
            .services_of_stack(&row.stack)
            .map(|service| &service.spec),
    );
    if frame::encoded_bytes(&(row, current)).is_ok_and(|bytes| bytes <= DEPLOYMENT_BYTES_MAX) {
        return Ok(());
    }
    Err(ApiError::invalid(format!(
        "the old and the new settings of the stack exceed {} MiB; split it, or move large values into configs",
        DEPLOYMENT_BYTES_MAX >> 20
    )))
}

/// Returns the volumes with data of the bundled databases that a job with a new image can reach.
fn snapshots(api: &Context, state: &ClusterState, row: &Deployment) -> Vec<DeploymentSnapshot> {
    let jobs = row
        .steps
        .iter()
        .filter(|step| step.ends())
        .filter_map(|step| step.spec.as_deref());
    let jobs = jobs.filter(|job| !has_run(state, &row.stack, job));
    let networks = BTreeSet::from_iter(jobs.flat_map(|job| &job.networks).map(|it| it.network));

    let others = state
        .services_of_stack(&row.stack)
        .map(|service| &*service.spec);
    let mut volumes = BTreeSet::new();
    for spec in row.needed_specs().chain(others) {
        let is_reached = spec
            .networks
            .iter()
            .any(|it| networks.contains(&it.network));
        if is_reached && api.images.is_version_of(&spec.task.image, DATABASE) {
            volumes.extend(spec.task.volumes());
        }
    }

    volumes.retain(|name| {
        state
            .volume_named(name)
            .is_some_and(|volume| volume.node.is_some())
    });
    Vec::from_iter(volumes.into_iter().map(|name| {
        filled!(DeploymentSnapshot {
            volume: name.clone()
        })
    }))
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
