//! The body of a request, on its way to a task.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::Body;

use super::activity::{Activity, InUse};
use super::headers;
use super::pool::Exchange;
use super::source::{Polled, Source};

/// The default is empty.
#[derive(Default)]
pub struct Upload {
    source: Option<(Source, InUse)>,
    pub exchange: Option<Arc<Exchange>>,
}

impl Upload {
    pub fn new(source: Source, activity: &Activity) -> Upload {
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
}
