//! The bodies of requests and responses. Each one keeps its connection in use until it is dropped.
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use wasmtime_wasi_http::{Error, WasiBody};

use super::activity::InUse;
use crate::admission::Permit;

/// The body of a request. It records when the guest waits for the client.
pub struct RequestBody {
    incoming: Incoming,
    in_use: InUse,
}

/// The body of a response.
pub struct ResponseBody {
    pub content: Content,
    pub _in_use: InUse,
}

pub enum Content {
    /// The guest's response holds the permit of the request until its end.
    Guest {
        body: WasiBody,
        permit: Option<Arc<Permit>>,
    },
    Host(Option<Bytes>),
}

impl RequestBody {
    pub fn new(incoming: Incoming, in_use: InUse) -> RequestBody {
        if !incoming.is_end_stream() {
            in_use.begin_body();
        }
        RequestBody { incoming, in_use }
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let frame = Pin::new(&mut self.incoming).poll_frame(cx);
        match frame {
            Poll::Pending => self.in_use.start_waiting_for_body(),
            Poll::Ready(_) => self.in_use.stop_waiting_for_body(),
        }

        if matches!(frame, Poll::Ready(None)) || self.incoming.is_end_stream() {
            self.in_use.end_body();
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        self.in_use.stop_waiting_for_body();
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        match &mut self.content {
            Content::Host(text) => Poll::Ready(text.take().map(|text| Ok(Frame::data(text)))),
            Content::Guest { body, permit } => {
                let frame = Pin::new(body).poll_frame(cx);
                if let Poll::Ready(None | Some(Err(_))) = frame {
                    *permit = None;
                }
                frame
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        match &self.content {
            Content::Guest { body, .. } => body.is_end_stream(),
            Content::Host(text) => text.is_none(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.content {
            Content::Guest { body, .. } => body.size_hint(),
            Content::Host(text) => SizeHint::with_exact(text.as_ref().map_or(0, Bytes::len) as u64),
        }
    }
}
