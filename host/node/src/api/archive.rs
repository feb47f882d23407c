//! Responses that are a tar archive, which can fail after its start.
use std::io;

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, TE, TRAILER};
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::{Stream, StreamExt};
use http_body_util::StreamBody;
use hyper::body::Frame;
use minicloud_client::ERROR_TRAILER;
use minicloud_client::types::{ErrorBody, ErrorKind};

/// An error must be the last of the pieces.
pub(super) fn response(
    request: &HeaderMap,
    pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
) -> Response {
    let accepts_trailers = request
        .get(TE)
        .is_some_and(|accepted| accepted == "trailers");
    let frames = pieces.map(move |piece| match piece {
        Ok(piece) => Ok(Frame::data(piece)),
        Err(error) => last_frame(error, accepts_trailers),
    });

    let headers = [
        (CONTENT_TYPE, "application/x-tar"),
        (TRAILER, ERROR_TRAILER),
    ];
    (headers, Body::new(StreamBody::new(frames))).into_response()
}

/// Returns the end of an incomplete response: a trailer with the error. Other clients would take
/// the response for complete, so their connection is closed instead.
fn last_frame(error: io::Error, accepts_trailers: bool) -> io::Result<Frame<Bytes>> {
    let body = ErrorBody {
        error: error.to_string(),
        kind: ErrorKind::Unavailable,
    };
    let value = HeaderValue::from_bytes(&serde_json::to_vec(&body)?);
    match value {
        Ok(value) if accepts_trailers => {
            let trailers = HeaderMap::from_iter([(HeaderName::from_static(ERROR_TRAILER), value)]);
            Ok(Frame::trailers(trailers))
        }
        _ => Err(error),
    }
}
