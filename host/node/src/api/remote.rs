//! Serves the API over the network: to users, and to workers that pass requests on.
//!
//! Each stream is one HTTP/1.1 connection. The link of a user is closed when the access of the user changes,
//! which also ends logs, consoles and all other open streams.
use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use minicloud_core::access::User;
use minicloud_node_base::client_limit::{ClientLimit, Permit};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::users::{Unverified, UserCertificate, UserService};
use minicloud_node_transport::{BoxStream, CloseCode, Link, Peer};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{interval, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower_service::Service;
use tracing::debug;

use super::Shared;
use super::access::Origin;
use super::dashboard::Dashboard;
use crate::limits::{
    API_DRAIN_MAX, API_FIRST_BYTE_TIMEOUT, USER_API_START_WAIT, USER_CHECK_INTERVAL,
    USER_CONNECTIONS_MAX, USER_LOGIN_TIMEOUT,
};

/// The router of the node exists before its API. A user waits a moment for it, and then tries another manager.
pub(crate) struct RemoteApi {
    api: Mutex<Option<(Arc<Shared>, Router)>>,
    /// Cancelled when the API has been there.
    started: CancellationToken,
    connections: ClientLimit,
}

impl RemoteApi {
    pub(crate) fn new() -> RemoteApi {
        RemoteApi {
            api: Mutex::default(),
            started: CancellationToken::new(),
            connections: ClientLimit::new(USER_CONNECTIONS_MAX),
        }
    }

    pub(super) fn set(&self, api: Option<(Arc<Shared>, Router)>) {
        *self.api.lock() = api;
        self.started.cancel();
    }

    pub(super) fn dashboard(&self) -> Option<Dashboard> {
        let (shared, router) = self.api.lock().clone()?;
        Some(Dashboard { shared, router })
    }

    async fn serve_user(&self, link: &dyn Link, client: Unverified) -> Option<()> {
        let permit = self.connections.admit(link.remote_address().ip())?;
        timeout(USER_API_START_WAIT, self.started.cancelled())
            .await
            .ok()?;
        let (shared, router) = self.api.lock().clone()?;
        let cluster = shared.cluster.get()?;

        let certificate = verify(&cluster, client).await;
        if certificate.is_some() {
            link.trust_user();
        }
        let (first_seen, seen) = watch::channel(None);
        let origin = Origin::Network {
            address: link.remote_address(),
            certificate,
            first_seen,
        };

        let requests = TaskTracker::new();
        let serving = async {
            let accepting = async {
                while let Ok(stream) = link.accept().await {
                    requests.spawn(serve_stream(stream, router.clone(), origin.clone()));
                }
            };
            tokio::select! {
                () = accepting => {}
                () = cluster.ended() => {}
                () = shared.ending.cancelled() => {}
            }

            // One of the requests may be the one that stops or demotes this node.
            requests.close();
            timeout(API_DRAIN_MAX, requests.wait()).await.ok()
        };
        tokio::select! {
            served = serving => served,
            ended = access_ends(&shared, &cluster, seen, &permit) => ended,
            () = permit.revoked() => None,
        }
    }
}

#[async_trait]
impl UserService for RemoteApi {
    async fn serve(&self, link: Arc<dyn Link>, client: Unverified) {
        self.serve_user(&*link, client).await;
        link.close(CloseCode::Shutdown, "the manager has ended the connection");
    }
}

#[async_trait]
impl StreamService for RemoteApi {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        let api = self.api.lock().clone();
        if let Some((_, router)) = api {
            serve_stream(stream, router, Origin::Worker(peer.node)).await;
        }
    }
}

async fn verify(cluster: &Cluster, client: Unverified) -> Option<UserCertificate> {
    let certificate = client.0?;
    let mut state = cluster.state();
    if state.user_authority().is_none() {
        state = cluster.read().await.ok()?;
    }
    UserCertificate::verify(state.user_authority()?, &certificate)
}

async fn serve_stream(stream: BoxStream, router: Router, origin: Origin) {
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(origin.clone());
        router.clone().call(request)
    });
    let serving = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(API_FIRST_BYTE_TIMEOUT)
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades();
    if let Err(error) = serving.await {
        debug!(%error, "a request over the network has ended early");
    }
}

/// Returns when the connection must end. A manager that is cut off cannot know, so it ends it too.
async fn access_ends(
    shared: &Shared,
    cluster: &Cluster,
    mut seen: watch::Receiver<Option<Arc<User>>>,
    permit: &Permit,
) -> Option<()> {
    let authenticated = timeout(USER_LOGIN_TIMEOUT, seen.wait_for(Option::is_some)).await;
    let user = authenticated.ok()?.ok()?.clone()?;
    permit.establish();

    let (mut changes, mut checks) = (cluster.changes(), interval(USER_CHECK_INTERVAL));
    checks.reset();
    loop {
        let state = cluster.state();
        let now = state.users.get(&user.id)?;
        if !user.has_access_of(now) || now.has_expired(shared.clock.now()) {
            return None;
        }

        tokio::select! {
            _ = changes.changed() => {}
            _ = checks.tick() => drop(cluster.read().await.ok()?),
        }
    }
}
