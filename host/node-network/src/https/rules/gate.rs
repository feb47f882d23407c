//! Admits the visitors of routes with `access=`. A manager decides, because only managers know the sessions.
//!
//! The node remembers for a moment whom a manager has admitted. Every other answer of the manager, such as the
//! redirect to the provider, goes to the visitor as it is.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use http::header::{ACCEPT, COOKIE, SET_COOKIE};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::https::Proxy;
use crate::https::headers::{GATE_COOKIE, cookie_values};
use crate::https::refusal::Refusal;
use crate::https::response::body::Content;
use crate::https::response::own::text;
use crate::https::target::Target;
use crate::limits::{
    GATE_PASS_LIFE, GATE_PASS_OUTAGE_MAX, GATE_PASSES_MAX, GATE_TIMEOUT, GATE_TOKEN_BYTES_MAX,
};

/// On a host with such a route, a manager answers the paths that start like this.
pub const GATE_PATH: &str = "/.well-known/minicloud/";
/// The start of the paths at which a node asks a manager.
pub const GATE_QUESTIONS: &str = "/gate/";
const OWN_PAGES: [&str; 3] = ["callback", "link", "signout"];

/// The headers between a node and a manager.
pub struct GateHeader;

impl GateHeader {
    /// The host that the visitor has named, with its port.
    pub const AUTHORITY: HeaderName = HeaderName::from_static("x-minicloud-authority");
    /// The path and the query that the visitor has named.
    pub const TARGET: HeaderName = HeaderName::from_static("x-minicloud-target");
    /// The path of the route.
    pub const ROUTE: HeaderName = HeaderName::from_static("x-minicloud-route");
    /// Present if the method of the request is not safe, as that of a form.
    pub const SENDS: HeaderName = HeaderName::from_static("x-minicloud-sends");
    /// The task gets these. The node removes all such headers of a client.
    pub const OF_PERSON: [HeaderName; 3] = [
        HeaderName::from_static("x-forwarded-user"),
        HeaderName::from_static("x-forwarded-email"),
        HeaderName::from_static("x-forwarded-groups"),
    ];
}

/// The visitors that a manager has admitted.
#[derive(Default)]
pub(in crate::https) struct Passes(Mutex<HashMap<Key, Pass>>);

/// The host, the path of the route, and the cookie.
type Key = (String, String, Vec<u8>);

#[derive(Clone)]
struct Pass {
    person: Arc<HeaderMap>,
    checked_at: Instant,
    /// After a question without an answer, the next requests need not wait for the timeout.
    asked_at: Instant,
}

/// Whether one visitor may use one route.
pub(in crate::https) struct Question {
    key: Key,
    headers: HeaderMap,
    visitor: IpAddr,
}

pub(in crate::https) enum Verdict {
    /// With the headers that name the person.
    Admitted(Arc<HeaderMap>),
    Answered(Response<Content>),
}

impl Question {
    pub(crate) fn new(target: &Target, route: &str, head: &Parts, visitor: IpAddr) -> Question {
        let request = &head.headers;
        let mut headers = HeaderMap::new();
        for (name, value) in [
            (GateHeader::AUTHORITY, target.authority.as_str()),
            (GateHeader::TARGET, target.path.as_str()),
            (GateHeader::ROUTE, route),
        ] {
            headers.extend(HeaderValue::from_str(value).ok().map(|value| (name, value)));
        }
        headers.extend(request.get(ACCEPT).map(|kinds| (ACCEPT, kinds.clone())));
        if !head.method.is_safe() {
            headers.insert(GateHeader::SENDS, HeaderValue::from_static("1"));
        }

        let own = |name: &str| {
            cookie_values(request, name)
                .next()
                .filter(|value| value.len() <= GATE_TOKEN_BYTES_MAX)
        };
        for name in [GATE_COOKIE.to_owned(), format!("{GATE_COOKIE}-signin")] {
            let pair = own(&name)
                .map(|value| HeaderValue::try_from([name.as_bytes(), b"=", value].concat()));
            if let Some(Ok(pair)) = pair {
                headers.append(COOKIE, pair);
            }
        }

        let token = own(GATE_COOKIE).unwrap_or_default().to_vec();
        Question {
            key: (target.host.clone(), route.to_owned(), token),
            headers,
            visitor,
        }
    }

    pub(crate) async fn check(&self, proxy: &Proxy) -> Result<Verdict, Refusal> {
        let known = proxy.passes.0.lock().get(&self.key).cloned();
        let known = known.filter(|pass| pass.checked_at.elapsed() < GATE_PASS_OUTAGE_MAX);
        if let Some(pass) = known
            .as_ref()
            .filter(|pass| pass.asked_at.elapsed() < GATE_PASS_LIFE)
        {
            return Ok(Verdict::Admitted(pass.person.clone()));
        }

        let (began, answer) = (Instant::now(), self.ask(proxy, "check").await);
        let pass = match (answer, known) {
            (Ok(answer), _) if answer.status() == StatusCode::NO_CONTENT => {
                let names = GateHeader::OF_PERSON.into_iter();
                let person = names
                    .filter_map(|name| Some((name.clone(), answer.headers().get(name)?.clone())));
                Pass {
                    person: Arc::new(person.collect()),
                    checked_at: began,
                    asked_at: began,
                }
            }
            (Ok(answer), known) if known.is_none() || !answer.status().is_server_error() => {
                proxy.passes.0.lock().remove(&self.key);
                return Ok(Verdict::Answered(answer));
            }
            (_, Some(pass)) => Pass {
                asked_at: Instant::now(),
                ..pass
            },
            (_, None) => return Err(Refusal::NoManager),
        };

        let mut passes = proxy.passes.0.lock();
        if passes.len() < GATE_PASSES_MAX || passes.contains_key(&self.key) {
            passes.insert(self.key.clone(), pass.clone());
        }
        Ok(Verdict::Admitted(pass.person))
    }

    /// Ends when the visitor has lost its access, so that a stream or a WebSocket ends too.
    pub(crate) fn withdrawn(self, proxy: Arc<Proxy>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            sleep(GATE_PASS_LIFE).await;
            while let Ok(Verdict::Admitted(_)) = self.check(&proxy).await {
                sleep(GATE_PASS_LIFE).await;
            }
        })
    }

    /// Lets a manager answer a page of the sign-in.
    pub(crate) async fn ask(
        &self,
        proxy: &Proxy,
        page: &str,
    ) -> Result<Response<Content>, Refusal> {
        let mut request = Request::new(Bytes::new());
        *request.uri_mut() = format!("{GATE_QUESTIONS}{page}")
            .parse()
            .map_err(|_| Refusal::InvalidPath)?;
        *request.headers_mut() = self.headers.clone();

        let manager = proxy.dashboard.get().ok_or(Refusal::NoManager)?;
        let asking = manager(request, self.visitor);
        let answer = match page {
            "check" => timeout(GATE_TIMEOUT, asking)
                .await
                .map_err(|_| Refusal::NoManager)?,
            _ => asking.await,
        };
        Ok(answer.map(Content::Dashboard))
    }
}

impl Passes {
    pub(crate) fn forget_old(&self) {
        self.0
            .lock()
            .retain(|_, pass| pass.checked_at.elapsed() < GATE_PASS_OUTAGE_MAX);
    }
}

/// Returns the page of the sign-in that a request names, with its query.
pub(in crate::https) fn own_page(target: &Target) -> Option<&str> {
    let is_own = OWN_PAGES.contains(&target.path.path().strip_prefix(GATE_PATH)?);
    is_own.then(|| &target.path.as_str()[GATE_PATH.len()..])
}

/// A task must not replace the session of its visitor.
pub(in crate::https) fn remove_own_cookies(response: &mut HeaderMap) {
    let mut cookies = Vec::from_iter(response.get_all(SET_COOKIE).iter().cloned());
    cookies.retain(|cookie| {
        !cookie
            .as_bytes()
            .trim_ascii_start()
            .starts_with(GATE_COOKIE.as_bytes())
    });
    response.remove(SET_COOKIE);
    for cookie in cookies {
        response.append(SET_COOKIE, cookie);
    }
}

/// The answer of every preview to `/robots.txt`.
pub(in crate::https) fn robots() -> Response<Content> {
    text(StatusCode::OK, "User-agent: *\nDisallow: /\n".to_owned())
}

pub(in crate::https) fn forbid_indexing(response: &mut HeaderMap) {
    response.insert(
        "x-robots-tag",
        HeaderValue::from_static("noindex, nofollow"),
    );
}
