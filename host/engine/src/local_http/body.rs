//! A body in a pipe. The end of the stream is the end of the body, and a reset means that it is incomplete.
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use http::HeaderMap;
use http::header::CONTENT_LENGTH;
use http_body::{Body, Frame};
use minicloud_net::{PipeReader, PipeWriter};
use wasmtime_wasi_http::Error;

use crate::limits::HTTP_BUFFER_BYTES_MAX;

pub(crate) struct PipeBody(pub PipeReader);

/// Dropping it resets the pipe, unless the body is complete.
pub(crate) struct BodyWriter(pub PipeWriter);

impl BodyWriter {
    /// Sends the body, or as much as the reader wants. `length` is that of the header. `on_write` gets the
    /// result of each attempt to write.
    pub(crate) async fn send(
        mut self,
        mut body: impl Body<Data = Bytes, Error = Error> + Unpin,
        length: Option<u64>,
        on_write: impl Fn(Poll<usize>),
    ) -> Result<(), Error> {
        let pipe = &mut self.0;
        let mut sent_bytes = 0;

        while length.is_none_or(|length| sent_bytes < length) {
            let frame = poll_fn(|cx| match Pin::new(&mut body).poll_frame(cx) {
                Poll::Pending => pipe.poll_closed(cx).map(|()| None),
                frame => frame,
            });
            let Some(frame) = frame.await else { break };

            // HTTP/1 would not carry the trailers either.
            let mut data = frame?.into_data().unwrap_or_default();
            if let Some(length) = length {
                data.truncate(usize::try_from(length - sent_bytes).unwrap_or(usize::MAX));
            }

            sent_bytes += data.len() as u64;
            while !data.is_empty() {
                let written = poll_fn(|cx| {
                    let written = pipe.poll_write(cx, &data).map(Result::ok);
                    on_write(written.map(Option::unwrap_or_default));
                    written
                });
                let Some(bytes) = written.await else {
                    return Ok(());
                };
                data.advance(bytes);
            }
        }

        if length.is_none_or(|length| sent_bytes == length) {
            pipe.finish();
        }
        Ok(())
    }
}

impl Drop for BodyWriter {
    fn drop(&mut self) {
        self.0.reset();
    }
}

impl Body for PipeBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        Poll::Ready(
            match ready!(self.0.poll_read_bytes(cx, HTTP_BUFFER_BYTES_MAX)) {
                Ok(data) if data.is_empty() => None,
                Ok(data) => Some(Ok(Frame::data(data))),
                Err(_) => Some(Err(Error::ConnectionTerminated)),
            },
        )
    }
}

pub(crate) fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}
