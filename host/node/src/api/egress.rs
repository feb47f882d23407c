//! The egress settings in requests, and the request that changes those of the cluster.
use axum::Json;
use minicloud_client::types::UpdateCluster;
use minicloud_core::command::Command;
use minicloud_core::spec::EgressChange;
use minicloud_core::version::ClusterVersion;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::State;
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
    if api.read().await?.cluster_version() < ClusterVersion::V0_3 {
        return Err(ApiError::conflict(
            "--egress needs version 0.3 on all managers; upgrade them first",
        ));
    }

    api.change(Command::UpdateEgress(request.egress)).await?;
    Ok(Json(()))
}

pub fn check_authorities(change: &EgressChange) -> Result<(), ApiError> {
    for pem in &change.authorities_add {
        // The text is stored without encryption, and is sent to the nodes.
        if pem.contains("PRIVATE KEY-----") {
            return Err(ApiError::invalid(
                "the file of --egress-ca contains a private key; use a file with only certificates",
            ));
        }
        if !has_valid_certificates(pem) {
            return Err(ApiError::invalid(
                "invalid file for --egress-ca: use certificates in PEM format",
            ));
        }
    }
    Ok(())
}

fn has_valid_certificates(pem: &str) -> bool {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        if !certificate.is_ok_and(|certificate| roots.add(certificate).is_ok()) {
            return false;
        }
    }
    !roots.is_empty()
}
