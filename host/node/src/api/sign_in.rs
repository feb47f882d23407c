//! Signs a person in at the provider of OpenID Connect, for the dashboard or for the routes of one host.
//!
//! ```text
//! dashboard: /signin ---------> provider --> /signin/callback --> /#login=CODE
//! route:     any private page -> provider --> /signin/callback --> HOST/.well-known/minicloud/callback --> the page
//! ```
//!
//! The provider knows one redirect URL, at the host name of the dashboard. A sign-in that has begun is not in the
//! state, so strangers cannot fill it: the parameter `state` carries all of it, encrypted, and any manager can
//! complete it. A cookie binds it to the browser that has begun it. `gate` answers for routes, and `provider` talks to
//! the provider.

mod gate;
pub(super) mod provider;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Json;
use axum::http::header::{LOCATION, SET_COOKIE};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use minicloud_core::access::{Identity, Provider, Session, SsoCommand, User};
use minicloud_core::id::{FileId, SessionId};
use minicloud_core::limits::DASHBOARD_LOGIN_LIFE;
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;
use minicloud_node_network::https::{GATE_COOKIE, GATE_PATH, GATE_QUESTIONS, cookie_values};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tracing::warn;

use super::access::Caller;
use super::dashboard::session::secret;
use super::error::ApiError;
use super::{Context, Shared};
use crate::limits::SIGN_IN_TIMEOUT;
use crate::manager::seal::{SealKey, get_or_fetch_key};
use provider::Claimed;

pub(super) const CALLBACK_PATH: &str = "/signin/callback";
const START_PATH: &str = "/signin";
/// The page asks here whether it can offer a sign-in.
const OFFER_PATH: &str = "/v1/dashboard/signin";
/// No secret has this id, so neither can be taken for the other.
const SEAL_ID: FileId = FileId(u64::MAX);

/// A sign-in that has begun.
#[derive(Serialize, Deserialize)]
struct Attempt {
    /// `None` for the dashboard.
    page: Option<Page>,
    nonce: String,
    /// For PKCE (RFC 7636).
    verifier: String,
    /// The value of the cookie of the browser.
    binder: String,
    expires_at: Timestamp,
}

/// The private page that the person has asked for.
#[derive(Serialize, Deserialize)]
struct Page {
    host: String,
    /// The host with its port.
    authority: String,
    path: String,
}

/// What the provider appends to the redirect URL.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Callback {
    code: Option<String>,
    state: String,
    error: Option<String>,
}

/// A page of plain text for a person.
struct Notice(StatusCode, String);

struct Visit {
    shared: Arc<Shared>,
    state: ClusterState,
    head: Parts,
    client: IpAddr,
}

pub(super) fn has_path(path: &str) -> bool {
    [START_PATH, CALLBACK_PATH, OFFER_PATH].contains(&path) || path.starts_with(GATE_QUESTIONS)
}

pub(super) async fn answer(shared: Arc<Shared>, head: Parts, client: IpAddr) -> Response {
    let state = match shared.cluster() {
        Ok(cluster) => cluster.state(),
        Err(error) => return Notice::from(error).into_response(),
    };

    let visit = Visit {
        shared,
        state,
        head,
        client,
    };
    match visit.head.uri.path() {
        OFFER_PATH => Ok(visit.offer()),
        START_PATH => visit.begin(None).await,
        CALLBACK_PATH => visit.return_from_provider().await,
        _ => gate::answer(visit).await,
    }
    .into_response()
}

impl Visit {
    fn offer(&self) -> Response {
        let url = self
            .provider()
            .ok()
            .map(|it| it.redirect_url.replace(CALLBACK_PATH, START_PATH));
        Json(serde_json::json!({ "url": url })).into_response()
    }

    fn provider(&self) -> Result<Provider, Notice> {
        let off = "single sign-on is off; an administrator can turn it on with 'minicloud sso set'";
        let provider = self
            .state
            .sso()
            .provider
            .clone()
            .ok_or(Notice(StatusCode::FORBIDDEN, off.to_owned()))?;

        // Another service may have the former name by now.
        let host = reqwest::Url::parse(&provider.redirect_url).ok();
        if host.as_ref().and_then(|url| url.host_str()) != self.state.dashboard_host() {
            let text = "the host name of the dashboard has changed; an administrator must run 'minicloud sso set' again";
            return Err(Notice(StatusCode::FORBIDDEN, text.to_owned()));
        }
        Ok(provider)
    }

    /// Sends the browser to the provider.
    async fn begin(&self, page: Option<Page>) -> Result<Response, Notice> {
        let provider = self.provider()?;
        let random = || secret(&self.shared).0;
        // Several tabs can sign in at the same time.
        let is_own =
            |value: &&str| value.len() == random().len() && URL_SAFE_NO_PAD.decode(value).is_ok();
        let binder = self
            .cookie(&binder_cookie())
            .filter(is_own)
            .map_or_else(random, str::to_owned);
        let attempt = Attempt {
            page,
            nonce: random(),
            verifier: random() + &random(),
            binder,
            expires_at: self.shared.clock.now() + SIGN_IN_TIMEOUT,
        };

        let json = serde_json::to_vec(&attempt).expect("an attempt has only text as keys");
        let sealed = self
            .key()
            .await?
            .seal(SEAL_ID, &json, &*self.shared.random)
            .map_err(Notice::unavailable)?;
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(&attempt.verifier));
        let url = provider::authorization_url(
            &provider,
            &URL_SAFE_NO_PAD.encode(&*sealed),
            &attempt.nonce,
            &challenge,
        );
        let cookie = cookie(&binder_cookie(), &attempt.binder, SIGN_IN_TIMEOUT.as_secs());
        redirect(&url.map_err(Notice::unavailable)?, Some(cookie))
    }

    async fn return_from_provider(&self) -> Result<Response, Notice> {
        let (attempt, callback) = self.attempt().await?;
        if let Some(Page { authority, .. }) = &attempt.page {
            let query = self.head.uri.query().unwrap_or_default();
            return redirect(
                &format!("https://{authority}{GATE_PATH}callback?{query}"),
                None,
            );
        }

        if self.was_overtaken(&attempt) {
            return redirect(START_PATH, None);
        }
        let claimed = self.identify(&attempt, callback).await?;
        if self.state.sso().grants_of(&claimed.person).is_none() {
            return Err(self.refuse(&claimed, "the dashboard").await);
        }
        let is_exposed = self.state.workers_see_sessions();
        let code = self
            .add_session(
                claimed.person,
                Session {
                    is_exposed,
                    ..Session::default()
                },
                DASHBOARD_LOGIN_LIFE.as_millis() as u64,
            )
            .await?;
        redirect(&format!("/#login={code}"), None)
    }

    async fn attempt(&self) -> Result<(Attempt, Callback), Notice> {
        let callback: Callback =
            serde_urlencoded::from_str(self.head.uri.query().unwrap_or_default())
                .unwrap_or_default();
        let (key, sealed) = (
            self.key().await?,
            URL_SAFE_NO_PAD.decode(&callback.state).unwrap_or_default(),
        );
        let attempt = key
            .open(SEAL_ID, &sealed)
            .ok()
            .and_then(|json| serde_json::from_slice::<Attempt>(&json).ok());
        match attempt.filter(|attempt| self.shared.clock.now() < attempt.expires_at) {
            Some(attempt) => Ok((attempt, callback)),
            None => Err(Notice::start_again("this sign-in has expired")),
        }
    }

    /// Whether another tab has begun a sign-in at the same time, and has replaced the cookie. The attempt cannot be
    /// completed, but a new one can.
    fn was_overtaken(&self, attempt: &Attempt) -> bool {
        self.cookie(&binder_cookie())
            .is_some_and(|binder| Sha256::digest(binder) != Sha256::digest(&attempt.binder))
    }

    /// Asks the provider who the person is.
    async fn identify(&self, attempt: &Attempt, callback: Callback) -> Result<Claimed, Notice> {
        if self.cookie(&binder_cookie()).is_none() || self.was_overtaken(attempt) {
            return Err(Notice::start_again(
                "this sign-in has begun in another browser, or this one keeps no cookies",
            ));
        }
        let Some(code) = callback.code else {
            let text = provider::refusal(&self.provider()?, callback.error.as_deref());
            return Err(Notice(StatusCode::BAD_REQUEST, text));
        };

        let busy =
            |_| Notice::unavailable("too many people sign in at the moment; reload this page");
        let _turn = self.shared.sign_ins.try_acquire().map_err(busy)?;
        let (provider, key) = (self.provider()?, self.key().await?);
        let secret = provider
            .client_secret
            .as_ref()
            .map(|sealed| key.open(sealed.id, &sealed.data));
        let secret = secret.transpose().map_err(Notice::unavailable)?;
        let secret = secret
            .as_ref()
            .map(|secret| String::from_utf8_lossy(secret));

        let proof = provider::Proof {
            code: &code,
            verifier: &attempt.verifier,
            nonce: &attempt.nonce,
        };
        provider::redeem(&provider, secret.as_deref(), proof)
            .await
            .map_err(|reason| {
                warn!(reason, "a sign-in has failed");
                Notice::start_again(&format!("the sign-in has failed: {reason}"))
            })
    }

    /// Returns the secret of the new session.
    async fn add_session(
        &self,
        mut person: Identity,
        mut session: Session,
        life_ms: u64,
    ) -> Result<String, Notice> {
        let sso = self.state.sso();
        person.groups.retain(|group| sso.names_group(group));

        let (api, (text, hash)) = (self.context(&person), secret(&self.shared));
        (session.id, session.secret_hash) = (SessionId(api.random_id()), hash);
        session.identity = Some(Arc::new(person));

        let command = api.audited(
            &self.state,
            SsoCommand::AddSession { session, life_ms }.into(),
        );
        api.cluster()?
            .propose(command)
            .await
            .map_err(ApiError::from)?;
        Ok(text)
    }

    /// Also records the refusal.
    async fn refuse(&self, claimed: &Claimed, object: &str) -> Notice {
        let mut notice = Notice::no_access(&claimed.person, object);
        notice.1 += &format!(". {}", claimed.describe());
        self.context(&claimed.person)
            .record_refusal(&format!("sign-in {object}"), notice.1.clone())
            .await;
        notice
    }

    fn context(&self, person: &Identity) -> Context {
        let user = User {
            name: person.name().to_owned(),
            ..User::default()
        };
        Context::new(
            self.shared.clone(),
            Caller::User(Arc::new(user), SocketAddr::new(self.client, 0)),
        )
    }

    async fn key(&self) -> Result<SealKey, Notice> {
        let key = get_or_fetch_key(&self.shared.peers, &self.shared.seal_keys, &self.state).await;
        key.map_err(Notice::unavailable)?
            .ok_or_else(|| Notice::start_again("this sign-in has expired"))
    }

    fn cookie<'a>(&'a self, name: &str) -> Option<&'a str> {
        str::from_utf8(cookie_values(&self.head.headers, name).next()?).ok()
    }
}

impl Notice {
    fn unavailable(reason: impl ToString) -> Notice {
        Notice(StatusCode::SERVICE_UNAVAILABLE, reason.to_string())
    }

    fn start_again(reason: &str) -> Notice {
        Notice(
            StatusCode::BAD_REQUEST,
            format!("{reason}; open the first page again"),
        )
    }

    fn no_access(person: &Identity, object: &str) -> Notice {
        let unverified = if person.email.is_none() {
            ", who has no verified address,"
        } else {
            ""
        };
        let text = format!(
            "{}{unverified} has no access to {object}; an administrator can give it with 'minicloud sso allow'",
            person.name()
        );
        Notice(StatusCode::FORBIDDEN, text)
    }
}

impl From<ApiError> for Notice {
    fn from(error: ApiError) -> Notice {
        Notice::unavailable(error.into_message())
    }
}

impl IntoResponse for Notice {
    fn into_response(self) -> Response {
        (self.0, self.1 + "\n").into_response()
    }
}

fn binder_cookie() -> String {
    format!("{GATE_COOKIE}-signin")
}

/// The prefix of the name keeps other hosts from setting it.
fn cookie(name: &str, value: &str, seconds: u64) -> String {
    format!("{name}={value}; Path=/; Max-Age={seconds}; Secure; HttpOnly; SameSite=Lax")
}

fn redirect(url: &str, cookie: Option<String>) -> Result<Response, Notice> {
    let value = |text: &str| {
        HeaderValue::from_str(text).map_err(|_| Notice::start_again("the address is invalid"))
    };
    let mut response = (StatusCode::SEE_OTHER, [(LOCATION, value(url)?)]).into_response();
    if let Some(cookie) = cookie {
        response.headers_mut().insert(SET_COOKIE, value(&cookie)?);
    }
    Ok(response)
}
