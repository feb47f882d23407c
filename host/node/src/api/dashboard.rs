//! Serves the dashboard to browsers: its files, and a part of the API for those who have a session.
//!
//! ```text
//! the port for metrics, from this machine -+
//! the host name of the dashboard ----------+-> a worker passes it on -> a manager answers
//! the tunnel of `minicloud dashboard` -----+
//! ```
//!
//! The session is a token in the header `authorization`. No other page can make a browser send that header, so
//! neither a forged request nor a name that resolves to this machine gains anything.
pub(super) mod endpoints;
mod page;
pub(super) mod session;

use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use http_body_util::{BodyExt, Limited};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use minicloud_node_network::https;
use minicloud_node_network::limits::DASHBOARD_BODY_BYTES_MAX;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use tokio::io::{AsyncRead, AsyncWrite};
use tracing::debug;

use super::access::Caller;
use super::error::ApiError;
use super::{RemoteApi, Shared, State, forward, sign_in, upgrade};
use crate::limits::DASHBOARD_IDLE_TIMEOUT;
pub use page::Page;

/// The address of the browser, in a request that a worker passes on. It is only used for the audit log.
const CLIENT_HEADER: HeaderName = HeaderName::from_static("x-minicloud-client");

/// How a request has reached this node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    /// From this machine, or through the tunnel of a user.
    Direct,
    /// At the host name of the dashboard, whose key every node for routes has.
    Host,
    /// From a worker.
    Relayed,
}

/// Cloning is cheap.
#[derive(Clone)]
pub(super) struct Dashboard {
    pub shared: Arc<Shared>,
    pub router: Router,
}

/// Answers the requests that workers pass on.
pub(crate) struct DashboardService(pub Arc<RemoteApi>);

impl Dashboard {
    pub(super) async fn answer(self, request: Request, client: IpAddr, way: Way) -> Response {
        let mut request =
            request.map(|body| Body::new(Limited::new(body, DASHBOARD_BODY_BYTES_MAX)));
        let mut response = if self.shared.cluster.get().is_none() {
            let client =
                HeaderValue::try_from(client.to_string()).expect("an address is a header value");
            request.headers_mut().insert(CLIENT_HEADER, client);
            forward::to_manager(&self.shared, StreamKind::Dashboard, request).await
        } else if sign_in::has_path(request.uri().path()) {
            sign_in::answer(self.shared, request.into_parts().0, client).await
        } else if request.uri().path().starts_with("/v1/") {
            session::answer(self, request, client, way).await
        } else {
            page::answer(self.shared.page, &request)
        };
        page::protect(response.headers_mut());
        response
    }
}

impl RemoteApi {
    /// Returns what answers for the host name of the dashboard.
    pub(crate) fn for_routes(self: Arc<Self>) -> https::Dashboard {
        // The threads of routes may stop before those of the node.
        let runtime = tokio::runtime::Handle::current();
        Box::new(move |request, client| {
            let answering = self.dashboard().map(|dashboard| {
                runtime.spawn(dashboard.answer(request.map(Body::from), client, Way::Host))
            });
            Box::pin(async move {
                let response = match answering {
                    Some(answering) => answering.await.ok(),
                    None => None,
                };
                let unavailable =
                    || ApiError::unavailable("this node is starting or stopping").into_response();
                response
                    .unwrap_or_else(unavailable)
                    .map(|body| body.map_err(io::Error::other).boxed_unsync())
            })
        })
    }
}

#[async_trait]
impl StreamService for DashboardService {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        // Two nodes that take each other for managers would pass a request back and forth.
        let Some(dashboard) = self
            .0
            .dashboard()
            .filter(|dashboard| dashboard.shared.cluster.get().is_some())
        else {
            return;
        };
        let answer = move |request: Request| {
            let named = request.headers().get(CLIENT_HEADER);
            let named = named.and_then(|client| client.to_str().ok()?.parse().ok());
            dashboard
                .clone()
                .answer(request, named.unwrap_or(peer.address.ip()), Way::Relayed)
        };
        serve_http(stream, answer).await;
    }
}

#[utoipa::path(
    post,
    path = "/v1/dashboard/connect",
    security(("user" = ["viewer"])),
    operation_id = "connect_dashboard",
    tag = "monitoring",
    summary = "Open a raw stream on which this manager serves the dashboard",
    responses((status = 101, description = "The connection is now the raw stream"), ApiError)
)]
pub(super) async fn connect(api: State, request: Request) -> Result<Response, ApiError> {
    upgrade::check(&request)?;
    api.cluster()?;
    let dashboard = api
        .remote
        .dashboard()
        .ok_or_else(|| ApiError::unavailable("this node is stopping"))?;
    let client = match api.caller {
        Caller::User(_, address) => address.ip(),
        _ => Ipv4Addr::LOCALHOST.into(),
    };

    let upgrading = hyper::upgrade::on(request);
    crate::spawn(api.ending.clone().run_until_cancelled_owned(async move {
        if let Ok(upgraded) = upgrading.await {
            serve_http(TokioIo::new(upgraded), move |request| {
                dashboard.clone().answer(request, client, Way::Direct)
            })
            .await;
        }
    }));
    Ok(upgrade::response())
}

/// Serves one connection by HTTP/1.
pub(super) async fn serve_http<F>(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: impl Fn(Request) -> F,
) where
    F: Future<Output = Response>,
{
    let service =
        service_fn(move |request| answer(request.map(Body::new)).map(Ok::<_, Infallible>));
    let serving = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(DASHBOARD_IDLE_TIMEOUT)
        .max_buf_size(DASHBOARD_BODY_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    if let Err(error) = serving.await {
        debug!(%error, "a connection for the dashboard or for metrics has ended early");
    }
}
