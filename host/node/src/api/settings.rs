//! The request that changes the settings of the cluster.
use axum::Json;
use minicloud_client::types::{Changed, UpdateCluster};
use minicloud_core::certificate::CertificateChange;
use minicloud_core::command::Command;
use minicloud_core::id::Index;
use minicloud_core::version::ClusterVersion;

use super::State;
use super::certificate::check_acme;
use super::egress::check_authorities;
use super::error::ApiError;
use super::extract::Body;
use super::route_ports::warnings_after;

#[utoipa::path(
    post,
    path = "/v1/update",
    tag = "cluster",
    summary = "Change the settings of the cluster",
    request_body = UpdateCluster,
    responses((status = 200, body = Changed), ApiError)
)]
pub async fn update(
    api: State,
    Body(mut request): Body<UpdateCluster>,
) -> Result<Json<Changed>, ApiError> {
    request.egress = check_authorities(&request.egress)?;
    check_acme(&mut request.acme)?;
    let state = api.read().await?;
    if state.cluster_version() < ClusterVersion::V0_3 {
        return Err(ApiError::conflict(
            "'minicloud update' needs version 0.3 on all managers; upgrade them first",
        ));
    }

    let changes_routes = !request.https.is_empty();
    let mut commands = Vec::new();
    if !request.egress.is_empty() {
        commands.push(Command::UpdateEgress(request.egress));
    }
    if changes_routes {
        commands.push(Command::UpdateHttps(request.https));
    }
    if !request.acme.is_empty() {
        commands.push(CertificateChange::Configure(request.acme).into());
    }

    // If one setting is invalid, none changes.
    state.rehearse(&commands)?;
    let mut index = Index::default();
    for command in commands {
        index = api.change(command).await?.index;
    }

    let mut warnings = Vec::new();
    if changes_routes {
        warnings = warnings_after(&api, &api.cluster()?.state(), index).await;
    }
    Ok(Json(Changed { index, warnings }))
}
