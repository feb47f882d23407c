//! Turns a request into the row of a deployment.
use std::sync::Arc;

use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{CreateDeployment, DeployService, ErrorKind};
use minicloud_core::deployment::{Deployment, DeploymentKind, Step};
use minicloud_core::spec::Image;
use minicloud_core::state::ClusterState;
use minicloud_node_transport::frame;
use minicloud_service_spec::check_version;

use super::super::error::ApiError;
use super::super::route_ports::check_fallback;
use super::super::service::{described_spec, rollback};
use super::super::{Context, sql, transfer};
use super::databases;
use crate::limits::{DEPLOYMENT_BYTES_MAX, DEPLOYMENT_TEXT_CHARS_MAX};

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
    check_texts([Some(&stack), request.commit.as_ref(), request.file.as_ref()])?;

    let (mut steps, mut warnings) = (Vec::new(), Vec::new());
    for service in request.services {
        let name = service.service.name.clone().unwrap_or_default();
        let step = step(api, service, &mut warnings).await;
        steps.push(step.map_err(|error| error.about(&format!("service {name:.100}")))?);
    }
    steps.extend(request.remove.into_iter().map(|name| Step {
        name,
        ..Step::default()
    }));

    let mut scrub = Vec::from_iter(request.scrub_needs.into_iter().map(|name| Step {
        name,
        ..Step::default()
    }));
    for job in request.scrub {
        let name = job.service.name.clone().unwrap_or_default();
        let step = step(api, job, &mut warnings).await.and_then(check_scrub);
        scrub.push(step.map_err(|error| error.about(&format!("service {name:.100}")))?);
    }

    let mut row = Deployment {
        stack,
        scrub,
        kind,
        steps,
        timeout_ms: request.timeout_ms,
        ..Deployment::default()
    };
    (row.origin.commit, row.origin.file) = (request.commit, request.file);
    if kind == DeploymentKind::Deploy && !request.no_snapshot {
        row.snapshots = databases::snapshots(api, &api.cluster()?.state(), &row, &mut warnings);
    }
    warnings.extend(lost_scrub(&api.cluster()?.state(), &row));
    Ok((row, warnings))
}

fn lost_scrub(state: &ClusterState, row: &Deployment) -> Option<String> {
    let stack = &row.stack;
    (row.scrub.is_empty() && !state.scrub_of(stack).is_empty()).then(|| {
        format!("this removes the job that scrubs the data, so new previews of {stack} get its data as it is")
    })
}

async fn step(
    api: &Context,
    wanted: DeployService,
    warnings: &mut Vec<String>,
) -> Result<Step, ApiError> {
    let (image, defaults) = resolve(api, &wanted, warnings).await?;
    let state = api.cluster()?.state();
    let (spec, of_spec) = described_spec(api, &state, wanted.service, image, defaults).await?;
    warnings.extend(of_spec);

    Ok(Step {
        name: spec.name.clone(),
        spec: Some(Arc::new(spec)),
        group: wanted.group,
        is_awaited: wanted.is_awaited,
        ..Step::default()
    })
}

/// No deployment of the stack applies this spec, so a mistake would show only in the next preview.
fn check_scrub(step: Step) -> Result<Step, ApiError> {
    step.spec.iter().try_for_each(|spec| spec.check())?;
    Ok(step)
}

pub(in crate::api) fn check_texts(texts: [Option<&String>; 3]) -> Result<(), ApiError> {
    if texts
        .into_iter()
        .flatten()
        .any(|text| text.chars().count() > DEPLOYMENT_TEXT_CHARS_MAX)
    {
        return Err(ApiError::invalid(format!(
            "the stack, the commit or the file is too long: the maximum is {DEPLOYMENT_TEXT_CHARS_MAX} characters"
        )));
    }
    Ok(())
}

pub(in crate::api) async fn resolve(
    api: &Context,
    wanted: &DeployService,
    warnings: &mut Vec<String>,
) -> Result<(Image, ImageDefaults), ApiError> {
    let request = &wanted.service;
    let (image, defaults, of_image) =
        transfer::resolve(api, &request.image, request.image_name.as_deref()).await?;
    if wanted.digest.is_some_and(|digest| digest != image.digest) {
        let message = format!(
            "another build has replaced the image {}; deploy again",
            image.name
        );
        return Err(ApiError::new(ErrorKind::Stale, message));
    }

    warnings.extend(of_image);
    Ok((image, defaults))
}

/// The cluster can have changed since the specs were accepted. Returns warnings.
pub(super) async fn check_rollback(
    api: &Context,
    state: &ClusterState,
    row: &Deployment,
) -> Result<Vec<String>, ApiError> {
    let mut warnings = Vec::new();
    for spec in row.steps.iter().filter_map(|step| step.spec.as_deref()) {
        sql::check_token(api, spec)?;
        let mut services = state.services_of_stack(&row.stack);
        let current = services.find(|service| service.spec.name == spec.name);
        api.check_restricted_rollback(current.map(|service| &*service.spec), spec)?;
    }
    for spec in row.needed_specs() {
        check_version(state, spec)?;
        check_fallback(api, state, spec).await?;
        let image = api.images.ensure(spec.task.image.digest).await;
        image.map_err(|error| ApiError::from(error).about(&format!("service {}", spec.name)))?;

        let mut services = state.services_of_stack(&row.stack);
        if let Some(current) = services.find(|service| service.spec.name == spec.name) {
            warnings.extend(rollback::warnings(&current.spec, spec));
        }
    }
    Ok(warnings)
}

/// The row must fit into one frame of a snapshot, together with the specs that it replaces.
pub(in crate::api) fn check_size(state: &ClusterState, row: &Deployment) -> Result<(), ApiError> {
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
