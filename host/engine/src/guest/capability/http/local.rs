//! Sends a request to a task on this node. See [`crate::local_http`].
use std::future::ready;

use futures::channel::oneshot;
use http::header::{CONTENT_LENGTH, EXPECT, TRAILER};
use http::{Method, Request, Response};
use http_body::Body;
use minicloud_net::{Choice, Connection, NetError, Offer, TaskNet};
use wasmtime_wasi_http::{Error, WasiBody};

use super::timeouts::Timeouts;
use super::{Io, Sent, await_response};
use crate::limits::HTTP_HEAD_BYTES_UNDER_PRESSURE;
use crate::local_http::{
    BodyWriter, HEADERS_MAX, PipeBody, RequestHead, ResponseHead, content_length, head_bytes,
};

/// A request whose head is offered to its target.
pub(super) struct LocalRequest {
    offer: Offer,
    answer: oneshot::Receiver<Result<ResponseHead, Error>>,
}

impl LocalRequest {
    /// Returns `None` if the request needs a feature or a limit of HTTP/1.
    pub(super) fn new(request: &Request<WasiBody>, net: &TaskNet) -> Option<LocalRequest> {
        let headers = request.headers();
        if request.method() == Method::CONNECT
            || headers.contains_key(EXPECT)
            || headers.contains_key(TRAILER)
            || headers.len() > HEADERS_MAX
            || request_bytes(request) > HTTP_HEAD_BYTES_UNDER_PRESSURE
        {
            return None;
        }

        let mut headers = headers.clone();
        if let Some(length @ 1..) = body_length(request) {
            headers
                .entry(CONTENT_LENGTH)
                .or_insert_with(|| length.into());
        }

        let (sender, answer) = oneshot::channel();
        let offer = Offer::of_head(RequestHead {
            method: request.method().clone(),
            uri: request.uri().clone(),
            headers,
            has_body: has_body(request),
            account: net.buffers().clone(),
            answer: sender,
        });
        Some(LocalRequest { offer, answer })
    }

    /// Fails if an earlier attempt has failed after its target had taken the head.
    pub(super) async fn connect(
        &self,
        net: &TaskNet,
        choice: Choice,
    ) -> Result<Connection, NetError> {
        if self.is_taken() {
            return Err(NetError::Reset);
        }
        net.connect_offering(choice, &self.offer).await
    }

    pub(super) fn is_taken(&self) -> bool {
        self.offer.is_taken()
    }

    /// Sends the body, and returns the response when its head has arrived. The target must have taken the offer.
    pub(super) async fn exchange(
        self,
        connection: Connection,
        request: Request<WasiBody>,
        timeouts: Timeouts,
    ) -> Sent {
        let (reader, writer) = connection.into_split();
        writer.count(request_bytes(&request));

        let sending: Io = if has_body(&request) {
            let length = body_length(&request);
            Box::new(BodyWriter(writer).send(request.into_body(), length, |_| {}))
        } else {
            drop(request);
            Box::new(ready(Ok(())))
        };

        let (head, sending) = await_response(self.answer, sending, timeouts.first_byte).await?;
        let head = head.map_err(|_| Error::ConnectionTerminated)??;
        reader.count(head_bytes(&head.headers));

        let mut response = Response::new(timeouts.limit_pauses(PipeBody(reader)));
        *response.status_mut() = head.status;
        *response.headers_mut() = head.headers;
        Ok((response, sending))
    }
}

fn request_bytes(request: &Request<WasiBody>) -> usize {
    let path = request.uri().path_and_query();
    path.map_or(0, |path| path.as_str().len()) + head_bytes(request.headers())
}

fn body_length(request: &Request<WasiBody>) -> Option<u64> {
    content_length(request.headers()).or(request.body().size_hint().exact())
}

/// As in hyper, `GET` and `HEAD` have a body only if its length is known.
fn has_body(request: &Request<WasiBody>) -> bool {
    match body_length(request) {
        Some(length) => length > 0,
        None => {
            !matches!(*request.method(), Method::GET | Method::HEAD)
                && !request.body().is_end_stream()
        }
    }
}
