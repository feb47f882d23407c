//! A body that arrives from a client or a task. It fails if it is incomplete.
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::Version;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use tokio::sync::watch;

pub(crate) type Polled<Data> = Poll<Option<io::Result<Frame<Data>>>>;

pub(crate) struct Source {
    body: Incoming,
    pub version: Version,
    has_ended: bool,
    progress: Option<watch::Sender<()>>,
}

impl Source {
    pub(crate) fn new(body: Incoming, version: Version) -> Source {
        Source {
            body,
            version,
            has_ended: false,
            progress: None,
        }
    }

    /// The result changes with each frame. It closes when the body is complete or dropped.
    pub(crate) fn watch(&mut self) -> watch::Receiver<()> {
        self.progress.get_or_insert_default().subscribe()
    }

    pub(crate) fn poll_frame(&mut self, cx: &mut Context<'_>) -> Polled<Bytes> {
        let frame = ready!(
            Pin::new(&mut self.body)
                .poll_frame(cx)
                .map_err(|error| io::Error::other(error.to_string()))?
        );

        // hyper takes a reset with the reason NO_ERROR for the end of the body.
        if frame.is_none() && self.version == Version::HTTP_2 && !self.is_complete() {
            return Poll::Ready(Some(Err(io::ErrorKind::UnexpectedEof.into())));
        }

        self.has_ended = frame.as_ref().is_none_or(Frame::is_trailers);
        self.report_progress();
        Poll::Ready(frame.map(Ok))
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.has_ended || self.body.is_end_stream()
    }

    pub(crate) fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }

    fn report_progress(&mut self) {
        if let Some(progress) = self.progress.take()
            && !self.is_complete()
        {
            progress.send_replace(());
            self.progress = Some(progress);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::future::{pending, poll_fn};

    use http::{Request, Response};
    use hyper::server::conn::http2;
    use hyper::service::service_fn;
    use hyper_util::rt::{TokioExecutor, TokioIo};
    use tokio::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn a_reset_without_an_error_is_not_the_end_of_a_body() {
        let (client, server) = tokio::io::duplex(1024);
        let (sender, mut bodies) = mpsc::unbounded_channel();
        let service = service_fn(move |request: Request<Incoming>| {
            sender.send(request.into_body()).unwrap();
            pending::<Result<Response<String>, Infallible>>()
        });
        tokio::spawn(
            http2::Builder::new(TokioExecutor::new())
                .serve_connection(TokioIo::new(server), service),
        );

        let (mut client, connection) = h2::client::handshake(client).await.unwrap();
        tokio::spawn(connection);
        let request = Request::post("https://shop/").body(()).unwrap();
        let (_response, mut upload) = client.send_request(request, false).unwrap();

        let mut source = Source::new(bodies.recv().await.unwrap(), Version::HTTP_2);
        upload.send_reset(h2::Reason::NO_ERROR);
        assert!(matches!(
            poll_fn(|cx| source.poll_frame(cx)).await,
            Some(Err(_))
        ));
    }
}
