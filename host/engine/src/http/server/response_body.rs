//! The body of a response. It keeps its connection in use until it is dropped.
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use wasmtime_wasi_http::{Error, WasiBody};

use super::activity::InUse;
use crate::http::admission::Permit;

pub(super) struct ResponseBody {
    content: Content,
    in_use: InUse,
}

pub(super) enum Content {
    /// The guest's response holds the permit of the request until its end.
    Guest {
        body: WasiBody,
        permit: Option<Arc<Permit>>,
    },
    Host(Option<Bytes>),
}

impl ResponseBody {
    pub(super) fn new(content: Content, in_use: InUse) -> ResponseBody {
        in_use.begin_response();
        ResponseBody { content, in_use }
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        self.in_use.end_response();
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
