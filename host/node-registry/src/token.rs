//! The challenge of a registry, and the tokens of the server that it names.
//!
//! A password, or no login, gets a token with `GET`. An identity token is an OAuth 2 refresh token,
//! which needs `POST`: <https://distribution.github.io/distribution/spec/auth/oauth/>. No message
//! contains the body of an answer, because it can have a token in it.
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{CONTENT_TYPE, WWW_AUTHENTICATE};
use http::{HeaderMap, HeaderValue, Method};
use http_auth::{ChallengeParser, ChallengeRef};
use minicloud_client::types::Login;
use reqwest::{Response, Url};
use serde::Deserialize;

use super::connection::{Authorization, Connection, Request, is_http};
use super::retry::{Failure, retry_after};
use super::{OciError, route};

const CLIENT_ID: &str = "minicloud";

/// What a registry asks for.
pub(crate) enum Challenge {
    Password,
    Token(TokenServer),
}

pub(crate) struct TokenServer {
    url: Url,
    service: Option<String>,
    /// The scopes that the registry asks for, separated by spaces.
    scope: String,
}

/// The answer of a token server. It has either field, or both.
#[derive(Default, Deserialize)]
struct Tokens {
    access_token: Option<String>,
    token: Option<String>,
}

impl Challenge {
    /// A token is preferred if the registry offers several schemes.
    pub(crate) fn parse(headers: &HeaderMap) -> Option<Challenge> {
        let values = headers.get_all(WWW_AUTHENTICATE).iter();
        let texts = values.filter_map(|value| value.to_str().ok());
        let mut challenges = texts.flat_map(ChallengeParser::new).flatten();

        match challenges.find_map(|challenge| TokenServer::of(&challenge)) {
            Some(server) => Some(Challenge::Token(server)),
            None => headers
                .contains_key(WWW_AUTHENTICATE)
                .then_some(Challenge::Password),
        }
    }
}

impl TokenServer {
    fn of(challenge: &ChallengeRef<'_>) -> Option<TokenServer> {
        if !challenge.scheme.eq_ignore_ascii_case("bearer") {
            return None;
        }
        let parameter = |wanted: &str| {
            let mut parameters = challenge.params.iter();
            let (_, value) = parameters.find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
            Some(value.to_unescaped())
        };

        Some(TokenServer {
            url: parameter("realm")?.parse().ok().filter(is_http)?,
            service: parameter("service"),
            scope: parameter("scope").unwrap_or_default(),
        })
    }

    /// Returns the scope for all `actions` on `resource`, and the other scopes of the challenge.
    pub(crate) fn scopes(&self, resource: &str, actions: &str) -> Vec<String> {
        let mut scopes = vec![format!("{resource}:{actions}")];
        for scope in self.scope.split_whitespace() {
            if scope
                .rsplit_once(':')
                .is_none_or(|(named, _)| named != resource)
            {
                scopes.push(scope.to_owned());
            }
        }
        scopes
    }

    /// Gets a token for the registry.
    pub(crate) async fn token(
        &self,
        connection: &Connection,
        scopes: &[String],
        login: Option<&Login>,
    ) -> Result<Authorization, Failure> {
        let origin = self.url.origin().ascii_serialization();
        if login.is_some() && self.exposes_login(&connection.url) {
            return Err(connection.refused(format!(
                "its token server {origin} would get the login without TLS: configure the registry with an https address for it"
            )));
        }

        let identity = login.filter(|login| login.username == Login::IDENTITY_TOKEN);
        let response = match identity {
            Some(login) => self.refresh(connection, scopes, login).await?,
            None => self.get(connection, scopes, login).await?,
        };

        let status = response.status();
        let reason = format!(
            "its token server {origin} answered with status {}",
            status.as_u16()
        );
        match status.as_u16() {
            200..=299 => read_token(connection, response).await?.ok_or_else(|| {
                let reason = format!("its token server {origin} sent no valid token");
                connection.unreachable(reason, Some(Duration::ZERO))
            }),
            400 | 401 | 403 if identity.is_some() => Err(connection.refused(format!(
                "its token server {origin} rejects the identity token: log in again, for example with 'docker login' or 'az acr login'"
            ))),
            401 | 403 => {
                let registry = connection.registry.clone();
                Err(OciError::Unauthorized { registry }.into())
            }
            400 => Err(connection.refused(reason)),
            408 | 429 | 500..=599 => {
                let pause = retry_after(response.headers(), SystemTime::now());
                Err(connection.busy(status, reason, pause))
            }
            _ => Err(connection.unreachable(reason, None)),
        }
    }

    /// Whether the login for a registry with TLS would leave this machine without TLS.
    fn exposes_login(&self, registry: &Url) -> bool {
        let is_local = self.url.host_str().is_some_and(route::is_loopback);
        registry.scheme() == "https" && self.url.scheme() != "https" && !is_local
    }

    async fn get(
        &self,
        connection: &Connection,
        scopes: &[String],
        login: Option<&Login>,
    ) -> Result<Response, Failure> {
        let scopes = scopes.iter().map(|scope| ("scope", scope));
        let service = self.service.iter().map(|service| ("service", service));
        let mut url = self.url.clone();
        url.query_pairs_mut().extend_pairs(scopes.chain(service));

        let authorization = login.map(|login| basic(&self.url, login));
        let request = Request::new(Method::GET, url);
        connection.send(&request, authorization.as_ref()).await
    }

    async fn refresh(
        &self,
        connection: &Connection,
        scopes: &[String],
        login: &Login,
    ) -> Result<Response, Failure> {
        let form = serde_urlencoded::to_string([
            ("grant_type", "refresh_token"),
            ("refresh_token", &login.password),
            ("client_id", CLIENT_ID),
            ("service", self.service.as_deref().unwrap_or_default()),
            ("scope", &scopes.join(" ")),
        ]);
        let mut request = Request::new(Method::POST, self.url.clone())
            .with_header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        request.body = form.expect("pairs of strings are a form").into();
        request.is_secret = true;

        let response = connection.send(&request, None).await?;
        match response.status().as_u16() {
            // The server does not implement OAuth 2, but may accept the token as a password.
            404 | 405 => self.get(connection, scopes, Some(login)).await,
            _ => Ok(response),
        }
    }
}

async fn read_token(
    connection: &Connection,
    response: Response,
) -> Result<Option<Authorization>, Failure> {
    let body = connection.document(response).await?;
    let tokens: Tokens = serde_json::from_slice(&body).unwrap_or_default();

    let mut tokens = [tokens.token, tokens.access_token].into_iter().flatten();
    let token = tokens.find(|token| !token.is_empty());
    Ok(token.and_then(|token| bearer(&connection.url, &token)))
}

/// Returns `None` if the token cannot be part of a header.
pub(crate) fn bearer(server: &Url, token: &str) -> Option<Authorization> {
    authorization(server, &format!("Bearer {token}"))
}

pub(crate) fn basic(server: &Url, login: &Login) -> Authorization {
    let encoded = STANDARD.encode(format!("{}:{}", login.username, login.password));
    authorization(server, &format!("Basic {encoded}")).expect("Base64 is valid in a header")
}

fn authorization(server: &Url, text: &str) -> Option<Authorization> {
    let mut value = HeaderValue::from_str(text).ok()?;
    value.set_sensitive(true);
    Some(Authorization {
        server: server.clone(),
        value,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(values: &[&str]) -> Option<Challenge> {
        let headers = values
            .iter()
            .map(|value| (WWW_AUTHENTICATE, value.parse().unwrap()));
        Challenge::parse(&headers.collect())
    }

    fn server(values: &[&str]) -> TokenServer {
        match parse(values) {
            Some(Challenge::Token(server)) => server,
            _ => panic!("no token server in {values:?}"),
        }
    }

    #[test]
    fn a_challenge_names_the_token_server_and_further_scopes() {
        let server = server(&[
            r#"Basic realm="r.io""#,
            r#"bearer Realm="https://t.io/token",service=r.io,scope="repository:a:pull repository:base:pull""#,
        ]);
        assert_eq!(server.url.as_str(), "https://t.io/token");
        assert_eq!(server.service.as_deref(), Some("r.io"));
        assert_eq!(
            server.scopes("repository:a", "pull,push"),
            ["repository:a:pull,push", "repository:base:pull"]
        );

        assert!(matches!(parse(&["Basic"]), Some(Challenge::Password)));
        assert!(parse(&[]).is_none());
    }

    #[test]
    fn the_login_for_a_registry_with_tls_leaves_the_machine_only_with_tls() {
        let registry = "https://r.io".parse().unwrap();
        for (realm, is_exposed) in [
            ("https://t.io", false),
            ("http://127.0.0.1:5001", false),
            ("http://[::1]:5001", false),
            ("http://r.io", true),
        ] {
            let server = server(&[&format!(r#"Bearer realm="{realm}/token""#)]);
            assert_eq!(server.exposes_login(&registry), is_exposed, "{realm}");
        }
    }
}
