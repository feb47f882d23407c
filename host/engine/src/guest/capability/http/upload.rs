//! The body of a request on a pooled connection. It keeps its first bytes, so that the request can be
//! repeated, and it reports whether it was sent completely.
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use wasmtime_wasi_http::{Error, WasiBody};

use crate::limits::{HTTP_REPEATED_BODY_BYTES_MAX, HTTP_UPLOAD_PIECE_BYTES};

pub(super) struct Upload(Arc<Mutex<Source>>);

/// The body for one attempt. It fails once a later attempt has begun.
pub(super) struct Attempt {
    source: Arc<Mutex<Source>>,
    number: usize,
    /// What earlier attempts have read.
    repeated: Bytes,
}

struct Source {
    body: WasiBody,
    /// The part of the last frame that no attempt has read.
    rest: Bytes,
    /// All data so far. `None` if the body cannot be repeated.
    kept: Option<Vec<u8>>,
    attempts: usize,
    /// Whether the latest attempt has asked for data.
    has_begun: bool,
    /// According to the header `content-length`. hyper reads no further.
    remaining_bytes: Option<u64>,
    has_ended: bool,
    completed: Option<oneshot::Sender<()>>,
}

impl Upload {
    /// The receiver fails if the body is dropped before its end.
    pub(super) fn new(body: WasiBody, length: Option<u64>) -> (Upload, oneshot::Receiver<()>) {
        let (completed, completion) = oneshot::channel();
        let source = Source {
            has_ended: body.is_end_stream(),
            body,
            rest: Bytes::new(),
            kept: Some(Vec::new()),
            attempts: 0,
            has_begun: false,
            remaining_bytes: length,
            completed: Some(completed),
        };
        (Upload(Arc::new(Mutex::new(source))), completion)
    }

    /// Returns the body from its start, if that is still possible.
    pub(super) fn attempt(&self) -> Option<Attempt> {
        let mut source = self.0.lock();
        source.attempts += 1;
        source.has_begun = false;
        Some(Attempt {
            source: self.0.clone(),
            number: source.attempts,
            repeated: source.kept.clone()?.into(),
        })
    }

    /// Whether the body is known to have data, and the latest attempt has sent none of it.
    pub(super) fn is_unsent(&self) -> bool {
        let source = self.0.lock();
        let has_kept = source.kept.as_ref().is_some_and(|kept| !kept.is_empty());
        !source.has_begun && (has_kept || source.remaining_bytes > Some(0))
    }
}

impl Source {
    fn poll_frame(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        if self.has_ended {
            return Poll::Ready(None);
        }

        let mut frame = if self.rest.is_empty() {
            ready!(Pin::new(&mut self.body).poll_frame(cx))
        } else {
            Some(Ok(Frame::data(std::mem::take(&mut self.rest))))
        };

        match frame
            .as_mut()
            .map(|frame| frame.as_mut().map(Frame::data_mut))
        {
            Some(Ok(Some(data))) => self.keep(data),
            Some(Ok(None)) => (self.kept, self.has_ended) = (None, true),
            Some(Err(_)) => (self.kept, self.completed) = (None, None),
            None => self.has_ended = true,
        }
        Poll::Ready(frame)
    }

    fn keep(&mut self, data: &mut Bytes) {
        // hyper takes a frame of any size at once. With small ones, it takes only what the server accepts.
        if self.kept.is_some() && data.len() > HTTP_UPLOAD_PIECE_BYTES {
            self.rest = data.split_off(HTTP_UPLOAD_PIECE_BYTES);
        }

        if let Some(remaining) = &mut self.remaining_bytes {
            *remaining = remaining.saturating_sub(data.len() as u64);
        }

        self.kept
            .take_if(|kept| kept.len() + data.len() > HTTP_REPEATED_BODY_BYTES_MAX);
        if let Some(kept) = &mut self.kept {
            kept.extend_from_slice(data);
        }
    }
}

impl Drop for Source {
    fn drop(&mut self) {
        if let Some(completed) = self.completed.take()
            && (self.has_ended || self.remaining_bytes == Some(0))
        {
            completed.send(()).ok();
        }
    }
}

impl Body for Attempt {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let repeated = std::mem::take(&mut self.repeated);
        let mut source = self.source.lock();
        if source.attempts != self.number {
            return Poll::Ready(Some(Err(Error::ConnectionTerminated)));
        }

        source.has_begun = true;
        if !repeated.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(repeated))));
        }
        source.poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        let source = self.source.lock();
        self.repeated.is_empty() && source.has_ended && source.attempts == self.number
    }

    fn size_hint(&self) -> SizeHint {
        let source = self.source.lock();
        let buffered = self.repeated.len() + source.rest.len();
        match source.body.size_hint().exact() {
            Some(bytes) => SizeHint::with_exact(bytes.saturating_add(buffered as u64)),
            None => SizeHint::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::{BodyExt, StreamBody};

    use super::*;

    fn upload_of(chunks: [Vec<u8>; 2]) -> (Upload, oneshot::Receiver<()>) {
        let frames = chunks.map(|chunk| Ok(Frame::data(Bytes::from(chunk))));
        Upload::new(
            WasiBody::new(StreamBody::new(futures::stream::iter(frames))),
            None,
        )
    }

    #[tokio::test]
    async fn the_second_attempt_gets_the_whole_body_and_the_first_one_fails() {
        let (upload, completion) = upload_of([vec![1], vec![2]]);
        let mut first = upload.attempt().unwrap();
        first.frame().await;

        let second = upload.attempt().unwrap().collect().await.unwrap();
        assert_eq!(second.to_bytes(), [1, 2][..]);
        assert!(first.collect().await.is_err());

        drop(upload);
        completion.await.unwrap();
    }

    #[tokio::test]
    async fn a_large_body_that_was_cut_off_is_neither_repeated_nor_complete() {
        let (upload, completion) = upload_of([vec![1; HTTP_REPEATED_BODY_BYTES_MAX + 1], vec![2]]);
        let mut first = upload.attempt().unwrap();
        for _ in 0..=HTTP_REPEATED_BODY_BYTES_MAX / HTTP_UPLOAD_PIECE_BYTES {
            first.frame().await;
        }
        drop(first);
        assert!(upload.attempt().is_none());

        drop(upload);
        completion.await.unwrap_err();
    }
}
