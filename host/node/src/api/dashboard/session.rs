//! The login of the dashboard: a code that works once, and the session that it is exchanged for.
//!
//! Both are rows of the state, so they work on every manager. The state has only their hashes.
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures::StreamExt;
use minicloud_client::types::DashboardLogin;
use minicloud_core::access::User;
use minicloud_core::filled;
use minicloud_core::id::SessionId;
use minicloud_core::monitoring::MonitoringCommand;
use minicloud_core::state::ClusterState;
use sha2::{Digest, Sha256};
use tokio::time::sleep;
use tower_service::Service;

use super::super::access::{Caller, Origin};
use super::super::certificate::certificate_problem;
use super::super::error::ApiError;
use super::super::monitor::settings::check_version;
use super::super::route_ports::https_port;
use super::super::{Context, Shared, State, service};
use super::Dashboard;
use crate::limits::USER_CHECK_INTERVAL;

/// `POST` exchanges a code for a token, and `DELETE` ends the session. Both send their secret as a bearer token.
const SESSION_PATH: &str = "/v1/dashboard/session";
const ENDED: &str = "you are not logged in; run 'minicloud dashboard' for a new link";

type Hash = [u8; 32];
/// The id of a session, and its user unless it belongs to the owner of a manager.
type Access = (SessionId, Option<Arc<User>>);

#[utoipa::path(
    post,
    path = "/v1/dashboard/logins",
    security(("user" = ["viewer"])),
    operation_id = "create_dashboard_login",
    tag = "monitoring",
    summary = "Create a code with which a browser logs in to the dashboard once, as the caller",
    responses((status = 200, body = DashboardLogin), ApiError)
)]
pub async fn offer(api: State) -> Result<Json<DashboardLogin>, ApiError> {
    let state = api.read().await?;
    check_version(&state, "the dashboard needs")?;

    let (code, code_hash) = secret(&api);
    let user = api.user().map(|user| (user.id, user.generation));
    let offer = MonitoringCommand::OfferLogin {
        id: SessionId(api.random_id()),
        user,
        code_hash,
    };
    api.cluster()?.propose(offer.into()).await?;

    let url = match state.dashboard_host() {
        Some(host) => https_port(&api, &state)
            .await
            .map(|port| service::url(host, port, "")),
        None => None,
    };
    let problem = state
        .dashboard_host()
        .and_then(|host| certificate_problem(&state, host, api.clock.now()));
    let warnings = Vec::from_iter(problem);
    Ok(Json(filled!(DashboardLogin {
        code,
        url,
        warnings
    })))
}

/// Answers a request of a browser to the API.
pub(super) async fn answer(dashboard: Dashboard, request: Request, client: IpAddr) -> Response {
    let Some(hash) = bearer(request.headers()) else {
        return unauthorized(ENDED);
    };
    let address = SocketAddr::new(client, 0);
    let answered = if request.method() == Method::POST && request.uri().path() == SESSION_PATH {
        log_in(dashboard.shared, hash, address).await
    } else {
        in_session(dashboard, request, hash, address).await
    };
    answered.into_response()
}

async fn log_in(
    shared: Arc<Shared>,
    code_hash: Hash,
    address: SocketAddr,
) -> Result<Response, ApiError> {
    let state = read_for_stranger(&shared).await?;
    let user = match state.login_of(&code_hash, shared.clock.now()) {
        Ok(login) => login.user.and_then(|(id, _)| state.users.get(&id).cloned()),
        Err(rejection) => return Ok(unauthorized(&rejection.to_string())),
    };

    // Of two browsers with the same code, only the one whose command comes first gets a session.
    let (token, token_hash) = secret(&shared);
    shared
        .cluster()?
        .propose(
            MonitoringCommand::LogIn {
                code_hash,
                token_hash,
            }
            .into(),
        )
        .await?;

    let caller = user.map_or(Caller::Local, |user| Caller::User(user, address));
    Context::new(shared, caller)
        .record("dashboard login", "")
        .await;
    Ok(Json(serde_json::json!({ "token": token })).into_response())
}

async fn in_session(
    mut dashboard: Dashboard,
    mut request: Request,
    hash: Hash,
    address: SocketAddr,
) -> Result<Response, ApiError> {
    let shared = dashboard.shared;
    let Some((id, user)) = access(&shared, &hash).await? else {
        return Ok(unauthorized(ENDED));
    };
    if request.method() == Method::DELETE && request.uri().path() == SESSION_PATH {
        shared
            .cluster()?
            .propose(MonitoringCommand::LogOut(id).into())
            .await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }

    request.extensions_mut().insert(Origin::Session {
        user: user.clone(),
        address,
    });
    let Ok(response) = dashboard.router.call(request).await;
    if response
        .headers()
        .get(CONTENT_TYPE)
        .is_none_or(|kind| kind != "application/x-ndjson")
    {
        return Ok(response);
    }

    let ended = async move {
        while let Ok(Some((_, now))) = access(&shared, &hash).await
            && user
                .iter()
                .zip(now)
                .all(|(user, now)| user.has_access_of(&now))
        {
            sleep(USER_CHECK_INTERVAL).await;
        }
    };
    Ok(response.map(|body| Body::from_stream(body.into_data_stream().take_until(ended))))
}

/// A user's access must end on all managers at once, so that needs a quorum. The owner of a manager could use its
/// socket anyway, and keeps the dashboard without one.
async fn access(shared: &Shared, hash: &Hash) -> Result<Option<Access>, ApiError> {
    let find = |state: &ClusterState| {
        let session = state.session_of(hash, shared.clock.now())?;
        Some((
            session.id,
            session
                .user
                .and_then(|(id, _)| state.users.get(&id).cloned()),
        ))
    };
    Ok(match find(&shared.cluster()?.state()) {
        Some((id, None)) => Some((id, None)),
        Some(_) => find(&shared.read().await?),
        None => find(&read_for_stranger(shared).await?),
    })
}

async fn read_for_stranger(shared: &Shared) -> Result<ClusterState, ApiError> {
    let _one_at_a_time = shared.logins.lock().await;
    let unavailable = |_| {
        ApiError::unavailable("the cluster cannot check a login at the moment; see 'minicloud why'")
    };
    shared.read().await.map_err(unavailable)
}

fn secret(shared: &Shared) -> (String, Hash) {
    let mut bytes = [0; 24];
    shared.random.fill(&mut bytes);
    let text = URL_SAFE_NO_PAD.encode(bytes);
    let hash = Sha256::digest(&text).into();
    (text, hash)
}

fn bearer(headers: &HeaderMap) -> Option<Hash> {
    let secret = headers
        .get(AUTHORIZATION)?
        .as_bytes()
        .strip_prefix(b"Bearer ")?;
    Some(Sha256::digest(secret).into())
}

fn unauthorized(reason: &str) -> Response {
    let challenge = [(WWW_AUTHENTICATE, "Bearer")];
    (
        StatusCode::UNAUTHORIZED,
        challenge,
        ApiError::invalid(reason),
    )
        .into_response()
}
