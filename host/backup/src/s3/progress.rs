//! Ends requests to S3 that make no progress, and gives slow ones their time.
//!
//! The timeouts of the HTTP client count the whole time of an upload, so they are off. Instead:
//!
//! - A download fails when no byte arrives for [`BUCKET_STALL_TIMEOUT`].
//! - Only the kernel sees the progress of an upload. The client sets `TCP_USER_TIMEOUT` and
//!   keepalive, which end a connection on which the server accepts nothing for 30 s.
//! - A server can accept everything and never answer. This is assumed only after the time that the
//!   upload would take at 16 kbit/s.
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService, ReqwestConnector,
};
use tokio::time::{Instant, Sleep, sleep, timeout};

use crate::limits::{BUCKET_SECOND_BYTES, BUCKET_STALL_TIMEOUT};

/// Creates HTTP clients with these limits, and otherwise with the options of the user.
#[derive(Debug)]
pub struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let connector = ReqwestConnector::default();
        // A machine without root certificates can still use plain HTTP.
        let client = connector.connect(options).or_else(|error| {
            let options = options.clone().with_no_system_certificates(true);
            connector.connect(&options).map_err(|_| error)
        })?;
        Ok(HttpClient::new(Watched(client)))
    }
}

#[derive(Debug)]
struct Watched(HttpClient);

#[async_trait]
impl HttpService for Watched {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let upload_seconds = request.body().content_length() as u64 / BUCKET_SECOND_BYTES;
        let limit = BUCKET_STALL_TIMEOUT + Duration::from_secs(upload_seconds);

        let response = timeout(limit, self.0.execute(request)).await;
        let response = response.map_err(|_| stalled(limit))??;
        Ok(response.map(|body| {
            let stall = Box::pin(sleep(BUCKET_STALL_TIMEOUT));
            HttpResponseBody::new(WatchedBody { body, stall })
        }))
    }
}

struct WatchedBody {
    body: HttpResponseBody,
    stall: Pin<Box<Sleep>>,
}

impl Body for WatchedBody {
    type Data = Bytes;
    type Error = HttpError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            self.stall
                .as_mut()
                .reset(Instant::now() + BUCKET_STALL_TIMEOUT);
            return Poll::Ready(frame);
        }

        ready!(self.stall.as_mut().poll(context));
        Poll::Ready(Some(Err(stalled(BUCKET_STALL_TIMEOUT))))
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

fn stalled(time: Duration) -> HttpError {
    let message = format!("the server has not answered for {} s", time.as_secs());
    HttpError::new_boxed(HttpErrorKind::Timeout, message.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers after `delay` with 100 bytes, one after each `pause`.
    #[derive(Debug)]
    struct SlowServer {
        delay: Duration,
        pause: Duration,
    }

    #[async_trait]
    impl HttpService for SlowServer {
        async fn call(&self, _: HttpRequest) -> Result<HttpResponse, HttpError> {
            sleep(self.delay).await;
            Ok(HttpResponse::new(HttpResponseBody::new(SlowBody {
                left: 100,
                ticks: tokio::time::interval(self.pause),
            })))
        }
    }

    struct SlowBody {
        left: usize,
        ticks: tokio::time::Interval,
    }

    impl Body for SlowBody {
        type Data = Bytes;
        type Error = HttpError;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            context: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, HttpError>>> {
            if self.left == 0 {
                return Poll::Ready(None);
            }
            ready!(self.ticks.poll_tick(context));
            self.left -= 1;
            Poll::Ready(Some(Ok(Frame::data(Bytes::from("x")))))
        }
    }

    /// Returns the length of the answer.
    async fn send(bytes: usize, delay_s: u64, pause_s: u64) -> Result<usize, HttpErrorKind> {
        let client = Watched(HttpClient::new(SlowServer {
            delay: Duration::from_secs(delay_s),
            pause: Duration::from_secs(pause_s),
        }));
        let response = client.call(HttpRequest::new(vec![0; bytes].into())).await;
        let body = response.map_err(|error| error.kind())?.into_body();
        Ok(body.bytes().await.map_err(|error| error.kind())?.len())
    }

    #[tokio::test(start_paused = true)]
    async fn an_upload_and_a_download_can_take_an_hour() {
        assert_eq!(send(32 << 20, 3_600, 1).await, Ok(100));
        assert_eq!(send(0, 0, 36).await, Ok(100));
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_server_times_out() {
        assert_eq!(send(0, 61, 1).await, Err(HttpErrorKind::Timeout));
        assert_eq!(send(1 << 20, 3_600, 1).await, Err(HttpErrorKind::Timeout));
        assert_eq!(send(0, 0, 61).await, Err(HttpErrorKind::Timeout));
    }
}
