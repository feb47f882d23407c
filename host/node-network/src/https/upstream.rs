//! Sends a request to the least loaded task of a service, or to the task of its sticky session.
//!
//! A task can close a pooled connection at any moment. A request is then sent again if it has not left the
//! node. If it has, it is repeated once, and only if it is idempotent and has no body.
//!
//! Such a request also goes to a second task if the node of the first one is silent (see `liveness`). That
//! node may only be stalled, so the first attempt continues, and the first response wins.
pub(super) mod download;
mod error;
mod link;
pub(super) mod liveness;
pub(super) mod pool;
mod task_stream;

use std::convert::Infallible;
use std::error::Error;
use std::future::pending;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;

use futures::future::{BoxFuture, Either, select};
use futures::{FutureExt, TryFutureExt};
use http::request::Parts;
use http::{Request, Response};
use http_body::Body;
use minicloud_core::http_table::HttpTarget;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::spec::HttpVersion;
use minicloud_net::{Connection, Lease};
use tracing::debug;

use crate::https::Proxy;
use crate::https::bodies::source::Source;
use crate::https::bodies::upload::Upload;
use crate::https::fairness::share::Share;
use crate::https::refusal::Refusal;
use crate::limits::{HTTPS_ATTEMPTS_MAX, HTTPS_SILENT_NODES_MAX};
use download::Download;
use error::UpstreamError;
use link::Link;
use pool::{Exchange, Key};

type Answer = Result<Response<Download>, UpstreamError>;

/// The way of one request to the tasks of a service.
#[derive(Clone, Copy)]
pub(super) struct Upstream<'a> {
    pub proxy: &'a Proxy,
    pub client: IpAddr,
    pub share: &'a Share,
    pub target: HttpTarget,
    pub version: HttpVersion,
    /// The task that gets the request if it can.
    pub preferred: Option<TaskId>,
    /// The silent nodes that already have this request.
    pub waiting_for: &'a [NodeId],
}

/// A failed attempt.
struct Failure {
    error: UpstreamError,
    /// The request, if it has not left the node.
    unsent: Option<Box<Request<Upload>>>,
}

impl<'a> Upstream<'a> {
    /// Logs the cause of a refusal.
    pub(super) fn send(
        self,
        request: Request<Upload>,
    ) -> impl Future<Output = Result<Response<Download>, Refusal>> {
        self.try_in_turn(request).map_err(move |error| {
            error.log(self);
            error.refusal()
        })
    }

    /// The requests of a busy client wait for room in its `window`.
    fn try_in_turn(self, request: Request<Upload>) -> impl Future<Output = Answer> {
        let counted = self.share.count_request();
        let uncount = move |_: &Answer| drop(counted);
        if !self.share.is_busy() {
            return Either::Left(self.try_tasks(request)).inspect(uncount);
        }

        // Boxed, so that most requests have small futures.
        let waiting = Box::pin(async move {
            let service = self.target.service;
            let tasks = self.proxy.switch.routes().leasable_tasks(service);

            let window = self.proxy.windows.of(service, self.client);
            window.pass(tasks, self.try_tasks(request)).await
        });
        Either::Right(waiting).inspect(uncount)
    }

    async fn try_tasks(self, request: Request<Upload>) -> Answer {
        let (head, body) = request.into_parts();
        let mut copy = (body.is_end_stream() && head.method.is_idempotent()).then(|| head.clone());
        let mut request = Request::from_parts(head, body);

        let mut attempt = 0;
        loop {
            let (link, exchange) = self.check_out(attempt).await?;
            let node = exchange.node();
            let mut first = pin!(self.exchange(link, exchange, request));

            let sent = tokio::select! {
                biased;
                sent = &mut first => sent,
                () = self.proxy.liveness.until_silent(node) => {
                    match select(first, self.send_elsewhere(copy.clone(), node)).await {
                        Either::Left((Ok(response), _)) | Either::Right((Ok(response), _)) => Ok(response),
                        Either::Left((Err(_), second)) => return second.await,
                        Either::Right((Err(error), first)) => {
                            copy.take_if(|_| error.refusal() != Refusal::NoTask);
                            first.await
                        }
                    }
                }
            };

            let Failure { error, unsent } = match sent {
                Ok(response) => return Ok(response),
                Err(failure) => failure,
            };

            attempt += 1;
            if attempt == HTTPS_ATTEMPTS_MAX {
                return Err(error);
            }
            request = match unsent {
                Some(unsent) => *unsent,
                None => Request::from_parts(copy.take().ok_or(error)?, Upload::default()),
            };
        }
    }

    /// Sends the copy of a request to a task on another node than `silent`.
    fn send_elsewhere(self, copy: Option<Parts>, silent: NodeId) -> BoxFuture<'a, Answer> {
        Box::pin(async move {
            let waiting_for = &[self.waiting_for, &[silent]].concat();
            let head = copy.filter(|_| waiting_for.len() <= HTTPS_SILENT_NODES_MAX);
            let request =
                Request::from_parts(head.ok_or(UpstreamError::SilentNodes)?, Upload::default());

            let upstream = Upstream {
                waiting_for,
                ..self
            };
            upstream.try_tasks(request).await
        })
    }

    async fn exchange(
        self,
        mut link: Link,
        exchange: Arc<Exchange>,
        mut request: Request<Upload>,
    ) -> Result<Response<Download>, Failure> {
        request.body_mut().exchange = Some(exchange.clone());
        let sent = link.send(request, self.share).await;

        match sent {
            None => Err(Failure {
                error: UpstreamError::Closed,
                unsent: None,
            }),
            Some(Ok(response)) => {
                let (head, body) = response.into_parts();
                let download = Download::new(Source::new(body, head.version), link, exchange);
                Ok(Response::from_parts(head, download))
            }
            Some(Err(mut failure)) => {
                let error: &dyn Error = failure.error();
                debug!(service = %self.target.service, error, "a request to a task failed");
                if !failure.error().is_user() {
                    exchange.close_siblings();
                }

                let unsent = failure.take_message().map(Box::new);
                let error = UpstreamError::Exchange(failure.into_error());
                Err(Failure { error, unsent })
            }
        }
    }

    /// Only the first attempt uses a pooled link, because other tasks may have closed theirs too.
    async fn check_out(self, attempt: usize) -> Result<(Link, Arc<Exchange>), UpstreamError> {
        let pool = &self.proxy.pool;
        let take_pooled = |lease: &mut Option<Lease>| {
            let key = self.key(lease.as_ref().filter(|_| attempt == 0)?.task);
            let link = pool.take(key, self.share)?;
            Some((link, pool.exchange(key, lease.take()?)))
        };

        let mut lease = self.lease()?;
        if let Some(pooled) = take_pooled(&mut lease) {
            return Ok(pooled);
        }

        // Boxed, so that most requests have small futures.
        Box::pin(async move {
            let task = lease.as_ref().map(|lease| lease.task);
            if let Some(key) = task.filter(|_| attempt == 0).map(|task| self.key(task))
                && let Some(link) = pool.take_from_busy_client(key, self.share).await
                && let Some(lease) = lease.take()
            {
                return Ok((link, pool.exchange(key, lease)));
            }

            let queues = &self.proxy.connect_queues;
            let deadline = self
                .proxy
                .switch
                .routes()
                .ready_deadline(self.target.service);
            let turn = queues
                .wait_for_turn(self.target, self.client, deadline)
                .await;
            if let Some(pooled) = take_pooled(&mut lease) {
                return Ok(pooled);
            }

            let _turn = turn.ok_or(UpstreamError::Queue)?;
            let (connection, lease) = self.connect(lease).await?;

            let link = Link::open(connection, self.version, self.share).await;
            let link = link.map_err(UpstreamError::Handshake)?;
            Ok((link, pool.exchange(self.key(lease.task), lease)))
        })
        .await
    }

    /// A task on a silent node is the last choice, and no choice for a copy. Without a lease, the switch
    /// waits for a task.
    fn lease(self) -> Result<Option<Lease>, UpstreamError> {
        let (routes, service) = (self.proxy.switch.routes(), self.target.service);
        let silent = self.proxy.liveness.silent_nodes();
        if self.waiting_for.is_empty() {
            let preferred = self
                .preferred
                .and_then(|task| routes.lease_task(service, task));
            let lease = preferred.filter(|lease| !silent.contains(&lease.node));
            let lease = lease.or_else(|| routes.lease_except(service, &silent));
            return Ok(lease.or_else(|| routes.lease(service)));
        }

        let lease = routes.lease_except(service, &[&silent[..], self.waiting_for].concat());
        lease.map(Some).ok_or(UpstreamError::SilentNodes)
    }

    /// The switch tries other tasks if the chosen one does not accept. If its node is dead, the probes keep
    /// later requests from it.
    async fn connect(self, chosen: Option<Lease>) -> Result<(Connection, Lease), UpstreamError> {
        let (task, node) = chosen.map(|lease| (lease.task, lease.node)).unzip();
        let switch = &self.proxy.switch;
        let probing = async {
            if let Some(node) = node {
                self.proxy.liveness.until_silent(node).await;
            }
            pending::<Infallible>().await
        };

        let connected = tokio::select! {
            biased;
            connected = switch.connect_http_target(self.target, self.version, task) => connected,
            never = probing => match never {},
        };

        let (connection, lease) = connected.map_err(UpstreamError::Connect)?;
        if self.waiting_for.contains(&lease.node) {
            return Err(UpstreamError::SilentNodes);
        }
        Ok((connection, lease))
    }

    fn key(self, task: TaskId) -> Key {
        Key {
            service: self.target.service,
            task,
            port: (!self.target.follows_http_port).then_some(self.target.port),
            version: self.version,
        }
    }
}

#[cfg(test)]
mod tests;
