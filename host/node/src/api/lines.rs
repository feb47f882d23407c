//! Streaming responses, which consist of lines with one JSON value each.
use std::convert::Infallible;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::StreamExt;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

/// The maximum number of lines that wait for a slow client.
const LINES_WAITING_MAX: usize = 64;

/// Returns a response with the lines that `send_lines` sends. It runs in its own Tokio task, and
/// waits if the client reads slowly.
pub(super) fn response<F>(send_lines: impl FnOnce(mpsc::Sender<Bytes>) -> F) -> Response
where
    F: Future<Output = ()> + Send + 'static,
{
    let (sender, lines) = mpsc::channel(LINES_WAITING_MAX);
    crate::spawn(send_lines(sender));

    let lines = ReceiverStream::new(lines).map(Ok::<Bytes, Infallible>);
    let content_type = [(header::CONTENT_TYPE, "application/x-ndjson")];
    (content_type, Body::from_stream(lines)).into_response()
}

/// Returns a line that contains `value` as JSON.
pub(super) fn line(value: &impl Serialize) -> Bytes {
    let mut bytes = serde_json::to_vec(value).expect("all types of the API can be written as JSON");
    bytes.push(b'\n');
    bytes.into()
}
