//! Compares the copies of a volume, and repairs them.
use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{DamagedFile, VerifiedVolume, VerifyVolume};
use minicloud_core::id::NodeId;
use minicloud_core::state::ClusterState;
use minicloud_node_volumes::Verified;

use super::super::State;
use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::task::node_name;
use super::site::Site;
use crate::worker::volumes::work::Job;

#[utoipa::path(
    post,
    path = "/v1/volumes/{volume}/verify",
    security(("user" = ["deployer"])),
    operation_id = "verify_volume",
    tag = "volumes",
    summary = "Compare the copies of a volume, and repair those that differ from the majority",
    params(("volume" = String, Path, description = "Name or id")),
    request_body = VerifyVolume,
    responses((status = 200, body = VerifiedVolume), ApiError)
)]
pub(crate) async fn verify(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<VerifyVolume>,
) -> Result<Json<VerifiedVolume>, ApiError> {
    let state = api.read().await?;
    let volume = state.find_volume(&name)?;
    api.check_data_of(&state, volume)?;
    let Some(set) = volume.roles().filter(|set| set.in_sync.len() > 1) else {
        return Err(ApiError::conflict(format!(
            "'{name}' has no two copies in sync to compare; see 'minicloud volume update --help'"
        )));
    };

    let trusted = request
        .trust
        .map(|node| state.find_node(&node))
        .transpose()?;
    if let Some(node) = trusted.filter(|node| !set.in_sync.contains(&node.id)) {
        return Err(ApiError::invalid(format!(
            "node {} has no copy of '{name}' that is in sync",
            node.hostname
        )));
    }

    let trusted = trusted.map(|node| node.id);
    let site = Site::of(&state, volume, "verify")?;
    api.record("volume verify", &volume.spec.name).await;
    let verified = site.ask(&api, Job::Verify { trusted }).await?;
    Ok(Json(describe(&state, verified)))
}

fn describe(state: &ClusterState, verified: Verified) -> VerifiedVolume {
    let hostname = |node: &NodeId| node_name(state, Some(*node)).unwrap_or_default();
    let mut result = VerifiedVolume {
        nodes: verified.nodes.iter().map(hostname).collect(),
        ..VerifiedVolume::default()
    };
    result.nodes.sort();
    result.compared_bytes = verified.compared_bytes;
    result.repaired_blocks = verified.repaired_blocks;
    result.undecided_blocks = verified.undecided_blocks;

    for finding in verified.findings {
        let mut file = DamagedFile::default();
        (file.path, file.offset, file.blocks) = (finding.path, finding.offset, finding.blocks);
        file.repaired_on = finding.repaired.iter().map(hostname).collect();
        result.files.push(file);
    }
    result
}
