//! Admits one request, and reports it to the monitor. `forward` passes it to a task. Without TLS, it gets a redirect.
pub(super) mod dashboard;
mod forward;
mod sticky;
mod tunnel;

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use http::header::CACHE_CONTROL;
use http::request::Parts;
use http::{HeaderValue, Method, Request, Response, StatusCode};
use hyper::body::Incoming;
use minicloud_core::id::ServiceId;
use minicloud_core::view::{HttpsView, Routes};
use minicloud_net::RouteEntry;
use minicloud_net::monitor::{self, Cause, Flow, Observation, Point};
use tracing::warn;

use crate::https::Proxy;
use crate::https::bodies::source::Source;
use crate::https::bodies::upload::Upload;
use crate::https::client::Client;
use crate::https::fairness::share::Share;
use crate::https::headers;
use crate::https::origin::Side;
use crate::https::refusal::Refusal;
use crate::https::response::body::{Content, DelayedEnd, ResponseBody};
use crate::https::response::early_response::UploadProgress;
use crate::https::response::own::{self, text};
use crate::https::rules::forwarded;
use crate::https::target::Target;
use crate::limits::HTTPS_HEAD_BYTES_MAX;

/// The challenge HTTP-01 (RFC 8555, section 8.3).
const CHALLENGE_PATH: &str = "/.well-known/acme-challenge/";
/// Every node answers here for itself, whatever the host is.
const HEALTH_PATH: &str = "/.well-known/minicloud/health";

/// The sender of a request: the origin of the connection, or the client of a trusted proxy.
#[derive(Clone, Copy)]
struct Visitor<'a> {
    address: IpAddr,
    /// The address as the task gets it.
    header: &'a HeaderValue,
    share: &'a Share,
    is_https: bool,
}

/// What the monitor learns about a request while it is answered. It learns it even if the client leaves.
struct Seen<'a> {
    client: &'a Client,
    observation: Option<Observation>,
    visitor: IpAddr,
    service: Option<ServiceId>,
    status: Option<StatusCode>,
}

impl Drop for Seen<'_> {
    fn drop(&mut self) {
        let Some(mut observation) = self.observation.take() else {
            return;
        };

        // The node of a task counts its calls.
        if let Some(service) = self
            .service
            .filter(|_| self.client.origin.side == Side::Outside)
        {
            observation.count_in(
                self.client
                    .proxy
                    .switch
                    .monitor()
                    .meter(Flow::Route(service)),
            );
        }
        observation.identify(self.visitor, self.service);
        observation.finish(self.status);
    }
}

pub(super) async fn answer(
    client: Arc<Client>,
    entry: RouteEntry,
    mut request: Request<Incoming>,
) -> Response<ResponseBody> {
    let in_use = Arc::new(client.activity.begin_request());
    let is_head = request.method() == Method::HEAD;

    let (monitor, is_outside) = (
        client.proxy.switch.monitor(),
        client.origin.side == Side::Outside,
    );
    let point = || Point {
        side: monitor::Side::Route,
        is_outside,
        ..Point::default()
    };
    let is_measured = request.uri().path() != HEALTH_PATH;
    let mut seen = Seen {
        client: &client,
        observation: is_measured.then(|| monitor.observe(&mut request, point)),
        visitor: client.origin.address,
        service: None,
        status: None,
    };

    let (head, body) = request.into_parts();
    let mut source = Source::new(body, head.version);
    let progress = UploadProgress::of(&mut source);

    let body = Upload::new(source, &client.activity);
    let answered = try_answer(&client, entry, head, body, &mut seen).await;
    let cause = answered.as_ref().err().and_then(|refusal| refusal.cause());
    let mut response = answered.unwrap_or_else(Refusal::response);

    let status = response.status();
    let failure = seen.service.filter(|_| status.is_server_error());
    if let Some((cause, detail)) = cause.or(failure.map(|_| (Cause::RouteFailed, status.as_str())))
    {
        monitor.count_refusal(seen.service, cause, detail);
    }
    seen.status = Some(status);
    drop(seen);

    if is_head {
        *response.body_mut() = Content::default();
    }

    let mut response = response.map(|content| ResponseBody {
        content,
        in_use,
        end: DelayedEnd::default(),
    });
    if let Some(progress) = progress {
        progress.delay(&mut response).await;
    }
    response
}

async fn try_answer(
    client: &Client,
    entry: RouteEntry,
    head: Parts,
    body: Upload,
    seen: &mut Seen<'_>,
) -> Result<Response<Content>, Refusal> {
    if head.method == Method::CONNECT {
        return Err(Refusal::Connect);
    }

    if head.uri.path() == HEALTH_PATH {
        return Ok(health(&client.proxy));
    }

    // The limit of hyper is not exact.
    let target = Target::of(&head)?;
    if target.path.as_str().len() + headers::bytes(&head.headers) > HTTPS_HEAD_BYTES_MAX {
        return Err(Refusal::HeadTooLarge);
    }

    // A CDN can redirect the ACME server to HTTPS, and use TLS itself.
    if let Some(token) = target.path.path().strip_prefix(CHALLENGE_PATH)
        && let Some(proof) = client
            .proxy
            .certificates
            .http_challenge(&target.host, token)
    {
        return Ok(text(StatusCode::OK, proof));
    }

    let (origin, settings) = (&client.origin, client.proxy.settings());
    let mut visitor = Visitor {
        address: origin.address,
        header: &client.address,
        share: &client.share,
        is_https: entry != RouteEntry::Http || origin.had_tls,
    };
    if !origin.is_trusted_proxy(&settings.clients) {
        if !visitor.is_https {
            warn_of_endless_redirect(client, &head);
        }
        return answer_visitor(client, visitor, settings, target, head, body, seen).await;
    }

    visitor.address = forwarded::client(&head.headers, origin.address, &settings.clients);
    visitor.is_https = forwarded::is_https(&head.headers).unwrap_or(visitor.is_https);
    let header = headers::address(visitor.address);
    let share = client
        .share
        .in_lane(client.proxy.turns.lane(visitor.address));
    (visitor.header, visitor.share) = (&header, &share);

    let answering = answer_visitor(client, visitor, settings, target, head, body, seen);
    share.clone().run(answering).await
}

async fn answer_visitor(
    client: &Client,
    visitor: Visitor<'_>,
    settings: Arc<HttpsView>,
    target: Target,
    head: Parts,
    body: Upload,
    seen: &mut Seen<'_>,
) -> Result<Response<Content>, Refusal> {
    let (proxy, origin) = (&client.proxy, &client.origin);
    seen.visitor = visitor.address;
    let admitted = origin.admit_request(proxy, visitor.address, &settings.clients);
    admitted.inspect_err(|_| proxy.count_refusal(Cause::RateLimit, &target.host))?;
    drop(settings);

    if visitor.is_https {
        forward::forward(client, visitor, target, head, body, seen).await
    } else {
        redirect(proxy, &target)
    }
}

fn health(proxy: &Proxy) -> Response<Content> {
    let mut response = match proxy.is_drained.load(Ordering::Relaxed) {
        true => text(StatusCode::SERVICE_UNAVAILABLE, "draining\n".to_owned()),
        false => text(StatusCode::OK, "ok\n".to_owned()),
    };
    let no_store = HeaderValue::from_static("no-store");
    response.headers_mut().insert(CACHE_CONTROL, no_store);
    response
}

/// Anyone can send the header, so the request still gets its redirect.
fn warn_of_endless_redirect(client: &Client, head: &Parts) {
    if forwarded::is_https(&head.headers) == Some(true) && client.proxy.warnings.allows() {
        let peer = client.origin.address;
        warn!(%peer, "redirected a request whose X-Forwarded-Proto is https; if this peer is your balancer or CDN, name it with 'minicloud update --trusted-proxies'");
    }
}

fn redirect(proxy: &Proxy, target: &Target) -> Result<Response<Content>, Refusal> {
    let table = proxy.switch.routes();
    if !table.http.has_host(&target.host) && !is_for_dashboard(&table, target) {
        return Err(no_route(proxy, target));
    }

    own::redirect(target.https_url(*proxy.ports.lock()))
}

fn no_route(proxy: &Proxy, target: &Target) -> Refusal {
    proxy.count_refusal(Cause::NoRoute, &target.host);
    Refusal::NoRoute
}

/// The dashboard comes before a wildcard.
fn is_for_dashboard(routes: &Routes, target: &Target) -> bool {
    routes.monitoring.dashboard_host.as_ref() == Some(&target.host)
}
