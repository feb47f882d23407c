//! Passes a request from the socket or the dashboard of a worker on to a manager, which decides whether the worker may make it.
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use minicloud_core::state::Role;
use minicloud_node_transport::{BoxStream, StreamKind};

use super::Shared;
use super::error::ApiError;

pub(super) async fn to_manager(api: &Shared, kind: StreamKind, request: Request) -> Response {
    let sending = async {
        let (mut sender, connection) = http1::handshake(TokioIo::new(open(api, kind).await?))
            .await
            .ok()?;
        crate::spawn(connection);
        sender.send_request(request).await.ok()
    };

    match sending.await {
        Some(response) => response.map(Body::new),
        None => ApiError::unavailable("no manager has answered this worker; see 'minicloud info'")
            .into_response(),
    }
}

async fn open(api: &Shared, kind: StreamKind) -> Option<BoxStream> {
    let view = api.session.view().borrow().clone();
    let nodes = view.nodes.values();
    let mut managers = Vec::from_iter(nodes.filter(|node| node.role == Role::Manager));
    managers.sort_by_key(|manager| !manager.live);

    for manager in managers {
        if let Ok(stream) = api.peers.open(manager.id, kind).await {
            return Some(stream);
        }
    }
    None
}
