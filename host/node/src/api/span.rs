//! Runs each request of the API in a span, so that the log says which request has caused a line.
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use tracing::{Instrument, debug, debug_span};

/// The span lacks the query, which can contain secrets.
pub(super) async fn in_span(request: Request, next: Next) -> Response {
    let span = debug_span!("api", method = %request.method(), path = ?request.uri().path());
    let response = next.run(request).instrument(span.clone()).await;

    span.in_scope(|| debug!(status = response.status().as_u16(), "answered a request"));
    response
}
