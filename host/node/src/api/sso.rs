//! The settings of single sign-on: its provider, its rules, and the people who are signed in.

use std::collections::BTreeMap;

use axum::Json;
use minicloud_client::types::{Changed, SetProvider, SignedIn, SsoName, SsoSummary};
use minicloud_core::access::{SsoCommand, SsoRule};
use minicloud_core::limits::DASHBOARD_SESSION_LIFE;
use minicloud_core::state::ClusterState;
use minicloud_service_spec::authorities::authority_problem;

use super::certificate::store;
use super::error::ApiError;
use super::extract::{Body, Params};
use super::route_ports::https_port;
use super::sign_in::{CALLBACK_PATH, provider};
use super::{Context, State, service};
use crate::limits::SSO_SESSION_LIFE_MAX;

#[utoipa::path(
    get,
    path = "/v1/sso",
    security(("user" = ["administrator"])),
    operation_id = "show_sso",
    tag = "users",
    summary = "Show the provider and the rules of single sign-on, and who is signed in",
    responses((status = 200, body = SsoSummary), ApiError)
)]
pub(super) async fn show(api: State) -> Result<Json<SsoSummary>, ApiError> {
    let state = api.read().await?;
    let mut people: BTreeMap<&str, SignedIn> = BTreeMap::new();
    for session in state.signed_in(api.clock.now()) {
        let Some(identity) = &session.identity else {
            continue;
        };
        let person = people.entry(identity.name()).or_default();
        (person.name, person.groups) = (identity.name().to_owned(), identity.groups.clone());
        person.expires_at_ms = person.expires_at_ms.max(session.expires_at);
        person.hosts.extend(
            session
                .host
                .as_deref()
                .or(state.dashboard_host())
                .map(str::to_owned),
        );
        person.hosts.sort();
        person.hosts.dedup();
    }

    let sso = state.sso();
    let provider = sso.provider.as_ref();
    Ok(Json(SsoSummary {
        issuer: provider.map(|it| it.issuer.clone()),
        client_id: provider.map(|it| it.client_id.clone()),
        redirect_url: provider.map(|it| it.redirect_url.clone()),
        rules: sso.rules.clone(),
        people: people.into_values().collect(),
    }))
}

#[utoipa::path(
    post,
    path = "/v1/sso/provider",
    security(("user" = ["administrator"])),
    operation_id = "set_sso_provider",
    tag = "users",
    summary = "Set the provider of OpenID Connect; another issuer ends the sessions of all people",
    request_body = SetProvider,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn set_provider(
    api: State,
    Body(request): Body<SetProvider>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let redirect_url = redirect_url(&api, &state, request.redirect_url.as_deref()).await?;
    let life_ms = request
        .session_life_ms
        .unwrap_or(DASHBOARD_SESSION_LIFE.as_millis() as u64);
    if !(1_000..=SSO_SESSION_LIFE_MAX.as_millis()).contains(&life_ms.into()) {
        let days = SSO_SESSION_LIFE_MAX.as_secs() / 86_400;
        return Err(ApiError::invalid(format!(
            "invalid length of a session: use 1s to {days} days, such as 12h"
        )));
    }
    if let Some(problem) = request
        .roots
        .as_ref()
        .and_then(|pem| authority_problem(pem, "--ca"))
    {
        return Err(ApiError::invalid(problem));
    }

    let mut new = provider::discover(&request)
        .await
        .map_err(ApiError::invalid)?;
    (new.redirect_url, new.session_life_ms) = (redirect_url, life_ms);

    // A sign-in needs the key for secrets, even if the client has no secret.
    let secret = request
        .client_secret
        .as_ref()
        .map(|secret| secret.0.trim_ascii());
    let sealed = store(&api)?.seal(secret.unwrap_or_default()).await;
    let sealed = sealed.map_err(|error| ApiError::unavailable(error.to_string()))?;
    new.client_secret = secret.map(|_| sealed);
    api.commit(SsoCommand::SetProvider(Some(Box::new(new))).into())
        .await
}

#[utoipa::path(
    delete,
    path = "/v1/sso/provider",
    security(("user" = ["administrator"])),
    operation_id = "remove_sso_provider",
    tag = "users",
    summary = "Turn single sign-on off, and end the sessions of all people; the rules stay",
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove_provider(api: State) -> Result<Json<Changed>, ApiError> {
    api.commit(SsoCommand::SetProvider(None).into()).await
}

#[utoipa::path(
    post,
    path = "/v1/sso/rules",
    security(("user" = ["administrator"])),
    operation_id = "put_sso_rule",
    tag = "users",
    summary = "Give an address, a domain or a group a role, routes or previews; this replaces its rule",
    request_body = SsoRule,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn put_rule(
    api: State,
    Body(rule): Body<SsoRule>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let mut changed = api.commit(SsoCommand::PutRule(rule).into()).await?;
    if state.sso().provider.is_none() {
        changed
            .warnings
            .push("nobody can sign in yet; see 'minicloud sso set --help'".to_owned());
    }
    Ok(changed)
}

#[utoipa::path(
    delete,
    path = "/v1/sso/rules",
    security(("user" = ["administrator"])),
    operation_id = "remove_sso_rule",
    tag = "users",
    summary = "Remove a rule, which ends the access that it has given",
    params(SsoName),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn remove_rule(
    api: State,
    Params(query): Params<SsoName>,
) -> Result<Json<Changed>, ApiError> {
    api.commit(SsoCommand::RemoveRule { who: query.name }.into())
        .await
}

#[utoipa::path(
    delete,
    path = "/v1/sso/sessions",
    security(("user" = ["administrator"])),
    operation_id = "revoke_sso_sessions",
    tag = "users",
    summary = "End the sessions of a person, who must then sign in again",
    params(SsoName),
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn revoke(
    api: State,
    Params(query): Params<SsoName>,
) -> Result<Json<Changed>, ApiError> {
    let state = api.read().await?;
    let mut people = state
        .signed_in(api.clock.now())
        .filter_map(|session| session.identity.as_ref());
    let is_exact = people.any(|person| person.name() == query.name);
    let name = if is_exact {
        query.name
    } else {
        query.name.to_ascii_lowercase()
    };
    api.commit(SsoCommand::Revoke { name }.into()).await
}

async fn redirect_url(
    api: &Context,
    state: &ClusterState,
    given: Option<&str>,
) -> Result<String, ApiError> {
    let Some(host) = state.dashboard_host() else {
        return Err(ApiError::conflict(
            "people return from the provider to the host name of the dashboard; set it with 'minicloud update --dashboard-host HOST'",
        ));
    };
    let Some(given) = given else {
        let port = https_port(api, state)
            .await
            .unwrap_or(state.route_ports().https);
        return Ok(service::url(host, port, CALLBACK_PATH));
    };

    let is_own = |url: &reqwest::Url| url.scheme() == "https" && url.host_str() == Some(host);
    match reqwest::Url::parse(given) {
        Ok(url)
            if is_own(&url)
                && url.as_str().ends_with(CALLBACK_PATH)
                && url.path() == CALLBACK_PATH =>
        {
            Ok(url.into())
        }
        _ => Err(ApiError::invalid(format!(
            "invalid redirect URL: use https://{host}{CALLBACK_PATH}, with a port if it needs one"
        ))),
    }
}
