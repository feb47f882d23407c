//! Finds the service of a request that has TLS, applies the rules of its route, and rewrites it for a task.
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::FutureExt;
use http::header::{CONTENT_LENGTH, HOST, TRANSFER_ENCODING};
use http::request::Parts;
use http::uri::Scheme;
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode, Uri, Version};
use http_body::Body;
use hyper::upgrade::OnUpgrade;
use minicloud_core::http_table::{HttpTable, HttpTarget, PathRoute};
use minicloud_core::id::TaskId;
use minicloud_core::spec::{HttpVersion, RouteAccess, RouteRules};

use super::{Seen, Visitor, dashboard, is_for_dashboard, no_route, sticky, tunnel};
use crate::https::Proxy;
use crate::https::bodies::upload::Upload;
use crate::https::client::Client;
use crate::https::headers;
use crate::https::refusal::Refusal;
use crate::https::response::body::Content;
use crate::https::response::caching;
use crate::https::response::compression::Coding;
use crate::https::response::constants::Key;
use crate::https::rules;
use crate::https::rules::gate::{self, Question, Verdict};
use crate::https::target::Target;
use crate::https::upstream::Upstream;

/// The service that gets a request.
struct Recipient {
    service: HttpTarget,
    /// The start of the path that it does not get.
    strip: Option<String>,
    /// The task of the visitor's sticky session.
    preferred: Option<TaskId>,
    /// The headers that name the person who has signed in.
    person: Option<Arc<HeaderMap>>,
}

/// The rules of a route, and its path if a manager must admit its visitors.
type Rules = (Option<Arc<RouteRules>>, Option<String>);

pub(super) async fn forward(
    client: &Client,
    visitor: Visitor<'_>,
    target: Target,
    head: Parts,
    body: Upload,
    seen: &mut Seen<'_>,
) -> Result<Response<Content>, Refusal> {
    if is_for_dashboard(&client.proxy.switch.routes(), &target) {
        let answering = dashboard::answer(&client.proxy, visitor.address, target, head, body);
        return Box::pin(answering).await;
    }

    if let Some(page) = gate::own_page(&target)
        && client
            .proxy
            .switch
            .routes()
            .http
            .has_access_rule(&target.host)
    {
        let question = Question::new(&target, "", &head, visitor.address);
        return Box::pin(question.ask(&client.proxy, page)).await;
    }

    let (mut recipient, (rules, gated)) = choose_service(&client.proxy, &target, &head.headers)?;
    seen.service = recipient.as_ref().map(|it| it.service.service);
    let mut own = None;
    if let Some(rules) = rules.as_ref().filter(|rules| rules.can_answer()) {
        let applying = rules::apply(rules, client, visitor.address, &target, &head.headers);
        own = Box::pin(applying).await?;
    }

    let is_preview = rules
        .as_ref()
        .is_some_and(|rules| rules.access == Some(RouteAccess::Preview));
    if is_preview && target.path.path() == "/robots.txt" {
        own = Some(gate::robots());
    }
    let mut admitted = None;
    if let Some(route) = gated.filter(|_| own.is_none()) {
        let question = Box::new(Question::new(&target, &route, &head, visitor.address));
        match (
            Box::pin(question.check(&client.proxy)).await?,
            &mut recipient,
        ) {
            (Verdict::Answered(response), _) => own = Some(response),
            (Verdict::Admitted(person), Some(recipient)) => {
                (recipient.person, admitted) = (Some(person), Some(question))
            }
            (Verdict::Admitted(_), None) => {}
        }
    }

    let coding = match &rules {
        Some(rules) if rules.compress => Coding::of(&head.headers),
        _ => Coding::Off,
    };
    let mut response = match own {
        Some(response) => response,
        None => {
            let recipient = recipient.ok_or(Refusal::NoTask)?;
            let (service, preferred) = (recipient.service.service, recipient.preferred);
            let (mut response, task) =
                ask_service(client, visitor, recipient, coding, target, head, body).await?;

            // The constant responses are kept by now, so none of them has the cookie.
            if let Some(cookie) = rules.as_ref().and_then(|rules| rules.sticky.as_ref())
                && let Some(task) = task.filter(|task| Some(*task) != preferred)
            {
                sticky::set(cookie, service, task, response.headers_mut());
            }
            response
        }
    };
    if rules.is_some_and(|rules| rules.is_private()) {
        caching::mark_private(response.headers_mut());
    }
    if is_preview {
        gate::forbid_indexing(response.headers_mut());
    }
    if let Some(question) = admitted {
        guard(client, *question, &mut response);
    }
    Ok(response)
}

/// Lets the response, or its tunnel, end with the access of the visitor.
fn guard(client: &Client, question: Question, response: &mut Response<Content>) {
    gate::remove_own_cookies(response.headers_mut());
    let withdrawn = question.withdrawn(client.proxy.clone());
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let mut tunnel = client.tunnel.lock();
        *tunnel = tunnel
            .take()
            .map(|open| futures::future::select(open, withdrawn).map(drop).boxed());
    } else {
        let content = std::mem::take(response.body_mut());
        *response.body_mut() = Content::Guarded(Box::new(content), withdrawn);
    }
}

/// Also returns the task that has answered, unless the node repeats a constant response.
async fn ask_service(
    client: &Client,
    visitor: Visitor<'_>,
    recipient: Recipient,
    coding: Coding,
    mut target: Target,
    mut head: Parts,
    body: Upload,
) -> Result<(Response<Content>, Option<TaskId>), Refusal> {
    let Recipient {
        service,
        strip,
        preferred,
        person,
    } = recipient;
    let upgrade = headers::upgrade(&head.headers).zip(head.extensions.remove::<OnUpgrade>());
    let (constants, is_plain) = (
        &client.proxy.constants,
        upgrade.is_none() && body.is_end_stream(),
    );
    let key = Key::of(service, &target, &head, coding).filter(|_| is_plain);
    if let Some(key) = &key
        && let Some(response) = constants.find(key, &client.proxy.switch.routes())
    {
        return Ok((response, None));
    }

    let version = match service.protocol {
        _ if upgrade.is_some() => HttpVersion::Http1,
        Some(version) => version,
        None if headers::is_grpc(&head.headers) => HttpVersion::Http2,
        None => HttpVersion::Http1,
    };

    let prefix = strip.map(|prefix| target.strip(&prefix)).transpose()?;
    rewrite(&mut head, visitor.header, target, version).map_err(|_| Refusal::InvalidHost)?;
    if let Some(prefix) = prefix {
        head.headers.insert(headers::FORWARDED_PREFIX, prefix);
    }
    if let Some(person) = person {
        head.headers.extend(HeaderMap::clone(&person));
    }
    if let Some((protocol, _)) = &upgrade {
        headers::set_upgrade(&mut head.headers, protocol.clone());
    }

    announce_length(&mut head, &body);

    let upstream = Upstream {
        proxy: &client.proxy,
        client: visitor.address,
        share: visitor.share,
        target: service,
        version,
        preferred,
        waiting_for: &[],
    };
    let response = upstream.send(Request::from_parts(head, body)).await?;
    let task = response.body().task();
    let mut response = response.map(Content::Task);
    *response.version_mut() = Version::default();
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let (_, of_client) = upgrade.ok_or(Refusal::TaskFailed)?;
        tunnel::prepare(client, of_client, &mut response);
    } else {
        headers::remove_hop_by_hop(response.headers_mut());
    }
    Ok((constants.pass(key, coding, response).await?, Some(task)))
}

/// Returns the service, unless all weights are 0, and the rules of the route.
fn choose_service(
    proxy: &Proxy,
    target: &Target,
    request: &HeaderMap,
) -> Result<(Option<Recipient>, Rules), Refusal> {
    let table = proxy.switch.routes();
    let route = table
        .http
        .find(&target.host, target.path.path())
        .ok_or_else(|| no_route(proxy, target))?;

    if table.http.has_paths(&target.host) && is_ambiguous(target, route, &table.http) {
        return Err(Refusal::InvalidPath);
    }

    let rules = table.http.rules(&target.host, route).cloned();
    let cookie = rules.as_ref().and_then(|rules| rules.sticky.as_ref());
    let session = cookie.and_then(|cookie| sticky::find(cookie, request, route, &table));
    let service = match (session, &route.targets[..]) {
        (Some((service, _)), _) => Some(service),
        (None, [(only, _)]) => Some(*only),
        _ => route.target(proxy.weighted_requests.fetch_add(1, Ordering::Relaxed)),
    };
    let recipient = service.map(|service| Recipient {
        service,
        strip: table
            .http
            .strip(&target.host, route, service.service)
            .map(str::to_owned),
        preferred: session.map(|(_, task)| task),
        person: None,
    });
    let gated = rules
        .as_ref()
        .and_then(|rules| rules.access)
        .map(|_| route.path.clone());
    Ok((recipient, (rules, gated)))
}

/// Whether the task could take the path for one outside its route, as with `/public/../admin` or `/%61dmin`.
fn is_ambiguous(target: &Target, route: &PathRoute, table: &HttpTable) -> bool {
    let Some(path) = target.lenient_path() else {
        return false;
    };

    let other = table.find(&target.host, &path);
    target.has_parent_segment() || other.is_some_and(|other| other.path.len() > route.path.len())
}

fn rewrite(
    head: &mut Parts,
    address: &HeaderValue,
    target: Target,
    version: HttpVersion,
) -> http::Result<()> {
    let authority = HeaderValue::from_str(target.authority.as_str())?;
    headers::forward(&mut head.headers, address, authority.clone());

    match version {
        HttpVersion::Http1 => {
            head.version = Version::HTTP_11;
            head.headers.insert(HOST, authority);
            head.uri = target.path.into();
        }
        HttpVersion::Http2 => {
            head.version = Version::HTTP_2;
            let origin = Uri::builder()
                .scheme(Scheme::HTTPS)
                .authority(target.authority);
            head.uri = origin.path_and_query(target.path).build()?;
        }
    }
    Ok(())
}

/// Writes the length that this node has understood, so that the task cannot understand another one.
fn announce_length(head: &mut Parts, body: &Upload) {
    let had_length = head.headers.remove(CONTENT_LENGTH).is_some();
    if body.is_end_stream() && !had_length {
        return;
    }

    if let Some(length) = body.size_hint().exact() {
        head.headers.insert(CONTENT_LENGTH, length.into());
    } else if head.version == Version::HTTP_11 {
        // Without this header, hyper would drop the body of a `GET`.
        head.headers
            .insert(TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
    }
}
