//! Receives the body of a request before the request takes an instance.
//!
//! A server such as Gunicorn has a few instances, each of which handles one request at a time. Without this, as many
//! slow clients would occupy all of them. The task gets a body beyond the limits as it arrives.
use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::{Bytes, BytesMut};
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wasmtime_wasi_http::{Error, WasiBody};

use crate::limits::{UPLOAD_BUFFER_BYTES_MAX, UPLOAD_BUFFERS_BYTES_MAX};

/// The memory for the bodies of one task. Each permit is a byte.
pub(super) struct Uploads(Arc<Semaphore>);

/// A body whose beginning has arrived.
struct Received {
    frames: VecDeque<Result<Frame<Bytes>, Error>>,
    /// `None` if the body has ended.
    rest: Option<WasiBody>,
    _memory: Option<OwnedSemaphorePermit>,
}

impl Uploads {
    pub(super) fn new() -> Uploads {
        Uploads(Arc::new(Semaphore::new(UPLOAD_BUFFERS_BYTES_MAX)))
    }

    /// Returns when the body has ended or failed, or has reached a limit. The result reads like the original.
    pub(super) async fn receive(&self, mut body: WasiBody) -> WasiBody {
        // The data is copied, because a small frame can keep a large buffer of its connection alive.
        let (mut data, mut memory) = (BytesMut::new(), None);
        let last = loop {
            let frame = body.frame().await;
            match frame
                .as_ref()
                .and_then(|frame| frame.as_ref().ok()?.data_ref())
            {
                Some(piece) if self.reserve(&mut memory, piece.len()) => {
                    data.extend_from_slice(piece)
                }
                _ => break frame,
            }
        };

        let first = (!data.is_empty()).then(|| Ok(Frame::data(data.freeze())));
        WasiBody::new(Received {
            rest: last.is_some().then_some(body),
            frames: first.into_iter().chain(last).collect(),
            _memory: memory,
        })
    }

    /// Adds `bytes` to the memory of one body, unless that exceeds a limit.
    fn reserve(&self, memory: &mut Option<OwnedSemaphorePermit>, bytes: usize) -> bool {
        let reserved = memory.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
        let count = u32::try_from(bytes).ok();
        let count = count.filter(|_| reserved + bytes <= UPLOAD_BUFFER_BYTES_MAX);
        let Some(more) = count.and_then(|count| self.0.clone().try_acquire_many_owned(count).ok())
        else {
            return false;
        };

        match memory {
            Some(memory) => memory.merge(more),
            None => *memory = Some(more),
        }
        true
    }
}

impl Body for Received {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        if let Some(frame) = self.frames.pop_front() {
            return Poll::Ready(Some(frame));
        }
        match &mut self.rest {
            Some(rest) => Pin::new(rest).poll_frame(cx),
            None => Poll::Ready(None),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.frames.is_empty() && self.rest.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        let frames = self.frames.iter().flatten();
        let received: u64 = frames
            .filter_map(Frame::data_ref)
            .map(|data| data.len() as u64)
            .sum();
        let rest = self
            .rest
            .as_ref()
            .map_or(SizeHint::with_exact(0), Body::size_hint);

        let mut hint = SizeHint::new();
        hint.set_lower(rest.lower().saturating_add(received));
        if let Some(upper) = rest.upper() {
            hint.set_upper(upper.saturating_add(received));
        }
        hint
    }
}
