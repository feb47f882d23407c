//! The port for metrics. Programs on this machine also get the dashboard there.
//!
//! A port that is in use never stops the node. The node reports it in `minicloud info`, and tries again.
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use minicloud_node_base::client_limit::ClientLimit;
use minicloud_node_monitor::limits::{METRICS_CONNECTIONS_MAX, METRICS_RETRY_DELAY};
use minicloud_node_monitor::metrics::Metrics;
use minicloud_node_transport::accept::accept;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::info;

use super::super::Shared;
use super::super::dashboard::{Dashboard, Way, serve_http};
use super::export;
use crate::manager::monitor::calculate;

pub(in crate::api) struct Port {
    address: SocketAddr,
    listener: Option<TcpListener>,
}

impl Port {
    pub(crate) async fn open(shared: &Shared, address: SocketAddr) -> Port {
        let listener = bind(shared, address).await;
        if listener.is_none() {
            info!(%address, "the port for metrics is not free; the node opens it as soon as it is");
        }
        Port { address, listener }
    }

    pub(super) async fn serve(mut self, shared: Arc<Shared>, dashboard: Dashboard) {
        let listener = loop {
            if let Some(listener) = self.listener {
                break listener;
            }
            sleep(METRICS_RETRY_DELAY).await;
            self.listener = bind(&shared, self.address).await;
        };

        let (limit, mut connections) = (ClientLimit::new(METRICS_CONNECTIONS_MAX), JoinSet::new());
        loop {
            while connections.try_join_next().is_some() {}
            let (stream, client) = accept("for metrics", || listener.accept()).await;
            let client = client.ip().to_canonical();
            let Some(permit) = limit.admit(client) else {
                continue;
            };

            let _ = stream.set_nodelay(true);
            let (shared, dashboard, revoked) =
                (shared.clone(), dashboard.clone(), permit.revoked());
            let serving = serve_http(stream, move |request| {
                permit.establish();
                answer(shared.clone(), dashboard.clone(), client, request)
            });
            connections.spawn(async move {
                tokio::select! {
                    () = serving => {}
                    () = revoked => {}
                }
            });
        }
    }
}

async fn bind(shared: &Shared, address: SocketAddr) -> Option<TcpListener> {
    let listener = TcpListener::bind(address).await;
    let status = match &listener {
        Ok(listener) => Ok(listener.local_addr().unwrap_or(address)),
        Err(error) => Err(format!("{address}: {error}")),
    };
    *shared.monitoring.port.lock() = Some(status);
    listener.ok()
}

async fn answer(
    shared: Arc<Shared>,
    dashboard: Dashboard,
    client: IpAddr,
    request: Request,
) -> Response {
    if request.uri().path() == "/metrics" && matches!(*request.method(), Method::GET | Method::HEAD)
    {
        let turn = shared.monitoring.scrapes.clone().lock_owned().await;
        let (metrics, _) = export::metrics(&shared).await;
        let text = calculate(move || (metrics.text(), turn).0).await;
        return ([(CONTENT_TYPE, Metrics::CONTENT_TYPE)], text).into_response();
    }

    // On a network, a session would travel without encryption.
    if !client.is_loopback() {
        return (StatusCode::NOT_FOUND, "no such path; see /metrics\n").into_response();
    }
    dashboard.answer(request, client, Way::Direct).await
}
