//! Keeps the body of a WASI 0.2 request open until the guest finishes it or writes more.
//!
//! A client drops a body when it needs no more data: at once for `GET`, or after the announced length. The
//! guest may still flush its stream, which must not fail then.
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt;
use wasmtime_wasi_http::{Error, WasiBody};

use crate::cpu::spawner::Spawner;

struct Lingering {
    body: WasiBody,
    spawner: Spawner,
    has_ended: bool,
}

pub(super) fn linger(body: WasiBody, spawner: &Spawner) -> WasiBody {
    WasiBody::new(Lingering {
        has_ended: body.is_end_stream(),
        body,
        spawner: spawner.clone(),
    })
}

impl Drop for Lingering {
    fn drop(&mut self) {
        if self.has_ended {
            return;
        }

        let mut body = std::mem::take(&mut self.body);
        self.spawner.spawn(async move {
            while let Some(Ok(frame)) = body.frame().await {
                if frame.data_ref().is_some_and(|data| !data.is_empty()) {
                    break;
                }
            }
        });
    }
}

impl Body for Lingering {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        self.has_ended = frame.is_none();
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
