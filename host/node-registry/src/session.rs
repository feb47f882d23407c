//! The requests of one operation, with the login or the token that the registry asks for.
//!
//! <https://distribution.github.io/distribution/spec/auth/token/>: a registry answers with status
//! 401 and a challenge. The challenge asks for the password, or names a token server. A challenge
//! from any other server is ignored, so a redirect cannot lead the login elsewhere.
use std::time::SystemTime;

use http::{HeaderValue, Method, StatusCode};
use minicloud_client::image::Reference;
use minicloud_client::types::Login;
use parking_lot::Mutex;
use reqwest::{Response, Url};

use super::OciError;
use super::connection::{Authorization, Connection, Request};
use super::error::Refusal;
use super::retry::{Failure, retry_after};
use super::token::{self, Challenge};

/// A shorter secret is not hidden in messages, because it can be part of any word.
const HIDDEN_BYTES_MIN: usize = 4;

pub(crate) struct Session {
    pub connection: Connection,
    reference: Reference,
    login: Option<Login>,
    authorization: Mutex<Option<Authorization>>,
    /// The access for which the session has logged in.
    access: Mutex<Option<Access>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Pull,
    Push,
}

impl Session {
    pub(crate) fn new(
        connection: Connection,
        reference: &Reference,
        login: Option<Login>,
    ) -> Result<Session, OciError> {
        let mut authorization = None;
        if let Some(login) = &login
            && login.username == Login::REGISTRY_TOKEN
        {
            let bearer = token::bearer(&connection.url, &login.password);
            let invalid = || connection.refused("the registry token has invalid characters".into());
            authorization = Some(bearer.ok_or_else(|| invalid().error)?);
        }

        Ok(Session {
            connection,
            reference: reference.clone(),
            login,
            authorization: Mutex::new(authorization),
            access: Mutex::default(),
        })
    }

    /// Returns the URL of `path` in the API of the registry.
    pub(crate) fn url(&self, path: &str) -> Url {
        let mut url = self.connection.url.clone();
        url.set_path(&format!("/v2/{path}"));
        url
    }

    /// Sends a request, and returns the answer if it reports success.
    pub(crate) async fn fetch(
        &self,
        request: &Request,
        access: Access,
    ) -> Result<Response, Failure> {
        let response = self.send(request, access).await?;
        self.check(response).await
    }

    /// Sends a request, and returns the answer with any status. Logs in if necessary, also when a
    /// token has expired.
    pub(crate) async fn send(
        &self,
        request: &Request,
        access: Access,
    ) -> Result<Response, Failure> {
        let mut logged_in = Ok(());
        if let Some(challenge) = self.first_challenge(access).await? {
            logged_in = self.log_in(&challenge, access).await;
        }

        // Some registries send a public image although the login has failed.
        let response = self.send_once(request).await?;
        if !response.status().is_success() {
            logged_in?;
        }
        *self.access.lock() = Some(access);

        if response.status() != StatusCode::UNAUTHORIZED {
            return Ok(response);
        }
        let Some(challenge) = self.challenge(&response) else {
            return Ok(response);
        };

        // A wrong password is not repeated, because that can lock the account.
        let rejected = self.header();
        self.log_in(&challenge, access).await?;
        if matches!(challenge, Challenge::Password) && self.header() == rejected {
            return Ok(response);
        }
        self.send_once(request).await
    }

    async fn send_once(&self, request: &Request) -> Result<Response, Failure> {
        let authorization = self.authorization.lock().clone();
        self.connection.send(request, authorization.as_ref()).await
    }

    /// Asks for the challenge before the first request of a user who has a login. Otherwise, a
    /// registry that hides its private images would answer with status 404.
    async fn first_challenge(&self, access: Access) -> Result<Option<Challenge>, Failure> {
        let is_needed = self.login.is_some() && !self.has_login(Login::REGISTRY_TOKEN);
        if !is_needed || *self.access.lock() == Some(access) {
            return Ok(None);
        }

        let request = Request::new(Method::GET, self.url(""));
        let response = self.connection.send(&request, None).await?;
        if response.status() == StatusCode::TOO_MANY_REQUESTS || response.status().is_server_error()
        {
            return Err(self.failure(response).await);
        }
        Ok(self.challenge(&response))
    }

    fn challenge(&self, response: &Response) -> Option<Challenge> {
        let is_own = self.connection.is_registry(response.url());
        Challenge::parse(response.headers()).filter(|_| is_own)
    }

    /// Sets the authorization of the following requests.
    async fn log_in(&self, challenge: &Challenge, access: Access) -> Result<(), Failure> {
        let refused = |reason: &str| Err(self.connection.refused(reason.to_owned()));
        if self.has_login(Login::REGISTRY_TOKEN) {
            return refused(
                "it rejects the registry token: replace 'registrytoken' in Docker's configuration file",
            );
        }

        let authorization = match (challenge, &self.login) {
            (Challenge::Token(server), login) => {
                let actions = match access {
                    Access::Pull => "pull",
                    Access::Push => "pull,push",
                };
                let repository = format!("repository:{}", self.reference.path);
                let scopes = server.scopes(&repository, actions);
                server
                    .token(&self.connection, &scopes, login.as_ref())
                    .await?
            }
            (Challenge::Password, Some(_)) if self.has_login(Login::IDENTITY_TOKEN) => {
                return refused(
                    "it asks for a password, but the login is an identity token: log in with a password, for example with 'docker login'",
                );
            }
            (Challenge::Password, Some(login)) => token::basic(&self.connection.url, login),
            (Challenge::Password, None) => {
                let registry = self.connection.registry.clone();
                return Err(OciError::Unauthorized { registry }.into());
            }
        };

        *self.authorization.lock() = Some(authorization);
        Ok(())
    }

    fn header(&self) -> Option<HeaderValue> {
        Some(self.authorization.lock().as_ref()?.value.clone())
    }

    fn has_login(&self, username: &str) -> bool {
        self.login
            .as_ref()
            .is_some_and(|login| login.username == username)
    }

    /// Returns the answer if it reports success.
    pub(crate) async fn check(&self, response: Response) -> Result<Response, Failure> {
        if response.status().is_success() {
            return Ok(response);
        }
        Err(self.failure(response).await)
    }

    async fn failure(&self, response: Response) -> Failure {
        let connection = &self.connection;
        let (status, url) = (response.status(), response.url().clone());
        let headers = response.headers().clone();

        let body = connection.document(response).await.unwrap_or_default();
        let refusal = Refusal {
            status,
            server: connection.subject(&url),
            body: self.hide_secrets(String::from_utf8_lossy(&body).into_owned()),
        };

        if refusal.is_temporary() {
            connection.busy(
                status,
                refusal.reason(),
                retry_after(&headers, SystemTime::now()),
            )
        } else if connection.is_registry(&url) || status == StatusCode::NOT_FOUND {
            refusal.into_error(&self.reference.to_string()).into()
        } else {
            connection.refused(refusal.reason())
        }
    }

    /// Removes the login and the token from a server's text, which can quote the request.
    fn hide_secrets(&self, mut text: String) -> String {
        let header = self.header();
        let token = header
            .as_ref()
            .and_then(|header| Some(header.to_str().ok()?.split_once(' ')?.1));
        let password = self.login.as_ref().map(|login| login.password.as_str());

        for secret in [token, password].into_iter().flatten() {
            if secret.len() >= HIDDEN_BYTES_MIN {
                text = text.replace(secret, "***");
            }
        }
        text
    }
}
