//! Users, their logins, and the audit log.
pub(super) mod stacks;

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    AuditQuery, Changed, ChangedUser, CreateUser, ErrorKind, RedeemToken, RedeemedToken,
    UpdateUser, UserSummary,
};
use minicloud_core::access::{AuditEntry, Grants, PendingLogin, User, UserRole};
use minicloud_core::command::{AccessCommand, Rejection};
use minicloud_core::id::UserId;
use minicloud_core::limits::LOGIN_TOKEN_LIFE;
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_node_transport::identity::{IdentityError, certificate_from_pem, fingerprint};
use minicloud_node_transport::users::{LoginToken, UserCertificate, create_authority};

use super::access::Caller;
use super::error::ApiError;
use super::extract::{Body, Params};
use super::{Context, State};

/// A longer time would be mistyped.
const EXPIRY_MAX: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

#[utoipa::path(
    get,
    path = "/v1/users",
    security(("user" = ["administrator"])),
    operation_id = "list_users",
    tag = "users",
    summary = "List the users",
    responses((status = 200, body = Vec<UserSummary>), ApiError)
)]
pub(super) async fn list(api: State) -> Result<Json<Vec<UserSummary>>, ApiError> {
    let state = api.read().await?;
    let mut users = Vec::from_iter(state.users.values().map(|user| summary(&api, user)));
    users.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(Json(users))
}

#[utoipa::path(
    post,
    path = "/v1/users",
    security(("user" = ["administrator"])),
    operation_id = "create_user",
    tag = "users",
    summary = "Create a user, with a login token that works once",
    request_body = CreateUser,
    responses((status = 200, body = ChangedUser), ApiError)
)]
pub(super) async fn create(
    api: State,
    Body(request): Body<CreateUser>,
) -> Result<Json<ChangedUser>, ApiError> {
    let state = api.read().await?;

    let mut user = User::default();
    (user.id, user.name, user.grants) = (UserId(api.random_id()), request.name, request.grants);
    user.expires_at = request.expires_in_ms.map(|ms| expiry(&api, ms));
    let token = new_token(&api, &state, &mut user)?;
    state.rehearse(&[AccessCommand::PutUser(user.clone()).into()])?;

    if state.user_authority().is_none() {
        let authority = AccessCommand::CreateAuthority(create_authority()?);
        api.cluster()?.propose(authority.into()).await?;
    }
    put(&api, user, Some(token)).await
}

#[utoipa::path(
    post,
    path = "/v1/users/{user}/update",
    security(("user" = ["administrator"])),
    operation_id = "update_user",
    tag = "users",
    summary = "Change a user; the open connections of the user end if its access changes",
    params(("user" = String, Path, description = "Name")),
    request_body = UpdateUser,
    responses((status = 200, body = ChangedUser), ApiError)
)]
pub(super) async fn update(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<UpdateUser>,
) -> Result<Json<ChangedUser>, ApiError> {
    let state = api.read().await?;
    let old = state.find_user(&name)?;

    let mut user = User::clone(old);
    user.grants = changed_grants(&old.grants, &request);
    if let Some(ms) = request.expires_in_ms {
        user.expires_at = (ms > 0).then(|| expiry(&api, ms));
    }
    // A token for the next job of CI must not bring back the logins of earlier ones.
    if request.revoke || (request.new_token && old.has_expired(api.clock.now())) {
        (user.generation, user.logins) = (user.generation.wrapping_add(1), 0);
        user.token = None;
    }
    if !old.has_access_of(&user) {
        check_not_caller(&api, old)?;
    }

    if request.new_token && user.has_expired(api.clock.now()) {
        return Err(ApiError::conflict(format!(
            "user '{name}' has expired; add --expires TIME or --expires never"
        )));
    }
    let token = request
        .new_token
        .then(|| new_token(&api, &state, &mut user));
    put(&api, user, token.transpose()?).await
}

#[utoipa::path(
    delete,
    path = "/v1/users/{user}",
    security(("user" = ["administrator"])),
    operation_id = "remove_user",
    tag = "users",
    summary = "Remove a user, and end its open connections",
    params(("user" = String, Path, description = "Name")),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove(
    api: State,
    Path(name): Path<String>,
) -> Result<Json<Changed>, ApiError> {
    api.commit_from(|state| {
        let user = state.find_user(&name)?;
        check_not_caller(&api, user)?;
        Ok(AccessCommand::RemoveUser(user.id).into())
    })
    .await
}

#[utoipa::path(
    get,
    path = "/v1/user",
    security(("user" = ["viewer"])),
    operation_id = "own_user",
    tag = "users",
    summary = "Show the user who sends the request; the socket of a node has none",
    responses((status = 200, body = Option<UserSummary>), ApiError)
)]
pub(super) async fn own(api: State) -> Json<Option<UserSummary>> {
    Json(api.user().map(|user| summary(&api, user)))
}

#[utoipa::path(
    post,
    path = "/v1/login",
    security(()),
    tag = "users",
    summary = "Exchange a login token for a certificate",
    request_body = RedeemToken,
    responses((status = 200, body = RedeemedToken), ApiError)
)]
pub(super) async fn login(
    api: State,
    Body(request): Body<RedeemToken>,
) -> Result<Json<RedeemedToken>, ApiError> {
    let token: LoginToken = request.token.parse().map_err(ApiError::invalid)?;
    let state = {
        let _one_at_a_time = api.logins.lock().await;
        api.read().await?
    };

    let secret_hash = token.secret_hash();
    let refuse = |rejection: Rejection| api.refuse(rejection.to_string());
    let user = state.user_of_token(&secret_hash, api.clock.now());
    let user = user.map_err(refuse)?;

    let authority = state.user_authority().ok_or_else(no_cluster)?;
    let certificate = UserCertificate::sign(authority, &request.request.0, user)?;

    // Of two clients with the same token, only the one whose command comes first gets its certificate.
    let caller = match api.caller {
        Caller::Stranger(address, _) | Caller::User(_, address) => {
            Caller::User(user.clone(), address)
        }
        _ => Caller::Local,
    };
    let command = AccessCommand::LogIn { secret_hash }.into();
    let command = Context::new(api.shared.clone(), caller).audited(&state, command);
    match api.cluster()?.propose(command).await {
        Err(ProposeError::Rejected(rejection)) => return Err(refuse(rejection)),
        proposed => proposed?,
    };

    let mut redeemed = RedeemedToken::default();
    (redeemed.user, redeemed.certificate) = (summary(&api, user), certificate);
    redeemed.cluster_id = api.peers.local().cluster();
    Ok(Json(redeemed))
}

#[utoipa::path(
    get,
    path = "/v1/audit",
    security(("user" = ["administrator"])),
    tag = "users",
    summary = "List who has changed what, and the refused requests; the oldest entry comes first",
    params(AuditQuery),
    responses((status = 200, body = Vec<AuditEntry>), ApiError)
)]
pub(super) async fn audit(
    api: State,
    Params(query): Params<AuditQuery>,
) -> Result<Json<Vec<Arc<AuditEntry>>>, ApiError> {
    let (state, since) = (api.read().await?, Timestamp(query.since_ms.unwrap_or(0)));
    let entries = state.audit_entries().filter(|entry| entry.at_ms >= since);
    let mut entries = Vec::from_iter(entries.cloned());
    entries.sort_by_key(|entry| entry.index);
    Ok(Json(entries))
}

async fn put(
    api: &Context,
    user: User,
    token: Option<LoginToken>,
) -> Result<Json<ChangedUser>, ApiError> {
    let mut changed = ChangedUser {
        user: summary(api, &user),
        token: token.map(|token| token.to_string()),
        ..ChangedUser::default()
    };
    let public = super::public_address::for_login(&api.cluster()?.state(), api.own_id());
    changed.address = public.unwrap_or_else(|| api.peers.local().address().to_string());

    let id = user.id;
    api.change(AccessCommand::PutUser(user).into()).await?;
    let state = api.cluster()?.state();
    if let Some(stored) = state.users.get(&id) {
        changed.user = summary(api, stored);
        changed
            .warnings
            .extend(stacks::conflicts_of(&state, &stored.name));
    }
    Ok(Json(changed))
}

fn changed_grants(old: &Grants, request: &UpdateUser) -> Grants {
    let mut grants = match request.role {
        Some(role) if role != UserRole::Deployer => Grants::of(role),
        _ => old.clone(),
    };
    grants.role = request.role.unwrap_or(grants.role);
    grants.stacks = request.stacks.clone().unwrap_or(grants.stacks);
    grants.hosts = request.hosts.clone().unwrap_or(grants.hosts);
    grants.ports = request.ports.clone().unwrap_or(grants.ports);
    grants
}

/// The last administrator could lock everybody out.
fn check_not_caller(api: &Context, user: &User) -> Result<(), ApiError> {
    if api.user().is_some_and(|own| own.id == user.id) {
        return Err(ApiError::conflict(
            "you cannot change your own access; run this on a manager, or as another administrator",
        ));
    }
    Ok(())
}

fn new_token(api: &Context, state: &ClusterState, user: &mut User) -> Result<LoginToken, ApiError> {
    let settings = &state.cluster.as_ref().ok_or_else(no_cluster)?.settings;
    let authority = certificate_from_pem(settings.ca_certificate.as_bytes())?;
    let token = LoginToken::generate(fingerprint(&authority));

    let pending = PendingLogin {
        secret_hash: token.secret_hash(),
        expires_at: api.clock.now() + LOGIN_TOKEN_LIFE,
    };
    user.token = Some(pending);
    Ok(token)
}

fn expiry(api: &Context, in_ms: u64) -> Timestamp {
    api.clock.now() + Duration::from_millis(in_ms).min(EXPIRY_MAX)
}

fn summary(api: &Context, user: &User) -> UserSummary {
    let now = api.clock.now();
    let mut summary = UserSummary::default();
    (summary.name, summary.grants) = (user.name.clone(), user.grants.clone());
    (summary.expires_at_ms, summary.created_at_ms) = (user.expires_at, user.created_at);
    summary.logins = user.logins;
    if let Some(state) = api.cluster.get().map(|cluster| cluster.state()) {
        let founded = state.founded_stacks(&user.grants);
        summary.founded_stacks = founded.map(str::to_owned).collect();
    }
    summary.has_token =
        !user.has_expired(now) && user.token.is_some_and(|token| now < token.expires_at);
    summary
}

fn no_cluster() -> ApiError {
    ApiError::unavailable("the cluster is not ready yet; try again")
}

impl From<IdentityError> for ApiError {
    fn from(error: IdentityError) -> ApiError {
        let kind = match error {
            IdentityError::Request(_) => ErrorKind::Invalid,
            _ => ErrorKind::Internal,
        };
        ApiError::new(kind, error.to_string())
    }
}
