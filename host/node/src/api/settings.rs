//! The request that changes the settings of the cluster.
use axum::Json;
use minicloud_client::types::UpdateCluster;
use minicloud_core::certificate::CertificateChange;
use minicloud_core::command::Command;
use minicloud_core::version::ClusterVersion;

use super::State;
use super::certificate::check_acme;
use super::egress::check_authorities;
use super::error::ApiError;
use super::extract::Body;

#[utoipa::path(
    post,
    path = "/v1/update",
    tag = "cluster",
    summary = "Change the settings of the cluster",
    request_body = UpdateCluster,
    responses((status = 200, body = ()), ApiError)
)]
pub async fn update(api: State, Body(request): Body<UpdateCluster>) -> Result<Json<()>, ApiError> {
    check_authorities(&request.egress)?;
    check_acme(&request.acme)?;
    let state = api.read().await?;
    if state.cluster_version() < ClusterVersion::V0_3 {
        return Err(ApiError::conflict(
            "'minicloud update' needs version 0.3 on all managers; upgrade them first",
        ));
    }

    let mut commands = Vec::new();
    if !request.egress.is_empty() {
        commands.push(Command::UpdateEgress(request.egress));
    }
    if !request.https.is_empty() {
        commands.push(Command::UpdateHttps(request.https));
    }
    if !request.acme.is_empty() {
        commands.push(CertificateChange::Configure(request.acme).into());
    }

    // If one setting is invalid, none changes.
    state.rehearse(&commands)?;
    for command in commands {
        api.change(command).await?;
    }
    Ok(Json(()))
}
