//! The requests to a provider of OpenID Connect: discovery, and the authorization code flow.
//!
//! Sources: OpenID Connect Core 1.0, section 3.1, and Discovery 1.0. `jsonwebtoken` checks the signature and the
//! standard claims. Each error is a line for a person, and contains no token.

use std::error::Error;
use std::net::IpAddr;

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use minicloud_client::types::SetProvider;
use minicloud_core::access::{Identity, Provider};
use minicloud_core::limits::{MONITORING_URL_BYTES_MAX, SSO_TEXT_BYTES_MAX};
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, RequestBuilder, Url};
use serde_json::Value;

use crate::limits::{PROVIDER_ANSWER_BYTES_MAX, PROVIDER_TIMEOUT, SIGN_IN_GROUPS_SHOWN_CHARS_MAX};

const DISCOVERY_PATH: &str = "/.well-known/openid-configuration";
const GOOGLE: [&str; 2] = ["https://accounts.google.com", "accounts.google.com"];
/// The domains whose addresses only Google gives out.
const GMAIL: [&str; 2] = ["@gmail.com", "@googlemail.com"];

/// What the provider says about a person.
pub(super) struct Claimed {
    /// With all groups.
    pub person: Identity,
    /// Why the address or the groups of the person are missing.
    pub gaps: Vec<String>,
}

/// What shows that this sign-in is the one that the cluster has begun.
pub(super) struct Proof<'a> {
    pub code: &'a str,
    pub verifier: &'a str,
    pub nonce: &'a str,
}

/// Returns the provider without its secret, its redirect URL and the length of its sessions.
pub(in crate::api) async fn discover(request: &SetProvider) -> Result<Provider, String> {
    let texts = [
        Some(&request.client_id),
        request.scopes.as_ref(),
        request.groups_claim.as_ref(),
    ];
    if !texts.into_iter().flatten().all(|text| is_plain(text)) {
        return Err(format!(
            "invalid client id, scopes or claim: use one line of 1 to {SSO_TEXT_BYTES_MAX} bytes"
        ));
    }

    let issuer = request
        .issuer
        .trim()
        .trim_end_matches(DISCOVERY_PATH)
        .trim_end_matches('/');
    let url = secure_url(&format!("{issuer}{DISCOVERY_PATH}"), "issuer")?;
    let document = fetch(client(&url, request.roots.as_deref()).await?.get(url)).await;
    let document =
        document.map_err(|reason| format!("cannot read {issuer}{DISCOVERY_PATH}: {reason}"))?;

    let announced = document["issuer"].as_str().unwrap_or_default();
    if announced.contains("{tenantid}") {
        return Err(
            "this address of Microsoft Entra is for all tenants; use https://login.microsoftonline.com/TENANT-ID/v2.0, with the id of your tenant"
                .to_owned(),
        );
    }
    if announced.trim_end_matches('/') != issuer {
        return Err(format!(
            "the provider calls itself {:.200}; use that as the issuer",
            format!("{announced:?}")
        ));
    }

    let endpoint = |name: &str| {
        secure_url(document[name].as_str().unwrap_or_default(), name).map(String::from)
    };
    let lists = |name: &str, value: &str| texts_of(&document[name]).contains(&value);
    let usual = if lists("scopes_supported", "groups") {
        "openid email profile groups"
    } else {
        "openid email profile"
    };
    let scopes = request.scopes.as_deref().unwrap_or(usual);
    if !scopes.split(' ').any(|scope| scope == "openid") {
        return Err("the scopes lack openid; add it".to_owned());
    }

    let methods = "token_endpoint_auth_methods_supported";
    Ok(Provider {
        issuer: announced.to_owned(),
        client_id: request.client_id.clone(),
        posts_secret: lists(methods, "client_secret_post")
            && !lists(methods, "client_secret_basic"),
        scopes: scopes.to_owned(),
        groups_claim: request
            .groups_claim
            .clone()
            .unwrap_or_else(|| "groups".to_owned()),
        roots: request.roots.clone(),
        authorization_endpoint: endpoint("authorization_endpoint")?,
        token_endpoint: endpoint("token_endpoint")?,
        userinfo_endpoint: endpoint("userinfo_endpoint").ok(),
        jwks_uri: endpoint("jwks_uri")?,
        ..Provider::default()
    })
}

pub(super) fn authorization_url(
    provider: &Provider,
    state: &str,
    nonce: &str,
    challenge: &str,
) -> Result<String, String> {
    let mut url = secure_url(&provider.authorization_endpoint, "authorization_endpoint")?;
    url.query_pairs_mut().extend_pairs([
        ("response_type", "code"),
        ("client_id", &provider.client_id),
        ("redirect_uri", &provider.redirect_url),
        ("scope", &provider.scopes),
        ("state", state),
        ("nonce", nonce),
        ("code_challenge", challenge),
        ("code_challenge_method", "S256"),
    ]);
    Ok(url.into())
}

/// Exchanges the code for the person. The keys are fetched each time, so the provider can replace them at any moment.
pub(super) async fn redeem(
    provider: &Provider,
    secret: Option<&str>,
    proof: Proof<'_>,
) -> Result<Claimed, String> {
    let client = client(
        &secure_url(&provider.token_endpoint, "token_endpoint")?,
        provider.roots.as_deref(),
    )
    .await?;
    let about = |endpoint: &str| {
        let endpoint = endpoint.to_owned();
        move |reason| format!("cannot read {endpoint}: {reason}")
    };
    let tokens = fetch(token_request(&client, provider, secret, &proof)).await;
    let tokens = tokens.map_err(about(&provider.token_endpoint))?;
    let keys = fetch(client.get(&provider.jwks_uri)).await;
    let keys = keys.map_err(about(&provider.jwks_uri))?;
    let token = tokens["id_token"]
        .as_str()
        .ok_or("the provider has sent no ID token")?;
    let claims = verify(provider, token, &keys, proof.nonce)?;

    // Many providers put only the subject into the ID token.
    let is_complete = (claims["email_verified"].is_boolean() || is_verified(&claims))
        && !claim(&claims, &provider.groups_claim).is_null();
    let more = match (&provider.userinfo_endpoint, tokens["access_token"].as_str()) {
        (Some(url), Some(access)) if !is_complete => {
            let info = fetch(client.get(url).bearer_auth(access)).await;
            info.map_err(about(url))?
        }
        _ => claims.clone(),
    };
    let person = identity(provider, &claims, &more)?;
    let gaps = gaps(provider, &person, [&claims, &more]);
    Ok(Claimed { person, gaps })
}

/// Explains the error with which the provider has sent the browser back.
pub(super) fn refusal(provider: &Provider, error: Option<&str>) -> String {
    match error_code(error) {
        "invalid_scope" => format!(
            "the provider does not give this client the scopes '{}' (invalid_scope); an administrator must add them there, or choose others with 'minicloud sso set --scopes'",
            provider.scopes
        ),
        code => format!("the provider has not signed you in ({code}); open the first page again"),
    }
}

/// Returns the code of an error of OAuth 2, which a stranger can have chosen.
fn error_code(code: Option<&str>) -> &str {
    let is_code =
        |code: &&str| code.len() <= 40 && code.bytes().all(|c| c.is_ascii_lowercase() || c == b'_');
    code.filter(is_code).unwrap_or("no reason")
}

fn token_request(
    client: &Client,
    provider: &Provider,
    secret: Option<&str>,
    proof: &Proof<'_>,
) -> RequestBuilder {
    let mut request = client.post(&provider.token_endpoint);
    let mut form = vec![
        ("grant_type", "authorization_code"),
        ("code", proof.code),
        ("redirect_uri", &provider.redirect_url),
        ("code_verifier", proof.verifier),
    ];
    let encode =
        |pairs: &[(&str, &str)]| serde_urlencoded::to_string(pairs).expect("texts can be encoded");
    match secret {
        // RFC 6749, section 2.3.1, encodes both parts like the values of a form.
        Some(secret) if !provider.posts_secret => {
            let part = |text: &str| encode(&[("", text)])[1..].to_owned();
            request = request.basic_auth(part(&provider.client_id), Some(part(secret)));
        }
        Some(secret) => form.extend([
            ("client_id", provider.client_id.as_str()),
            ("client_secret", secret),
        ]),
        None => form.push(("client_id", &provider.client_id)),
    }
    request
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(encode(&form))
}

/// Returns the claims of an ID token.
fn verify(provider: &Provider, token: &str, keys: &Value, nonce: &str) -> Result<Value, String> {
    let invalid = |reason: &dyn std::fmt::Display| format!("the ID token is invalid: {reason}");
    let header = jsonwebtoken::decode_header(token).map_err(|error| invalid(&error))?;
    if matches!(
        header.alg,
        Algorithm::HS256 | Algorithm::HS384 | Algorithm::HS512
    ) {
        return Err(
            "the provider signs with a shared secret; let it use RS256 or ES256".to_owned(),
        );
    }

    let mut validation = Validation::new(header.alg);
    validation.set_issuer(&[&provider.issuer]);
    validation.set_audience(&[&provider.client_id]);
    validation.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
    validation.validate_nbf = true;

    let mut decoded = Err(invalid(&"the provider does not publish its key"));
    for key in keys["keys"].as_array().into_iter().flatten() {
        let is_meant =
            key["use"] != "enc" && header.kid.as_ref().is_none_or(|id| key["kid"] == *id);
        let key = serde_json::from_value::<Jwk>(key.clone())
            .ok()
            .and_then(|key| DecodingKey::from_jwk(&key).ok());
        if let Some(key) = key.filter(|_| is_meant && decoded.is_err()) {
            decoded = jsonwebtoken::decode::<Value>(token, &key, &validation)
                .map_err(|error| match error.kind() {
                    ErrorKind::ImmatureSignature => invalid(&"it is not valid yet; the clock of the provider is ahead of that of the manager"),
                    ErrorKind::ExpiredSignature => invalid(&"it has expired; the clock of the manager may be ahead of that of the provider"),
                    _ => invalid(&error),
                });
        }
    }

    let claims = decoded?.claims;
    if claims["nonce"] != nonce
        || claims["azp"]
            .as_str()
            .is_some_and(|party| party != provider.client_id)
    {
        return Err(invalid(&"it is for another sign-in"));
    }
    Ok(claims)
}

/// `more` is the answer of the endpoint for user info.
fn identity(provider: &Provider, claims: &Value, more: &Value) -> Result<Identity, String> {
    let subject = claims["sub"]
        .as_str()
        .filter(|subject| is_plain(subject) && more["sub"] == *subject);
    let subject = subject.ok_or("the provider has sent an invalid subject")?;

    let email = [claims, more]
        .into_iter()
        .filter(|source| is_verified(source) && !is_private_at_google(provider, source))
        .find_map(|source| source["email"].as_str());
    let email = email
        .filter(|email| is_plain(email) && email.contains('@'))
        .map(str::to_ascii_lowercase);

    let mut groups = Vec::new();
    for source in [claims, more] {
        groups.extend(
            texts_of(claim(source, &provider.groups_claim))
                .into_iter()
                .map(str::to_owned),
        );
    }
    groups.sort();
    groups.dedup();

    // The name of a person without a verified address must not look like one.
    let subject = if email.is_some() {
        subject.to_owned()
    } else {
        subject.replace('%', "%25").replace('@', "%40")
    };
    Ok(Identity {
        subject,
        email,
        groups,
    })
}

/// Microsoft Entra has `xms_edov`, which says that the tenant owns the domain of the address.
fn is_verified(claims: &Value) -> bool {
    ["email_verified", "xms_edov"].into_iter().any(|name| {
        let value = &claims[name];
        *value == true || *value == "true" || *value == "1"
    })
}

/// A private account at Google can have the address of a company, and keeps it when its owner leaves the company.
/// Only the claim `hd` shows that an organisation manages the account.
fn is_private_at_google(provider: &Provider, claims: &Value) -> bool {
    let email = claims["email"]
        .as_str()
        .unwrap_or_default()
        .to_ascii_lowercase();
    GOOGLE.contains(&provider.issuer.trim_end_matches('/'))
        && claims["hd"].as_str().is_none_or(str::is_empty)
        && !GMAIL.iter().any(|domain| email.ends_with(domain))
}

fn gaps(provider: &Provider, person: &Identity, sources: [&Value; 2]) -> Vec<String> {
    let mut gaps = Vec::new();
    let mut addresses = sources.iter().filter_map(|it| it["email"].as_str());
    match addresses.find(|email| is_plain(email)) {
        _ if person.email.is_some() => {}
        Some(email)
            if sources
                .iter()
                .any(|it| is_verified(it) && is_private_at_google(provider, it)) =>
        {
            gaps.push(format!(
                "the address {email} of a private Google account, which no organisation manages"
            ));
        }
        Some(email) => gaps.push(format!("the address {email}, but not that it is verified")),
        None => gaps.push("no address".to_owned()),
    }

    // Microsoft Entra replaces more than 200 groups with one of these.
    let is_cut = |claims: &&Value| {
        !claims["_claim_names"][&provider.groups_claim].is_null() || claims["hasgroups"] == true
    };
    if sources.iter().any(is_cut) {
        gaps.push("a note that the person has too many groups for a token".to_owned());
    } else if person.groups.is_empty() {
        gaps.push(format!(
            "no groups in the claim '{}'",
            provider.groups_claim
        ));
    }
    gaps
}

impl Claimed {
    /// Says what has arrived, so that an administrator can write a rule for it.
    pub(super) fn describe(&self) -> String {
        let mut parts = self.gaps.clone();
        let groups = self.person.groups.iter().filter(|group| is_plain(group));
        let groups = Vec::from_iter(groups.map(String::as_str)).join(", ");
        if !groups.is_empty() {
            parts.push(format!(
                "the groups {groups:.SIGN_IN_GROUPS_SHOWN_CHARS_MAX$}"
            ));
        }
        format!("The provider has sent {}", parts.join(", and "))
    }
}

fn claim<'a>(claims: &'a Value, name: &str) -> &'a Value {
    claims
        .get(name)
        .unwrap_or_else(|| name.split('.').fold(claims, |outer, key| &outer[key]))
}

/// Some providers send a single value without a list.
fn texts_of(value: &Value) -> Vec<&str> {
    let all = value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice);
    all.iter().filter_map(Value::as_str).collect()
}

fn is_plain(text: &str) -> bool {
    (1..=SSO_TEXT_BYTES_MAX).contains(&text.len())
        && !text.contains(char::is_control)
        && text.trim() == text
}

fn secure_url(text: &str, name: &str) -> Result<Url, String> {
    match Url::parse(text) {
        Ok(url)
            if text.len() <= MONITORING_URL_BYTES_MAX
                && (url.scheme() == "https" || (url.scheme() == "http" && is_loopback(&url))) =>
        {
            Ok(url)
        }
        _ => Err(format!(
            "invalid {name} of the provider: use a URL that starts with https://"
        )),
    }
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

async fn client(url: &Url, roots: Option<&str>) -> Result<Client, String> {
    let mut builder = Client::builder()
        .redirect(Policy::none())
        .timeout(PROVIDER_TIMEOUT);
    builder = builder.user_agent(concat!("minicloud/", env!("CARGO_PKG_VERSION")));
    if is_loopback(url) {
        builder = builder.no_proxy();
    }
    if roots.is_some() || url.scheme() == "http" {
        let roots = Certificate::from_pem_bundle(roots.unwrap_or_default().as_bytes());
        builder = builder.tls_certs_only(roots.map_err(|error| root_cause(&error))?);
    }

    // This reads the root certificates of the system from the disk.
    let built = tokio::task::spawn_blocking(move || builder.build()).await;
    built
        .map_err(|error| error.to_string())?
        .map_err(|error| root_cause(&error))
}

async fn fetch(request: RequestBuilder) -> Result<Value, String> {
    let unreachable = |error: reqwest::Error| {
        format!(
            "cannot reach the provider: {}",
            root_cause(&error.without_url())
        )
    };
    let mut response = request
        .header(ACCEPT, "application/json")
        .send()
        .await
        .map_err(unreachable)?;

    let mut body = Vec::new();
    while body.len() <= PROVIDER_ANSWER_BYTES_MAX
        && let Some(piece) = response.chunk().await.map_err(unreachable)?
    {
        body.extend_from_slice(&piece);
    }

    let json = serde_json::from_slice::<Value>(&body)
        .ok()
        .filter(Value::is_object);
    match (response.status(), json) {
        (status, Some(json)) if status.is_success() => Ok(json),
        (status, None) if status.is_success() => {
            Err("the answer of the provider is not JSON".to_owned())
        }
        (status, json) => {
            let json = json.unwrap_or_default();
            Err(format!(
                "the provider answers with the status {} ({})",
                status.as_u16(),
                error_code(json["error"].as_str())
            ))
        }
    }
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.last().unwrap_or(error).to_string()
}

#[cfg(test)]
mod tests;
