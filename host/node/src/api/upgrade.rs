//! Requests whose connection becomes a raw stream.
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use minicloud_client::UPGRADE_PROTOCOL;

use super::error::ApiError;

/// Checks that the client expects a raw stream.
pub(super) fn check(request: &Request) -> Result<(), ApiError> {
    let protocol = request.headers().get(header::UPGRADE);
    if protocol.is_none_or(|protocol| protocol != UPGRADE_PROTOCOL) {
        return Err(ApiError::invalid(format!(
            "this request opens a raw stream: add the header 'upgrade: {UPGRADE_PROTOCOL}'"
        )));
    }
    Ok(())
}

/// Returns the response after which the raw stream begins.
pub(super) fn response() -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let headers = response.headers_mut();
    headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(header::UPGRADE, HeaderValue::from_static(UPGRADE_PROTOCOL));
    response
}
