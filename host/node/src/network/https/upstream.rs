//! Sends a request to the least loaded task of a service.
//!
//! A task can close a pooled connection at any moment. A request is then sent again if it has not left the
//! node. If it has, it is repeated once, and only if it is idempotent and has no body.
use std::sync::Arc;

use http::{Request, Response};
use http_body::Body;
use minicloud_core::http_table::HttpTarget;
use minicloud_core::spec::HttpVersion;
use minicloud_net::Lease;
use tracing::debug;

use super::connection::Client;
use super::link::Link;
use super::pool::{Exchange, Key};
use super::refusal::Refusal;
use super::response_body::{Content, Download};
use super::source::Source;
use super::upload::Upload;
use crate::limits::HTTPS_ATTEMPTS_MAX;

pub(super) async fn send(
    client: &Client,
    target: HttpTarget,
    version: HttpVersion,
    request: Request<Upload>,
) -> Result<Response<Content>, Refusal> {
    let (head, body) = request.into_parts();
    let mut copy = (body.is_end_stream() && head.method.is_idempotent()).then(|| head.clone());
    let mut request = Request::from_parts(head, body);

    for attempt in 0..HTTPS_ATTEMPTS_MAX {
        let (mut link, exchange) = check_out(client, target, version, attempt).await?;
        request.body_mut().exchange = Some(exchange.clone());

        let sent = link.send(request, &client.share).await;
        let mut failure = match sent.ok_or(Refusal::TaskFailed)? {
            Ok(response) => {
                let (head, body) = response.into_parts();
                let download = Download::new(Source::new(body, head.version), link, exchange);
                return Ok(Response::from_parts(head, Content::Task(download)));
            }
            Err(failure) => failure,
        };
        debug!(service = %target.service, error = %failure.error(), "a request to a task failed");
        if !failure.error().is_user() {
            exchange.close_siblings();
        }

        request = match failure.take_message() {
            Some(unsent) => unsent,
            None => Request::from_parts(copy.take().ok_or(Refusal::TaskFailed)?, Upload::default()),
        };
    }
    Err(Refusal::TaskFailed)
}

/// Only the first attempt uses a pooled link, because other tasks may have closed theirs too.
async fn check_out(
    client: &Client,
    target: HttpTarget,
    version: HttpVersion,
    attempt: usize,
) -> Result<(Link, Arc<Exchange>), Refusal> {
    let (switch, pool) = (&client.proxy.switch, &client.proxy.pool);
    let key = |task| Key {
        service: target.service,
        task,
        port: (!target.follows_http_port).then_some(target.port),
        version,
    };

    let take_pooled = |lease: &mut Option<Lease>| {
        let key = key(lease.as_ref().filter(|_| attempt == 0)?.task);
        let link = pool.take(key, &client.share)?;
        Some((link, pool.exchange(key, lease.take()?)))
    };

    let mut lease = switch.routes().lease(target.service);
    if let Some(pooled) = take_pooled(&mut lease) {
        return Ok(pooled);
    }

    // Boxed, so that most requests have small futures.
    Box::pin(async move {
        let turn = client.proxy.connect_queues.wait_for_turn(target).await;
        if let Some(pooled) = take_pooled(&mut lease) {
            return Ok(pooled);
        }

        let _turn = turn.ok_or(Refusal::NoTask)?;
        let chosen = lease.map(|lease| lease.task);
        let connecting = switch.connect_http_target(target, version, chosen);
        let (connection, lease) = connecting.await.map_err(|_| Refusal::NoTask)?;

        let link = Link::open(connection, version, &client.share).await;
        let link = link.map_err(|_| Refusal::TaskFailed)?;
        Ok((link, pool.exchange(key(lease.task), lease)))
    })
    .await
}
