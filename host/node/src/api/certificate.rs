//! The requests for the certificates of routes.
mod validate;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{AddCertificate, CertificateDetail, Changed, Created};
use minicloud_core::certificate::{CertificateChange, Source};
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;

use super::error::ApiError;
use super::extract::Body;
use super::{Context, Shared, State};
use crate::manager::certificates::CertificateStore;
use crate::manager::seal::get_or_fetch_key;

pub(super) use crate::manager::certificates::status::certificate_problem;
use crate::manager::certificates::status::{detail, new_problems};
pub(super) use validate::check_acme;

#[utoipa::path(
    get,
    path = "/v1/certificates",
    security(("user" = ["viewer"])),
    operation_id = "certificates_list",
    tag = "certificates",
    summary = "List the certificates of routes",
    responses((status = 200, body = Vec<CertificateDetail>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<CertificateDetail>>, ApiError> {
    let state = api.read().await?;
    let key_problem = key_problem(&api, &state).await;

    let mut details = listed(&state, api.clock.now());
    for detail in &mut details {
        detail.problem = key_problem.clone().or(detail.problem.take());
    }
    Ok(Json(details))
}

pub(super) fn listed(state: &ClusterState, now: Timestamp) -> Vec<CertificateDetail> {
    let (routed, mut details) = (state.route_hosts(), Vec::new());
    for row in state.certificates.values() {
        let mut detail = detail(state, &routed, row, now);
        detail.chain = None;
        details.push(detail);
    }
    details.sort_unstable_by(|a, b| (a.source, &a.name).cmp(&(b.source, &b.name)));
    details
}

#[utoipa::path(
    post,
    path = "/v1/certificates",
    security(("user" = ["administrator"])),
    operation_id = "certificates_add",
    tag = "certificates",
    summary = "Add or replace a certificate; its key is encrypted before it is stored",
    request_body = AddCertificate,
    responses((status = 200, body = Created), ApiError)
)]
pub(super) async fn add(
    api: State,
    Body(request): Body<AddCertificate>,
) -> Result<Json<Created>, ApiError> {
    let state = api.read().await?;
    let store = store(&api)?;
    let now = api.clock.now();
    let (chain, key) = validate::check_certificate(&request, now)?;
    let mut warnings = Vec::from_iter(chain.warning.clone());

    let mut row = match state.certificate_named(Source::Own, &request.name) {
        Some(row) => row.clone(),
        None => store.new_row(Source::Own, &request.name),
    };
    let key = store.seal(key.secret_der()).await.map_err(unavailable)?;
    row.succeed(chain.into_issued(key, String::new()));
    store.save(&mut row).await?;

    warnings.extend(new_problems(&state, &store.cluster.state(), now));
    api.record("cert add", &row.name).await;
    Ok(Json(Created {
        id: row.id.to_string(),
        name: row.name,
        index: row.version,
        warnings,
    }))
}

#[utoipa::path(
    get,
    path = "/v1/certificates/{certificate}",
    security(("user" = ["viewer"])),
    operation_id = "certificates_inspect",
    tag = "certificates",
    summary = "Show a certificate, without its key",
    params(("certificate" = String, Path, description = "Name or id")),
    responses((status = 200, body = CertificateDetail), ApiError)
)]
pub(super) async fn inspect(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<CertificateDetail>, ApiError> {
    let state = api.read().await?;
    let row = state.find_certificate(&name)?;

    let mut detail = detail(&state, &state.route_hosts(), row, api.clock.now());
    detail.problem = key_problem(&api, &state).await.or(detail.problem);
    Ok(Json(detail))
}

#[utoipa::path(
    delete,
    path = "/v1/certificates/{certificate}",
    security(("user" = ["administrator"])),
    operation_id = "certificates_remove",
    tag = "certificates",
    summary = "Remove a certificate; the cluster replaces an automatic one that a route needs",
    params(("certificate" = String, Path, description = "Name or id")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let store = store(&api)?;
    let row = state.find_certificate(&name)?;
    let index = store.change(CertificateChange::Remove(row.id)).await?;
    api.record("cert rm", &row.name).await;

    let mut warnings = new_problems(&state, &store.cluster.state(), api.clock.now());
    if row.source == Source::Authority {
        warnings
            .push("clients must trust a new root; print it with 'minicloud cert ca'".to_owned());
    }
    Ok(Json(Changed { index, warnings }))
}

#[utoipa::path(
    post,
    path = "/v1/local-authority",
    security(("user" = ["viewer"])),
    tag = "certificates",
    summary = "Show the root of the authority for local names, and create it if there is none",
    responses((status = 200, body = CertificateDetail), ApiError)
)]
pub(super) async fn authority(api: State) -> Result<Json<CertificateDetail>, ApiError> {
    let state = api.read().await?;
    let row = store(&api)?.authority().await.map_err(unavailable)?;
    Ok(Json(detail(
        &state,
        &state.route_hosts(),
        &row,
        api.clock.now(),
    )))
}

pub(super) fn store(api: &Shared) -> Result<CertificateStore, ApiError> {
    Ok(CertificateStore {
        cluster: api.cluster()?,
        peers: api.peers.clone(),
        keys: api.seal_keys.clone(),
        clock: api.clock.clone(),
        random: api.random.clone(),
    })
}

/// Returns why the managers cannot decrypt the keys of the certificates.
async fn key_problem(api: &Context, state: &ClusterState) -> Option<String> {
    if !state.has_issued_certificates() {
        return None;
    }
    let key = get_or_fetch_key(&api.peers, &api.seal_keys, state).await;
    key.err().map(|error| error.to_string())
}

fn unavailable(error: anyhow::Error) -> ApiError {
    ApiError::unavailable(error.to_string())
}
