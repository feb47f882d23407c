//! The body of a request. It records when the guest waits for the client, and keeps its connection in use.
//!
//! A guest can keep a body for ever without reading it, so the server can take it back.
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use bytes::Bytes;
use futures::task::AtomicWaker;
use http_body::{Body, Frame, SizeHint};
use parking_lot::Mutex;
use wasmtime_wasi_http::{Error, WasiBody};

use super::activity::{Activity, InUse};

pub(super) struct RequestBody(Arc<Upload>);

/// What the guest and the server share of a body.
pub(super) struct Upload {
    /// `None` if the body is revoked.
    source: Mutex<Option<(WasiBody, InUse)>>,
    activity: Activity,
    guest: AtomicWaker,
}

impl RequestBody {
    pub(super) fn watch(
        body: impl Body<Data = Bytes, Error = Error> + Send + 'static,
        activity: &Activity,
    ) -> WasiBody {
        if body.is_end_stream() {
            return WasiBody::default();
        }

        let upload = Arc::new(Upload {
            source: Mutex::new(Some((WasiBody::new(body), activity.in_use()))),
            activity: activity.clone(),
            guest: AtomicWaker::new(),
        });
        activity.begin_body(Arc::downgrade(&upload));
        WasiBody::new(RequestBody(upload))
    }
}

impl Upload {
    /// Drops the source. Further reads of the guest fail.
    pub(super) fn revoke(&self) {
        let source = self.source.lock().take();
        if source.is_some() && self.activity.is_last_body(self) {
            self.activity.stop_waiting_for_body();
        }
        self.guest.wake();
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let upload = &self.0;
        upload.guest.register(cx.waker());
        let mut source = upload.source.lock();
        let Some((body, _)) = &mut *source else {
            return Poll::Ready(Some(Err(Error::ConnectionTerminated)));
        };

        // The wait ends when data arrives, even if the guest does not read again.
        upload.activity.start_waiting_for_body();
        let waker = Waker::from(upload.clone());
        let frame = Pin::new(&mut *body).poll_frame(&mut Context::from_waker(&waker));

        if frame.is_ready() {
            upload.activity.stop_waiting_for_body();
        }
        if matches!(frame, Poll::Ready(None)) || body.is_end_stream() {
            upload.activity.end_body();
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        let source = self.0.source.lock();
        source
            .as_ref()
            .is_some_and(|(body, _)| body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        let source = self.0.source.lock();
        source
            .as_ref()
            .map(|(body, _)| body.size_hint())
            .unwrap_or_default()
    }
}

impl Wake for Upload {
    fn wake(self: Arc<Self>) {
        self.activity.stop_waiting_for_body();
        self.guest.wake();
    }
}

impl Drop for RequestBody {
    /// The source can hold a waker, and with it the upload itself.
    fn drop(&mut self) {
        self.0.guest.take();
        self.0.revoke();
    }
}
