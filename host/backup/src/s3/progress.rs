//! Ends requests to S3 that make no progress, and gives slow ones their time.
//!
//! The timeouts of the HTTP client count the whole time of an upload, so they are off. Instead:
//!
//! - A download fails when no byte arrives for [`BUCKET_STALL_TIMEOUT`].
//! - Only the kernel sees the progress of an upload. The client sets `TCP_USER_TIMEOUT` and
//!   keepalive, which end a connection on which the server accepts nothing for 30 s.
//! - A server can accept everything and never answer. This is assumed only after the time that the
//!   upload would take at 16 kbit/s.
//! - That is half an hour for a piece of a continuous backup, and nothing would report the delay. Its
//!   uploads get the time for 512 kbit/s, and the longer time only after one that was slower.
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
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

use super::Retries;
use crate::limits::{BUCKET_SECOND_BYTES, BUCKET_SECOND_BYTES_USUAL, BUCKET_STALL_TIMEOUT};

/// An upload that takes so long at the usual speed shows that the connection is fast again.
const LARGE_UPLOAD_SECONDS: u64 = 16;

/// Creates HTTP clients with these limits, and otherwise with the options of the user.
#[derive(Debug)]
pub(super) struct Connector(pub Retries);

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let connector = ReqwestConnector::default();
        // A machine without root certificates can still use plain HTTP.
        let client = connector.connect(options).or_else(|error| {
            let options = options.clone().with_no_system_certificates(true);
            connector.connect(&options).map_err(|_| error)
        })?;
        Ok(HttpClient::new(Watched::new(client, self.0)))
    }
}

#[derive(Debug)]
struct Watched {
    client: HttpClient,
    retries: Retries,
    /// Whether the last large upload took longer than it would at the usual speed.
    is_slow: AtomicBool,
}

impl Watched {
    fn new(client: HttpClient, retries: Retries) -> Watched {
        Watched {
            client,
            retries,
            is_slow: AtomicBool::new(false),
        }
    }
}

#[async_trait]
impl HttpService for Watched {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let bytes = request.body().content_length() as u64;
        let time_at =
            |second_bytes| BUCKET_STALL_TIMEOUT + Duration::from_secs(bytes / second_bytes);
        let usual = time_at(BUCKET_SECOND_BYTES_USUAL);
        let limit = match self.retries {
            Retries::Forever if !self.is_slow.load(Ordering::Relaxed) => usual,
            _ => time_at(BUCKET_SECOND_BYTES),
        };

        let began = Instant::now();
        let response = timeout(limit, self.client.execute(request)).await;
        // A small request says nothing about the speed.
        let is_slow = began.elapsed() >= usual;
        let is_large = bytes / BUCKET_SECOND_BYTES_USUAL >= LARGE_UPLOAD_SECONDS;
        if is_slow || is_large {
            self.is_slow.store(is_slow, Ordering::Relaxed);
        }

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

    fn client(retries: Retries, delay_s: u64, pause_s: u64) -> Watched {
        let server = HttpClient::new(SlowServer {
            delay: Duration::from_secs(delay_s),
            pause: Duration::from_secs(pause_s),
        });
        Watched::new(server, retries)
    }

    async fn send(bytes: usize, delay_s: u64, pause_s: u64) -> Result<usize, HttpErrorKind> {
        send_with(&client(Retries::Minutes, delay_s, pause_s), bytes).await
    }

    /// Returns the length of the answer.
    async fn send_with(client: &Watched, bytes: usize) -> Result<usize, HttpErrorKind> {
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
    async fn a_continuous_backup_notices_a_delay_in_minutes_and_then_waits_longer() {
        let mut slow = client(Retries::Forever, 1_800, 1);
        let began = Instant::now();
        assert_eq!(send_with(&slow, 4 << 20).await, Err(HttpErrorKind::Timeout));
        assert_eq!(began.elapsed().as_secs(), 125);
        assert_eq!(send_with(&slow, 4 << 20).await, Ok(100));
        assert_eq!(send_with(&slow, 4 << 20).await, Ok(100));

        let slow_server =
            std::mem::replace(&mut slow.client, client(Retries::Forever, 1, 1).client);
        assert_eq!(send_with(&slow, 4 << 20).await, Ok(100));
        slow.client = slow_server;
        assert_eq!(send_with(&slow, 4 << 20).await, Err(HttpErrorKind::Timeout));
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_server_times_out() {
        assert_eq!(send(0, 61, 1).await, Err(HttpErrorKind::Timeout));
        assert_eq!(send(1 << 20, 3_600, 1).await, Err(HttpErrorKind::Timeout));
        assert_eq!(send(0, 0, 61).await, Err(HttpErrorKind::Timeout));
    }
}
