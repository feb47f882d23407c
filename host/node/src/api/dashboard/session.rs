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
use minicloud_client::types::{DashboardLogin, DashboardLoginQuery};
use minicloud_core::access::{Session, SsoCommand, User};
use minicloud_core::id::SessionId;
use minicloud_core::limits::DASHBOARD_LOGIN_LIFE;
use minicloud_core::monitoring::MonitoringCommand;
use minicloud_core::state::ClusterState;
use sha2::{Digest, Sha256};
use tokio::time::sleep;
use tower_service::Service;

use super::super::access::{Caller, Origin};
use super::super::certificate::certificate_problem;
use super::super::error::ApiError;
use super::super::extract::Params;
use super::super::route_ports::https_port;
use super::super::{Context, Shared, State, service};
use super::{Dashboard, Way};
use crate::limits::USER_CHECK_INTERVAL;

/// `POST` exchanges a code for a token, and `DELETE` ends the session. Both send their secret as a bearer token.
const SESSION_PATH: &str = "/v1/dashboard/session";
const ENDED: &str = "you are not logged in; run 'minicloud dashboard' for a new link";

const RESTRICTED: &str = "a worker can see this session, so it gets no files, SQL, secrets or users; run 'minicloud dashboard --listen 127.0.0.1', or let only managers answer for routes with 'minicloud update --route-nodes'";

pub(in crate::api) type Hash = [u8; 32];

struct Access {
    id: SessionId,
    /// `None` for the owner of a manager.
    user: Option<Arc<User>>,
    is_exposed: bool,
}

#[utoipa::path(
    post,
    path = "/v1/dashboard/logins",
    security(("user" = ["viewer"])),
    operation_id = "create_dashboard_login",
    tag = "monitoring",
    summary = "Create a code with which a browser logs in to the dashboard once, as the caller",
    params(DashboardLoginQuery),
    responses((status = 200, body = DashboardLogin), ApiError)
)]
pub(crate) async fn offer(
    api: State,
    Params(query): Params<DashboardLoginQuery>,
) -> Result<Json<DashboardLogin>, ApiError> {
    let state = api.read().await?;

    let (code, code_hash) = secret(&api);
    let user = api.user().map(|user| (user.id, user.generation));
    let id = SessionId(api.random_id());
    let is_exposed =
        !query.direct && state.dashboard_host().is_some() && state.workers_see_sessions();
    let offer = if is_exposed {
        let session = Session {
            id,
            user,
            secret_hash: code_hash,
            is_exposed,
            ..Session::default()
        };
        SsoCommand::AddSession {
            session,
            life_ms: DASHBOARD_LOGIN_LIFE.as_millis() as u64,
        }
        .into()
    } else {
        MonitoringCommand::OfferLogin {
            id,
            user,
            code_hash,
        }
        .into()
    };
    api.cluster()?.propose(offer).await?;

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
    Ok(Json(DashboardLogin {
        code,
        url,
        warnings,
    }))
}

/// Answers a request of a browser to the API.
pub(super) async fn answer(
    dashboard: Dashboard,
    request: Request,
    client: IpAddr,
    way: Way,
) -> Response {
    let Some(hash) = bearer(request.headers()) else {
        return unauthorized(ENDED);
    };
    let address = SocketAddr::new(client, 0);
    let answered = if request.method() == Method::POST && request.uri().path() == SESSION_PATH {
        log_in(dashboard.shared, hash, address, way).await
    } else {
        in_session(dashboard, request, hash, address, way).await
    };
    answered.into_response()
}

async fn log_in(
    shared: Arc<Shared>,
    code_hash: Hash,
    address: SocketAddr,
    way: Way,
) -> Result<Response, ApiError> {
    let state = read_for_stranger(&shared).await?;
    let (user, is_exposed) = match state.login_of(&code_hash, shared.clock.now()) {
        Ok(login) => (state.user_of_session(login), login.is_exposed),
        Err(rejection) => return Ok(unauthorized(&rejection.to_string())),
    };
    if !is_exposed && is_seen(&state, way) {
        expose(shared.clone(), code_hash).await?;
    }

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
    way: Way,
) -> Result<Response, ApiError> {
    let shared = dashboard.shared;
    let Some(Access {
        id,
        user,
        is_exposed,
    }) = access(&shared, &hash).await?
    else {
        return Ok(unauthorized(ENDED));
    };
    if request.method() == Method::DELETE && request.uri().path() == SESSION_PATH {
        shared
            .cluster()?
            .propose(MonitoringCommand::LogOut(id).into())
            .await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }

    let is_seen = is_seen(&shared.cluster()?.state(), way);
    if is_seen && !is_exposed {
        // Without a quorum, the owner of a manager still gets an answer.
        crate::spawn(expose(shared.clone(), hash));
    }
    request.extensions_mut().insert(Origin::Session {
        restriction: (is_exposed || is_seen).then_some(RESTRICTED),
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
        while let Ok(Some(Access { user: now, .. })) = access(&shared, &hash).await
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

/// Whether a worker can have seen a request that came this way.
fn is_seen(state: &ClusterState, way: Way) -> bool {
    match way {
        Way::Direct => false,
        Way::Host => state.workers_see_sessions(),
        Way::Relayed => true,
    }
}

/// Restricts a session on all ways, because the worker could use its secret on another one.
async fn expose(shared: Arc<Shared>, secret_hash: Hash) -> Result<(), ApiError> {
    let expose = SsoCommand::Expose { secret_hash };
    shared.cluster()?.propose(expose.into()).await?;
    Ok(())
}

/// A user's access must end on all managers at once, so that needs a quorum. The owner of a manager could use its
/// socket anyway, and keeps the dashboard without one.
async fn access(shared: &Shared, hash: &Hash) -> Result<Option<Access>, ApiError> {
    let find = |state: &ClusterState| {
        let session = state.session_of(hash, shared.clock.now())?;
        Some(Access {
            id: session.id,
            user: state.user_of_session(session),
            is_exposed: session.is_exposed,
        })
    };
    Ok(match find(&shared.cluster()?.state()) {
        Some(owner @ Access { user: None, .. }) => Some(owner),
        Some(_) => find(&shared.read().await?),
        None => find(&read_for_stranger(shared).await?),
    })
}

pub(in crate::api) async fn read_for_stranger(shared: &Shared) -> Result<ClusterState, ApiError> {
    let _one_at_a_time = shared.logins.lock().await;
    let unavailable = |_| {
        ApiError::unavailable("the cluster cannot check a login at the moment; see 'minicloud why'")
    };
    shared.read().await.map_err(unavailable)
}

pub(in crate::api) fn secret(shared: &Shared) -> (String, Hash) {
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
