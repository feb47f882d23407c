//! The HTTP server of a task. It accepts connections on the addresses of the task, admits requests,
//! and passes them to the instances.
//!
//! An idle connection holds no permit. A draining server answers the requests that were sent, asks
//! its clients to connect again, and closes. WASI has no field for the address of a client, so the
//! server appends it to the header that proxies use.
mod activity;
mod body;
mod closing;
mod connections;
mod lag;

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;

use futures::channel::oneshot;
use http::header::{CONNECTION, CONTENT_TYPE, HOST};
use http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use minicloud_core::task::Exit;
use minicloud_net::{Accepted, ServerListener, client_of};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};
use wasmtime_wasi_http::Error;

use crate::admission::Admission;
use crate::command::Ready;
use crate::component::{Component, ComponentKind, WasiVersion};
use crate::cpu_scheduler::Turn;
use crate::error::EngineError;
use crate::instance::{self, Instances, Job};
use crate::limits::{
    DRAIN_LINGER, HTTP_BACKLOG, HTTP_BUFFER_BYTES_MAX, HTTP_FULL_CHECK_INTERVAL, HTTP_IDLE_TIMEOUT,
    HTTP_LAG_CHECK_INTERVAL,
};
use crate::store::TaskContext;
use activity::Activity;
use body::{Content, RequestBody, ResponseBody};
use connections::Connections;

/// The origin of a request: the addresses that the client claims, followed by its real address.
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

type Request = http::Request<RequestBody>;

/// What the connections of a task share.
struct Server {
    context: Arc<TaskContext>,
    admission: Arc<Admission>,
    instances: Instances,
    draining: watch::Receiver<bool>,
}

/// Serve until `draining` turns true and all connections are done, or until no instance can be had
/// any more.
pub async fn run(
    context: Arc<TaskContext>,
    component: Component,
    admission: Arc<Admission>,
    mut draining: watch::Receiver<bool>,
    ready: Ready,
) -> Exit {
    let mut keepers = JoinSet::new();
    let started = start(&context, component, &mut keepers).await;
    let (listener, instances) = match started {
        Ok(started) => started,
        Err(error) => {
            ready.send(Err(error)).ok();
            return Exit::Stopped;
        }
    };
    let server = Arc::new(Server {
        context,
        admission,
        instances,
        draining: draining.clone(),
    });
    ready.send(Ok(())).ok();

    let mut connections = Connections::new(server.context.net.clone());
    let mut lag_check = interval(HTTP_LAG_CHECK_INTERVAL);
    lag_check.set_missed_tick_behavior(MissedTickBehavior::Delay);

    loop {
        let has_room = connections.make_room();
        if !has_room {
            listener.close_revoked();
        }

        tokio::select! {
            accepted = listener.accept(), if has_room => match accepted {
                Ok(connection) => connections.spawn(|activity| server.clone().serve(connection, activity)),
                // The network is gone: the task was detached.
                Err(_) => break,
            },
            () = tokio::time::sleep(HTTP_FULL_CHECK_INTERVAL), if !has_room => {}
            _ = lag_check.tick(), if !connections.is_empty() => {
                connections.close_slowest(server.admission.counts().queued as usize);
            }
            Some(()) = connections.join_next() => {}
            Some(ended) = keepers.join_next() => return ended_instance(ended),
            _ = draining.wait_for(|draining| *draining) => break,
        }
    }

    // What was connected before the routes changed is still served; what comes now goes elsewhere.
    listener.refuse();
    while let Ok(Some(connection)) = listener.try_accept() {
        connections.spawn(|activity| server.clone().serve(connection, activity));
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
    Exit::Stopped
}

/// Listen, and have an instance that runs.
async fn start(
    context: &Arc<TaskContext>,
    component: Component,
    keepers: &mut JoinSet<Exit>,
) -> Result<(ServerListener, Instances), EngineError> {
    let turn = Turn::new();
    let instances = match component.kind() {
        ComponentKind::Http(WasiVersion::P3) => {
            let (jobs, receiver) = mpsc::unbounded_channel();
            let (started, starting) = oneshot::channel();
            let keeper =
                instance::keep(context.clone(), component, turn.clone(), receiver, started);
            keepers.spawn(context.scheduler.run(turn, keeper));
            starting.await.unwrap_or(Err(EngineError::Closed))?;
            Instances::Kept(jobs)
        }
        ComponentKind::Http(WasiVersion::P2) => {
            let check = instance::check(context.clone(), component.clone(), turn.clone());
            context.scheduler.run(turn, check).await?;
            Instances::fresh(context.clone(), component)
        }
        ComponentKind::Command(_) => return Err(EngineError::NothingToRun),
    };

    let port = context.spec.http_port;
    let address = SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
    let listener = context
        .net
        .listen(address, HTTP_BACKLOG)
        .map_err(|error| EngineError::Listen { port, error })?;
    Ok((listener.for_server(), instances))
}

fn ended_instance(ended: Result<Exit, tokio::task::JoinError>) -> Exit {
    match ended {
        Ok(exit) => exit,
        Err(error) if error.is_panic() => crate::trap::host_panicked(error.into_panic().as_ref()),
        Err(_) => Exit::Stopped,
    }
}

impl Server {
    async fn serve(self: Arc<Self>, connection: Accepted, activity: Activity) {
        let aborted = connection.aborted();
        tokio::select! {
            biased;
            () = self.serve_requests(connection, activity) => {}
            () = aborted => {}
        }
    }

    async fn serve_requests(self: Arc<Self>, connection: Accepted, activity: Activity) {
        let mut draining = self.draining.clone();
        let client = connection.remote().ip().to_canonical();
        let connection = activity.watch(connection, self.context.net.clone());

        let service = service_fn(move |mut request: http::Request<Incoming>| {
            let server = self.clone();
            append_client(request.headers_mut(), client);
            let request = request.map(|incoming| RequestBody::new(incoming, activity.in_use()));

            let _in_use = activity.in_use();
            async move {
                let response = server.answer(client, request).await;
                Ok::<_, Infallible>(response.map(|content| ResponseBody { content, _in_use }))
            }
        });

        let serving = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(HTTP_IDLE_TIMEOUT)
            .max_buf_size(HTTP_BUFFER_BYTES_MAX)
            .serve_connection(TokioIo::new(connection), service);
        let mut serving = pin!(serving);

        // How a connection ends, well or not, concerns its client only.
        tokio::select! {
            _ = &mut serving => return,
            _ = draining.wait_for(|draining| *draining) => {}
        }
        tokio::select! {
            _ = &mut serving => return,
            () = tokio::time::sleep(DRAIN_LINGER) => {}
        }
        serving.as_mut().graceful_shutdown();
        serving.await.ok();
    }

    async fn answer(&self, client: IpAddr, request: Request) -> Response<Content> {
        let mut response = match self.answer_admitted(client, request).await {
            Ok(response) => response,
            Err(refusal) => refusal.response(),
        };
        if *self.draining.borrow() {
            response
                .headers_mut()
                .insert(CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }

    async fn answer_admitted(
        &self,
        client: IpAddr,
        request: Request,
    ) -> Result<Response<Content>, Refusal> {
        let request = with_authority(request, &self.context.spec.hostname)?;
        let permit = self.admission.enter(client_of(client)).await;
        let permit = Arc::new(permit.map_err(|_| Refusal::QueueFull)?);

        let (answer, answered) = oneshot::channel();
        let request = request.map(|body| body.map_err(Error::from).boxed_unsync());
        self.instances.hand_over(Job {
            request,
            answer,
            permit: permit.clone(),
        });

        match answered.await {
            Ok(Ok(response)) => Ok(response.map(|body| Content::Guest {
                body,
                permit: Some(permit),
            })),
            Ok(Err(error)) => Err(Refusal::Error(error.root_cause().to_string())),
            Err(oneshot::Canceled) => Err(Refusal::Trapped),
        }
    }
}

fn append_client(headers: &mut HeaderMap, client: IpAddr) {
    let mut addresses = Vec::new();
    for claimed in headers.get_all(FORWARDED_FOR) {
        addresses.extend_from_slice(claimed.as_bytes());
        addresses.extend_from_slice(b", ");
    }
    addresses.extend_from_slice(client.to_string().as_bytes());
    let addresses = HeaderValue::from_bytes(&addresses)
        .expect("header values and an address make a header value");
    headers.insert(FORWARDED_FOR, addresses);
}

/// Guests see an absolute URI; a client that names no host means this task.
fn with_authority(request: Request, hostname: &str) -> Result<Request, Refusal> {
    let (mut parts, body) = request.into_parts();
    let mut uri = parts.uri.into_parts();
    if uri.authority.is_none() {
        let host = match parts.headers.get(HOST) {
            Some(host) => host.as_bytes(),
            None => hostname.as_bytes(),
        };
        uri.authority = Some(host.try_into().map_err(|_| Refusal::BadRequest)?);
    }
    uri.scheme = Some(http::uri::Scheme::HTTP);
    uri.path_and_query
        .get_or_insert(http::uri::PathAndQuery::from_static("/"));
    parts.uri = http::Uri::from_parts(uri).map_err(|_| Refusal::BadRequest)?;
    Ok(http::Request::from_parts(parts, body))
}

/// An answer that the host gives in place of the guest.
enum Refusal {
    BadRequest,
    QueueFull,
    Trapped,
    Error(String),
}

impl Refusal {
    fn response(self) -> Response<Content> {
        let (status, text) = match self {
            Refusal::BadRequest => (StatusCode::BAD_REQUEST, "invalid Host header\n".to_owned()),
            Refusal::QueueFull => (
                StatusCode::SERVICE_UNAVAILABLE,
                "too many requests wait for this task\n".to_owned(),
            ),
            Refusal::Trapped => (
                StatusCode::INTERNAL_SERVER_ERROR,
                "the component trapped; see the log of its task\n".to_owned(),
            ),
            Refusal::Error(cause) => (
                StatusCode::INTERNAL_SERVER_ERROR,
                format!("the component failed: {cause}\n"),
            ),
        };
        let mut response = Response::new(Content::Host(Some(text.into())));
        *response.status_mut() = status;
        response.headers_mut().insert(
            CONTENT_TYPE,
            HeaderValue::from_static("text/plain; charset=utf-8"),
        );
        response
    }
}
