//! Networks.
use std::sync::Arc;

use axum::Json;
use axum::extract::Path;
use ipnet::Ipv4Net;
use minicloud_client::types::{Changed, CreateNetwork, Created, NetworkDetail, NetworkSummary};
use minicloud_core::command::Command;
use minicloud_core::id::NetworkId;
use minicloud_core::spec::{EgressRule, NetworkSpec};
use minicloud_core::state::{ClusterState, Network};

use super::State;
use super::error::ApiError;
use super::extract::Body;

const DRIVER: &str = "overlay";
const SCOPE: &str = "cluster";

#[utoipa::path(
    get,
    path = "/v1/networks",
    security(("user" = ["viewer"])),
    tag = "networks",
    summary = "List the networks",
    responses((status = 200, body = Vec<NetworkSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<NetworkSummary>>, ApiError> {
    let state = api.read().await?;
    let mut networks: Vec<&Arc<Network>> = state.networks.values().collect();
    networks.sort_by(|a, b| a.spec.name.cmp(&b.spec.name));
    let summaries = networks.into_iter().map(|network| summary(network));
    Ok(Json(summaries.collect()))
}

#[utoipa::path(
    post,
    path = "/v1/networks",
    security(("user" = ["deployer"])),
    tag = "networks",
    summary = "Create a network",
    request_body = CreateNetwork,
    responses((status = 200, body = Created), ApiError)
)]
pub(super) async fn create(
    api: State,
    Body(request): Body<CreateNetwork>,
) -> Result<Json<Created>, ApiError> {
    if let Some(driver) = request.driver.filter(|driver| driver != DRIVER) {
        return Err(ApiError::invalid(format!(
            "invalid network driver '{driver}': use {DRIVER}"
        )));
    }

    let id = NetworkId(api.random_id());
    let decide = |state: &ClusterState| {
        let subnet = match request.subnet {
            None => subnet_outside_rules(state, &request.avoid)?,
            subnet => subnet,
        };

        let spec = NetworkSpec {
            name: request.name.clone(),
            labels: request.labels.clone(),
            subnet,
            internal: request.internal,
            attachable: request.attachable,
        };
        Ok(Command::CreateNetwork { id, spec })
    };

    let applied = api.commit_from(decide).await?;
    Ok(Json(Created {
        id: id.to_string(),
        name: request.name,
        index: applied.index,
        warnings: Vec::new(),
    }))
}

#[utoipa::path(
    get,
    path = "/v1/networks/{network}",
    security(("user" = ["viewer"])),
    tag = "networks",
    summary = "Show a network",
    params(("network" = String, Path, description = "Name or id")),
    responses((status = 200, body = NetworkDetail), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<NetworkDetail>, ApiError> {
    let state = api.read().await?;
    let network = state.find_network(&name)?;

    let mut services = Vec::new();
    for service in state.services.values() {
        let mut attachments = service.spec.networks.iter();
        if attachments.any(|attachment| attachment.network == network.id) {
            services.push(service.spec.name.clone());
        }
    }
    services.sort();

    let tasks = state
        .tasks
        .values()
        .filter(|task| task.is_live() && task.addresses.contains_key(&network.id));
    Ok(Json(NetworkDetail {
        summary: summary(network),
        services,
        tasks: tasks.count(),
        created_at_ms: network.created_at,
    }))
}

#[utoipa::path(
    delete,
    path = "/v1/networks/{network}",
    security(("user" = ["deployer"])),
    tag = "networks",
    summary = "Remove a network that no service uses",
    params(("network" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    api.commit_from(|state| {
        let id = state.find_network(&name)?.id;
        Ok(Command::RemoveNetwork { id })
    })
    .await
}

fn summary(network: &Network) -> NetworkSummary {
    NetworkSummary {
        id: network.id,
        name: network.spec.name.clone(),
        driver: DRIVER.to_owned(),
        scope: SCOPE.to_owned(),
        subnet: network.subnet,
        internal: network.spec.internal,
        attachable: network.spec.attachable,
        labels: network.spec.labels.clone(),
    }
}

/// Returns a subnet that the rules `avoid` do not cover, or `None` if the cluster can choose by itself.
fn subnet_outside_rules(
    state: &ClusterState,
    avoid: &[EgressRule],
) -> Result<Option<Ipv4Net>, ApiError> {
    let Some(subnet) = state.free_subnet(avoid) else {
        return Err(ApiError::conflict(
            "networks and egress rules cover the whole address pool; remove a network, narrow a rule, or use --subnet",
        ));
    };

    let has_ranges = avoid
        .iter()
        .any(|rule| matches!(rule, EgressRule::Range { .. }));
    Ok(has_ranges.then_some(subnet))
}
