//! Turns a request for a preview into the one command that creates or updates it.

use std::collections::BTreeSet;
use std::sync::Arc;

use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::{DeployPreview, PreviewService};
use minicloud_core::deployment::{Deployment, Step};
use minicloud_core::id::{DeploymentId, PreviewId, ServiceId};
use minicloud_core::limits::PREVIEW_LIFE_DEFAULT;
use minicloud_core::preview::{Preview, PreviewState, PreviewUpdate};
use minicloud_core::spec::{Image, ServiceSpec};
use minicloud_core::state::ClusterState;
use minicloud_service_spec::preview::{Confiner, clones, scrub_steps};

use super::super::dashboard::session::secret;
use super::super::deployment::request::{check_size, check_texts, resolve};
use super::super::error::ApiError;
use super::super::{Context, sql};
use super::objects::Objects;

pub(super) struct Plan {
    pub update: PreviewUpdate,
    pub left_out: Vec<String>,
    pub warnings: Vec<String>,
}

pub(super) async fn plan(
    api: &Context,
    state: &ClusterState,
    origin: String,
    request: DeployPreview,
) -> Result<Plan, ApiError> {
    check_texts([
        Some(&origin),
        request.commit.as_ref(),
        request.file.as_ref(),
    ])?;
    let (row, resets) = row(api, state, origin, &request);
    api.check(|grants| grants.check_preview(state, &row))?;
    state.check_preview_turn(&row)?;
    if request.services.is_empty() {
        return Err(ApiError::invalid("the preview has no services; add one"));
    }

    let settings = state.preview_settings();
    let allowance = settings.allowance(&row.origin);
    let mut confiner = Confiner::new(&row, &allowance);
    let mut objects = Objects::new(api, state, &row, &allowance).await?;
    objects.prepare(&request, &mut confiner).await?;

    let (mut specs, mut steps, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    for mut wanted in request.services {
        let name = wanted.deploy.service.name.clone().unwrap_or_default();
        objects.drop_variables(&mut wanted, &mut confiner);
        let confining = async {
            let (image, defaults) = image(api, state, &row, &wanted, &mut warnings).await?;
            Ok::<_, ApiError>(confiner.service(wanted.deploy.service.clone(), image, defaults)?)
        };
        if let Some(spec) = confining
            .await
            .map_err(|error| error.about(&format!("service {name:.100}")))?
        {
            steps.push(Step {
                name: spec.name.clone(),
                group: wanted.deploy.group,
                is_awaited: wanted.deploy.is_awaited,
                ..Step::default()
            });
            specs.push(spec);
        }
    }
    confiner.route(&mut specs, settings.domain())?;
    specs
        .iter()
        .try_for_each(|spec| sql::check_token(api, spec))?;
    let left_out = Vec::from_iter(confiner.left_out);

    let mut new = row.clone();
    if resets {
        (new.clones, new.is_scrubbed) = (Vec::new(), false);
    }
    if !resets && request.needs_scrub {
        check_was_scrubbed(&row)?;
    }
    if resets && row.has_data {
        let scrub = match state.scrub_of(&row.origin) {
            [] => Vec::new(),
            _ => scrub_steps(state, &row, objects.scrub_network())?,
        };
        check_has_data(state, &row)?;
        new.clones = clones(state, &row, &specs, &scrub)?;
        for clone in new.clones.iter().filter(|clone| !clone.is_scrubbed) {
            check_was_not_scrubbed(&row, &clone.source)?;
            if !scrub.is_empty() {
                return Err(ApiError::conflict(format!(
                    "the scrub of {} does not cover the volume {}; mount it in the job and deploy again, or leave it out of the preview",
                    row.origin, clone.source
                )));
            }
            if row.is_scrubbed {
                new.link_key = secret(api).0;
            }
            warnings.push(format!(
                "the clone of {} is not scrubbed; to hide its data, deploy {} with a job that has the profile preview-scrub",
                clone.source, row.origin
            ));
        }
        if request.needs_scrub {
            check_scrub_is_deployed(state, &row.origin, &request.scrub_jobs)?;
        }
        if !scrub.is_empty() && !new.clones.is_empty() {
            new.scrub = Some(Arc::new(deployment(
                api,
                state,
                &row,
                DeploymentId(api.random_id()),
                scrub,
            )));
        }
    }
    warnings.extend(empty_volumes(state, &new, &specs, resets));

    for (step, spec) in steps.iter_mut().zip(specs) {
        step.spec = Some(Arc::new(spec));
    }
    for old in state.services_of_stack(&row.stack).filter(|_| !resets) {
        if steps.iter().all(|step| step.name != old.spec.name) {
            steps.push(Step {
                name: old.spec.name.clone(),
                ..Step::default()
            });
        }
    }
    let mut branch = deployment(api, state, &row, row.deployment, steps);
    (branch.timeout_ms, branch.origin.file) = (request.timeout_ms, request.file);
    check_size(state, &branch)?;
    new.waiting = Some(Arc::new(branch));

    let update = PreviewUpdate {
        preview: new,
        resets,
        networks: objects.networks,
        files: objects.files,
    };
    Ok(Plan {
        update,
        left_out,
        warnings,
    })
}

/// Also returns whether the preview starts again with new volumes.
fn row(
    api: &Context,
    state: &ClusterState,
    origin: String,
    request: &DeployPreview,
) -> (Preview, bool) {
    let stack = format!("{origin}-{}", request.name);
    let mut row = match state.preview_named(&stack) {
        Some(old) => Preview::clone(old),
        None => Preview {
            id: PreviewId(api.random_id()),
            stack,
            name: request.name.clone(),
            life_ms: PREVIEW_LIFE_DEFAULT.as_millis() as u64,
            ..Preview::default()
        },
    };

    // Those who have the link of a preview without data were not trusted with the data.
    let gets_data = request.with_data && !row.has_data;
    if gets_data || row.link_key.is_empty() {
        row.link_key = secret(api).0;
    }
    let resets = request.reset_data || gets_data || row.state == PreviewState::Closed;

    row.origin = origin;
    row.has_data |= request.with_data;
    row.life_ms = request.expires_in_ms.unwrap_or(row.life_ms);
    row.deployment = request.id.unwrap_or_else(|| DeploymentId(api.random_id()));
    (row.user, row.commit) = (api.signature(state).0, request.commit.clone());
    (row, resets)
}

fn deployment(
    api: &Context,
    state: &ClusterState,
    row: &Preview,
    id: DeploymentId,
    steps: Vec<Step>,
) -> Deployment {
    let mut new = Deployment {
        id,
        stack: row.stack.clone(),
        steps,
        ..Deployment::default()
    };
    (new.origin.user, new.origin.from) = api.signature(state);
    new.origin.commit.clone_from(&row.commit);
    for step in &mut new.steps {
        step.new_id = ServiceId(api.random_id());
    }
    new
}

/// An administrator may use every image, but the files of the branch must not choose that of another stack.
async fn image(
    api: &Context,
    state: &ClusterState,
    row: &Preview,
    wanted: &PreviewService,
    warnings: &mut Vec<String>,
) -> Result<(Image, ImageDefaults), ApiError> {
    let (image, defaults) = resolve(api, &wanted.deploy, warnings).await?;
    if let Some(own) = &wanted.defaults {
        own.check().map_err(ApiError::invalid)?;
        return Ok((image, own.clone()));
    }

    let has_registry = |name: &str| {
        name.parse()
            .is_ok_and(|it: Reference| it.registry.is_some())
    };
    let users = || {
        state
            .services
            .values()
            .filter(|service| service.spec.task.image.digest == image.digest)
    };
    let is_related = |name: &str| {
        let mut own = state.services_of_stack(&row.origin);
        own.any(|it| it.spec.name == name)
            || state
                .preview_of(name)
                .is_some_and(|it| it.origin == row.origin)
    };
    let is_open = api.images.is_bundled(image.digest) || has_registry(&image.name);
    if !is_open
        && users().next().is_some()
        && !users().any(|service| is_related(&service.spec.name))
    {
        return Err(ApiError::invalid(format!(
            "the image {:.100} belongs to a service outside {}; build it in the preview, or pull it from a registry",
            image.name, row.origin
        )));
    }
    Ok((image, defaults))
}

fn check_has_data(state: &ClusterState, row: &Preview) -> Result<(), ApiError> {
    let origin = &row.origin;
    if state.services_of_stack(origin).next().is_none() {
        return Err(ApiError::conflict(format!(
            "{origin} is not deployed, so it has no data to clone; deploy it first, or leave out --with-data"
        )));
    }
    Ok(())
}

fn check_scrub_is_deployed(
    state: &ClusterState,
    origin: &str,
    jobs: &[String],
) -> Result<(), ApiError> {
    let deployed = state.scrub_of(origin);
    let is_deployed = |name: &String| deployed.iter().any(|job| job.name == *name);
    if deployed.is_empty() || !jobs.iter().all(is_deployed) {
        return Err(ApiError::conflict(format!(
            "the job that scrubs the data is not in the deployed {origin} yet; deploy it there first, or leave out --with-data"
        )));
    }
    Ok(())
}

/// The files have a scrub, which was added after the preview got its data.
fn check_was_scrubbed(row: &Preview) -> Result<(), ApiError> {
    if row.clones.is_empty() || row.clones.iter().any(|clone| clone.is_scrubbed) {
        return Ok(());
    }
    Err(ApiError::conflict(format!(
        "the preview {} has data that no job has scrubbed; clone it again with --reset-data, or run 'minicloud preview rm {}'",
        row.stack, row.stack
    )))
}

/// Those who can visit the preview were trusted only with scrubbed data.
fn check_was_not_scrubbed(old: &Preview, volume: &str) -> Result<(), ApiError> {
    if !old
        .clones
        .iter()
        .any(|clone| clone.source == volume && clone.is_scrubbed)
    {
        return Ok(());
    }
    Err(ApiError::conflict(format!(
        "the deployed {} no longer scrubs {volume}; deploy it with the job again, or run 'minicloud preview rm {}' first",
        old.origin, old.stack
    )))
}

fn empty_volumes(
    state: &ClusterState,
    row: &Preview,
    specs: &[ServiceSpec],
    resets: bool,
) -> Vec<String> {
    let mounted = BTreeSet::from_iter(specs.iter().flat_map(|spec| spec.task.volumes()));
    let is_empty = |name: &str| match resets {
        true => row.clones.iter().all(|clone| clone.target != name),
        false => state.volume_named(name).is_none(),
    };
    let reason = match resets {
        true => format!("no service of {} has data in such a volume", row.origin),
        false => "only --reset-data clones again".to_owned(),
    };

    let empty = mounted
        .into_iter()
        .filter(|name| row.has_data && is_empty(name));
    empty
        .map(|name| format!("the volume {name} starts empty, because {reason}"))
        .collect()
}
