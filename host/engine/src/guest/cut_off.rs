//! Makes the bodies of an instance fail if the instance ends in the middle of them.
//!
//! wasmtime would end them normally. Without a `Content-Length`, their readers would take them for complete.
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use wasmtime::component::ResourceTable;
use wasmtime_wasi_http::p2::body::{HostOutgoingBody, StreamContext};
use wasmtime_wasi_http::{Error, WasiBody};

/// Exists as long as an instance runs.
#[derive(Default)]
pub(crate) struct Alive(Arc<()>);

struct GuardedBody {
    body: WasiBody,
    instance: Weak<()>,
}

/// Aborts the bodies that a WASI 0.2 guest has not finished.
pub(crate) fn abort_bodies(table: &mut ResourceTable) {
    for resource in table.iter_mut() {
        if let Some(body) = resource.downcast_mut::<HostOutgoingBody>() {
            let (unused, _) = HostOutgoingBody::new(StreamContext::Response, None, 1, 1);
            std::mem::replace(body, unused).abort();
        }
    }
}

impl Alive {
    /// Reports whether a client still reads a body of the instance.
    pub(crate) fn has_bodies(&self) -> bool {
        Arc::weak_count(&self.0) > 0
    }

    pub(crate) fn guard(&self, body: WasiBody) -> WasiBody {
        let instance = Arc::downgrade(&self.0);
        WasiBody::new(GuardedBody { body, instance })
    }
}

impl Body for GuardedBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        match Pin::new(&mut self.body).poll_frame(cx) {
            Poll::Ready(None) if self.instance.strong_count() == 0 => {
                Poll::Ready(Some(Err(Error::ConnectionTerminated)))
            }
            frame => frame,
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
