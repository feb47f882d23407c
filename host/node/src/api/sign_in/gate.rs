//! Decides who may visit a route with `access=`. The node that has the visitor asks, and passes on every answer but
//! the one that admits. See `rules/gate.rs` of `minicloud-node-network`.

use axum::http::header::{ACCEPT, SET_COOKIE};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use minicloud_core::access::{Identity, Session};
use minicloud_core::limits::PREVIEW_LIFE_MAX;
use minicloud_core::monitoring::MonitoringCommand;
use minicloud_core::preview::Preview;
use minicloud_core::state::ClusterState;
use minicloud_node_network::https::{GATE_COOKIE, GATE_PATH, GATE_QUESTIONS, GateHeader};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::super::dashboard::session::read_for_stranger;
use super::super::error::ApiError;
use super::super::preview::routes_of;
use super::{Notice, Page, Visit, cookie, redirect};
use crate::limits::SIGN_IN_PATH_BYTES_MAX;

enum Verdict<'a> {
    /// With the person, unless the link of a preview admits the visitor.
    Admitted(Option<&'a Identity>),
    Refused(&'a Identity),
    Unknown,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Link {
    key: String,
    /// How many other hosts of the preview have set their cookie.
    at: usize,
}

pub(super) async fn answer(mut visit: Visit) -> Result<Response, Notice> {
    let authority = visit
        .header(GateHeader::AUTHORITY)
        .and_then(|text| text.parse::<Authority>().ok());
    let authority = authority.filter(|it| !it.as_str().contains('@'));
    let authority =
        authority.ok_or_else(|| Notice(StatusCode::NOT_FOUND, "no such page".to_owned()))?;
    let host = authority.host().trim_end_matches('.').to_ascii_lowercase();
    if !is_private(&visit.state, &host) {
        return Err(Notice::unavailable(
            "the route has just changed; reload this page",
        ));
    }

    let path = visit
        .header(GateHeader::TARGET)
        .filter(|path| path.starts_with('/') && path.len() <= SIGN_IN_PATH_BYTES_MAX);
    let page = Page {
        host,
        authority: authority.to_string(),
        path: path.unwrap_or("/").to_owned(),
    };
    let question = visit.head.uri.path()[GATE_QUESTIONS.len()..].to_owned();
    match question.as_str() {
        "check" => visit.check(page).await,
        "callback" => visit.complete(page).await,
        "link" => visit.use_link(page).await,
        "signout" => visit.sign_out(page).await,
        _ => Err(Notice(StatusCode::NOT_FOUND, "no such page".to_owned())),
    }
}

/// A code of the provider is sent only to such a host.
fn is_private(state: &ClusterState, host: &str) -> bool {
    let domain = host.split_once('.').map(|(_, domain)| domain);
    let mut routes = state
        .services
        .values()
        .flat_map(|service| &service.spec.routes);
    routes.any(|route| {
        route.rules.access.is_some()
            && (route.host == host || (domain.is_some() && route.host.strip_prefix("*.") == domain))
    })
}

impl Visit {
    async fn check(&mut self, page: Page) -> Result<Response, Notice> {
        // Access must end on all nodes, and a new session must work on all.
        match (self.verdict(&page.host), self.cookie(GATE_COOKIE)) {
            (Verdict::Admitted(_), _) => {
                self.state = self.shared.read().await.map_err(|_| no_quorum())?
            }
            (_, Some(_)) => {
                self.state = read_for_stranger(&self.shared)
                    .await
                    .map_err(|_| no_quorum())?
            }
            (_, None) => {}
        }

        let is_browser = self
            .header(ACCEPT)
            .is_some_and(|kinds| kinds.contains("text/html"));
        let is_preview = self.state.preview_at(&page.host).is_some();
        match self.verdict(&page.host) {
            Verdict::Admitted(person) => Ok((
                StatusCode::NO_CONTENT,
                person.map(headers_of).unwrap_or_default(),
            )
                .into_response()),
            Verdict::Refused(person) => {
                let Notice(status, text) = Notice::no_access(person, &page.host);
                Err(Notice(
                    status,
                    format!("{text}. To sign in again, open {GATE_PATH}signout"),
                ))
            }
            Verdict::Unknown if is_preview && !(is_browser && self.provider().is_ok()) => {
                Err(Notice(
                    StatusCode::UNAUTHORIZED,
                    "this preview is private; open it with its link".to_owned(),
                ))
            }
            // The way through the provider would turn the request into a GET, without its body.
            Verdict::Unknown if is_browser && self.header(GateHeader::SENDS).is_some() => {
                Err(Notice(
                    StatusCode::UNAUTHORIZED,
                    format!(
                        "nothing was sent, because you are not signed in; open https://{}{}/ in a new tab and sign in, then reload this page to send it again",
                        page.authority,
                        self.header(GateHeader::ROUTE).unwrap_or_default()
                    ),
                ))
            }
            Verdict::Unknown if is_browser => self.begin(Some(page)).await,
            Verdict::Unknown => Err(Notice(
                StatusCode::UNAUTHORIZED,
                "this page is private; sign in with a browser".to_owned(),
            )),
        }
    }

    fn verdict(&self, host: &str) -> Verdict<'_> {
        let (preview, token) = (self.state.preview_at(host), self.cookie(GATE_COOKIE));
        let person = self
            .session(host)
            .and_then(|session| session.identity.as_deref());
        let is_open = preview.is_some_and(|preview| {
            self.is_public(preview) || token.is_some_and(|key| has_key(preview, key))
        });
        match person {
            _ if is_open => Verdict::Admitted(person),
            Some(person)
                if self.admits(person, host, self.header(GateHeader::ROUTE).or(Some(""))) =>
            {
                Verdict::Admitted(Some(person))
            }
            Some(person) => Verdict::Refused(person),
            None => Verdict::Unknown,
        }
    }

    fn session(&self, host: &str) -> Option<&Session> {
        let hash = Sha256::digest(self.cookie(GATE_COOKIE)?).into();
        self.state.session_at(host, &hash, self.shared.clock.now())
    }

    fn admits(&self, person: &Identity, host: &str, route: Option<&str>) -> bool {
        let sso = self.state.sso();
        let of_preview = self.state.preview_at(host).is_some_and(|preview| {
            let is_owner = sso
                .grants_of(person)
                .is_some_and(|grants| grants.check_preview(&self.state, preview).is_ok());
            is_owner || sso.admits_to_previews(person, &preview.origin)
        });
        of_preview || sso.admits_to_route(person, host, route)
    }

    /// Data of the original is never public without a scrub.
    fn is_public(&self, preview: &Preview) -> bool {
        self.state
            .preview_settings()
            .allowance(&preview.origin)
            .public
            && (!preview.has_data || preview.is_scrubbed)
    }

    async fn complete(&self, own: Page) -> Result<Response, Notice> {
        let (attempt, callback) = self.attempt().await?;
        let page = attempt.page.as_ref().filter(|page| page.host == own.host);
        let page = page.ok_or_else(|| Notice::start_again("this sign-in is for another host"))?;

        // The back button repeats the callback, whose code is used up.
        let first_page = format!("https://{}{}", own.authority, page.path);
        if self.session(&own.host).is_some() || self.was_overtaken(&attempt) {
            return redirect(&first_page, None);
        }

        let claimed = self.identify(&attempt, callback).await?;
        if !self.admits(&claimed.person, &own.host, None) {
            return Err(self.refuse(&claimed, &own.host).await);
        }

        let life_ms = self.provider()?.session_life_ms;
        let session = Session {
            is_logged_in: true,
            host: Some(own.host),
            ..Session::default()
        };
        let token = self.add_session(claimed.person, session, life_ms).await?;
        redirect(
            &first_page,
            Some(cookie(GATE_COOKIE, &token, life_ms / 1000)),
        )
    }

    /// A page can load parts from the other hosts of its preview, so the link leads through all of them.
    async fn use_link(&mut self, page: Page) -> Result<Response, Notice> {
        self.state = read_for_stranger(&self.shared)
            .await
            .map_err(|_| no_quorum())?;
        let link: Link = serde_urlencoded::from_str(self.head.uri.query().unwrap_or_default())
            .unwrap_or_default();
        let Some(preview) = self
            .state
            .preview_at(&page.host)
            .filter(|preview| has_key(preview, &link.key))
        else {
            return Err(Notice(
                StatusCode::FORBIDDEN,
                "this link is not valid any more; ask for the current one".to_owned(),
            ));
        };

        let routes = routes_of(&self.state, preview);
        let mut hosts = Vec::from_iter(routes.iter().map(|(_, route)| &route.host));
        hosts.dedup();
        let port = page
            .authority
            .rsplit_once(':')
            .map(|(_, port)| format!(":{port}"))
            .unwrap_or_default();
        let at = link.at.saturating_add(1);
        let next = match (hosts.get(at), routes.first()) {
            (Some(host), _) => format!(
                "https://{host}{port}{GATE_PATH}link?key={}&at={at}",
                link.key
            ),
            (None, Some((_, main))) => format!("https://{}{port}{}/", main.host, main.path),
            (None, None) => "/".to_owned(),
        };
        redirect(
            &next,
            Some(cookie(GATE_COOKIE, &link.key, PREVIEW_LIFE_MAX.as_secs())),
        )
    }

    async fn sign_out(&self, page: Page) -> Result<Response, Notice> {
        if let Some(session) = self.session(&page.host) {
            let ended = self
                .shared
                .cluster()?
                .propose(MonitoringCommand::LogOut(session.id).into())
                .await;
            ended.map_err(ApiError::from)?;
        }
        Ok((
            [(SET_COOKIE, cookie(GATE_COOKIE, "", 0))],
            "you are signed out\n",
        )
            .into_response())
    }

    fn header(&self, name: HeaderName) -> Option<&str> {
        self.head.headers.get(name)?.to_str().ok()
    }
}

/// Compares hashes, so that the time says nothing about the key.
fn has_key(preview: &Preview, key: &str) -> bool {
    Sha256::digest(key) == Sha256::digest(&preview.link_key)
}

fn headers_of(person: &Identity) -> HeaderMap {
    let groups = Some(person.groups.join(",")).filter(|groups| !groups.is_empty());
    let values = [Some(person.name().to_owned()), person.email.clone(), groups];

    let mut headers = HeaderMap::new();
    for (name, value) in GateHeader::OF_PERSON.into_iter().zip(values) {
        headers.extend(
            value
                .and_then(|value| HeaderValue::try_from(value).ok())
                .map(|value| (name, value)),
        );
    }
    headers
}

fn no_quorum() -> Notice {
    Notice::unavailable("the cluster cannot check your access at the moment; try again later")
}
