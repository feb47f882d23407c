//! The body of a request, on its way to a task.
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::Version;
use http_body::{Body, SizeHint};
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::source::{Polled, Source};
use crate::https::activity::{Activity, InUse};
use crate::https::headers;
use crate::limits::HTTPS_DISCARD_TIMEOUT;

/// The default is empty.
#[derive(Default)]
pub(crate) struct Upload {
    source: Option<(Source, InUse)>,
    /// The request counts as load of its task until this is dropped.
    pub exchange: Option<Arc<dyn Send + Sync>>,
}

impl Upload {
    pub(crate) fn new(source: Source, activity: &Activity) -> Upload {
        Upload {
            source: (!source.is_complete()).then(|| (source, activity.in_use())),
            exchange: None,
        }
    }
}

impl Body for Upload {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<Bytes> {
        let Some((source, _)) = &mut self.source else {
            return Poll::Ready(None);
        };

        // Some servers merge trailers into the headers.
        source.poll_frame(cx).map_ok(|mut frame| {
            if let Some(trailers) = frame.trailers_mut() {
                headers::remove_claims(trailers);
            }
            frame
        })
    }

    fn is_end_stream(&self) -> bool {
        self.source
            .as_ref()
            .is_none_or(|(source, _)| source.is_complete())
    }

    fn size_hint(&self) -> SizeHint {
        match &self.source {
            Some((source, _)) => source.size_hint(),
            None => SizeHint::with_exact(0),
        }
    }
}

impl Drop for Upload {
    /// Discards the rest of an HTTP/2 body. hyper would reset its stream, and some clients, such as curl 7.88,
    /// then lose the response.
    fn drop(&mut self) {
        if let Some((source, _)) = self.source.take()
            && source.version == Version::HTTP_2
            && !source.is_complete()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(discard(source));
        }
    }
}

async fn discard(mut source: Source) {
    let reading = async { while let Some(Ok(_)) = poll_fn(|cx| source.poll_frame(cx)).await {} };
    let _ = timeout(HTTPS_DISCARD_TIMEOUT, reading).await;
}
