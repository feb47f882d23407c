//! Requests that describe a service completely. `compose` and `stack` use them, so that they do not
//! have to find out what has changed.
use axum::Json;
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{Checked, CreateService, Declared, Outcome};
use minicloud_core::access::ObjectKind;
use minicloud_core::command::{Command, Rejection};
use minicloud_core::deployment::STACK_LABEL;
use minicloud_core::id::ServiceId;
use minicloud_core::spec::{Image, ServiceSpec};
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_service_spec::{self as spec};

use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::{Context, State, sql, transfer};
use crate::api::route_ports::check_fallback;
use crate::limits::API_STALE_TRIES_MAX;

#[utoipa::path(
    post,
    path = "/v1/services/check",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Check whether a service could be created; its networks, secrets and configs do not have to exist",
    request_body = CreateService,
    responses((status = 200, body = Checked), ApiError)
)]
pub(crate) async fn check(
    api: State,
    Body(request): Body<CreateService>,
) -> Result<Json<Checked>, ApiError> {
    let (image, defaults, _) =
        transfer::resolve(&api, &request.image, request.image_name.as_deref()).await?;
    let digest = image.digest;
    let networks = request.networks.clone();
    let spec = spec::detached(request, image, defaults)?;
    spec.check()?;
    sql::check_token(&api, &spec)?;

    let state = api.read().await?;
    spec::check_version(&state, &spec)?;
    api.check(|grants| grants.check_spec(&state, &spec))?;
    if let Some(preview) = state.preview_of(&spec.name) {
        return Err(ApiError::conflict(format!(
            "{} is a preview; deploy it with 'minicloud deploy --preview {}'",
            preview.stack, preview.name
        )));
    }
    for name in &networks {
        api.check_name(&state, ObjectKind::Network, name, &spec.labels)?;
    }
    Ok(Json(Checked { image: digest }))
}

#[utoipa::path(
    post,
    path = "/v1/services/declare",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Create a service, or update it if it differs from the description",
    request_body = CreateService,
    responses((status = 200, body = Declared), ApiError)
)]
pub(crate) async fn declare(
    api: State,
    Body(request): Body<CreateService>,
) -> Result<Json<Declared>, ApiError> {
    let name = request
        .name
        .clone()
        .ok_or_else(|| ApiError::invalid("the service has no name; add the field 'name'"))?;
    let (image, defaults, image_warnings) =
        transfer::resolve(&api, &request.image, request.image_name.as_deref()).await?;

    // If another request changes the service in the meantime, the comparison is repeated.
    let mut tries = API_STALE_TRIES_MAX;
    loop {
        tries -= 1;
        let state = api.read().await?;
        let (mut spec, of_spec) = described_spec(
            &api,
            &state,
            request.clone(),
            image.clone(),
            defaults.clone(),
        )
        .await?;
        let warnings = [image_warnings.clone(), of_spec].concat();
        if let Some(stack) = spec.labels.get(STACK_LABEL) {
            state.check_not_deploying(stack)?;
        }
        let existing = state
            .services
            .values()
            .find(|service| service.spec.name == name && !service.removing);

        let (id, outcome, command) = match existing {
            None => {
                let id = ServiceId(api.random_id());
                let command = Command::CreateService {
                    id,
                    spec: Box::new(spec),
                };
                (id, Outcome::Created, command)
            }
            Some(service) => {
                spec.continue_from(&service.spec);

                if spec == *service.spec {
                    return Ok(Json(Declared {
                        id: service.id,
                        outcome: Outcome::Unchanged,
                        warnings,
                    }));
                }
                let command = Command::UpdateService {
                    id: service.id,
                    version: service.version,
                    spec: Box::new(spec),
                };
                (service.id, Outcome::Updated, command)
            }
        };

        match api.try_change(command).await {
            Ok(_) => {
                return Ok(Json(Declared {
                    id,
                    outcome,
                    warnings,
                }));
            }
            Err(ProposeError::Rejected(Rejection::Stale(_) | Rejection::Conflict(_)))
                if tries > 0 => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// Returns the spec for a complete description, and warnings.
pub(crate) async fn described_spec(
    api: &Context,
    state: &ClusterState,
    request: CreateService,
    image: Image,
    defaults: ImageDefaults,
) -> Result<(ServiceSpec, Vec<String>), ApiError> {
    if request.copy_of.is_some() {
        return Err(ApiError::invalid(
            "only a request to create a service can have 'copy_of'; remove the field",
        ));
    }
    let has_no_rules = request.change.egress.rules.is_empty();
    let mut spec = spec::create(state, request, image, defaults)?;
    spec::check_version(state, &spec)?;
    // The answer "unchanged" would confirm guessed values.
    api.check(|grants| grants.check_spec(state, &spec))?;
    check_fallback(api, state, &spec).await?;
    sql::check_token(api, &spec)?;

    // A service from before version 0.3 stays closed until its description has a rule.
    let mut services = state.services.values();
    let existing = services.find(|service| service.spec.name == spec.name && !service.removing);
    if has_no_rules && existing.is_some_and(|service| service.spec.task.egress.rules.is_empty()) {
        spec.task.egress.rules.clear();
    }

    let warnings = spec::warnings(state, &spec);
    Ok((spec, warnings))
}
