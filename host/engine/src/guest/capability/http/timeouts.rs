//! The timeouts of an outgoing request.
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use tokio::time::Sleep;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody};

use crate::limits::HTTP_CLIENT_TIMEOUT;

#[derive(Clone, Copy)]
pub(super) struct Timeouts {
    pub connect: Duration,
    pub first_byte: Duration,
    between_bytes: Duration,
}

impl Timeouts {
    pub(super) fn new(options: Option<RequestOptions>) -> Timeouts {
        let options = options.unwrap_or_default();
        let limited = |timeout: Option<Duration>| match timeout {
            Some(timeout) => timeout.min(HTTP_CLIENT_TIMEOUT),
            None => HTTP_CLIENT_TIMEOUT,
        };
        Timeouts {
            connect: limited(options.connect_timeout),
            first_byte: limited(options.first_byte_timeout),
            between_bytes: limited(options.between_bytes_timeout),
        }
    }

    /// Makes the body of a response fail if no bytes arrive for too long.
    pub(super) fn limit_pauses(
        self,
        body: impl Body<Data = Bytes, Error = Error> + Send + Unpin + 'static,
    ) -> WasiBody {
        WasiBody::new(TimedBody {
            incoming: body,
            timeout: self.between_bytes,
            waiting: None,
        })
    }
}

/// The body of a response. It fails if no bytes arrive for `timeout`.
struct TimedBody<B> {
    incoming: B,
    timeout: Duration,
    /// The timeout of the current wait.
    waiting: Option<Pin<Box<Sleep>>>,
}

impl<B: Body<Data = Bytes, Error = Error> + Unpin> Body for TimedBody<B> {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        match Pin::new(&mut self.incoming).poll_frame(cx) {
            // hyper ends a body normally if an HTTP/2 server resets its stream without an error code.
            Poll::Ready(None) if self.size_hint().lower() > 0 && !self.is_end_stream() => {
                Poll::Ready(Some(Err(Error::HttpResponseIncomplete)))
            }
            Poll::Ready(frame) => {
                self.waiting = None;
                Poll::Ready(frame)
            }
            Poll::Pending => {
                let timeout = self.timeout;
                let waiting = self
                    .waiting
                    .get_or_insert_with(|| Box::pin(tokio::time::sleep(timeout)));
                ready!(waiting.as_mut().poll(cx));
                Poll::Ready(Some(Err(Error::ConnectionReadTimeout)))
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }
}
