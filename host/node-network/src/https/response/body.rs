//! The body of a response. Each piece of a task is passed on as it arrives, and so are trailers.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body::{Body, Frame, SizeHint};
use http_body_util::combinators::UnsyncBoxBody;

use super::gzip::Compressed;
use crate::https::activity::InUse;
use crate::https::bodies::source::Polled;
use crate::https::upstream::download::Download;

pub type DashboardBody = UnsyncBoxBody<Bytes, io::Error>;

pub(crate) struct ResponseBody {
    pub content: Content,
    pub in_use: Arc<InUse>,
    pub end: DelayedEnd,
}

pub(crate) enum Content {
    Text(Bytes),
    Task(Download),
    Compressed(Box<Compressed>),
    Dashboard(DashboardBody),
    /// It fails when the future ends, because the visitor has lost its access.
    Guarded(Box<Content>, BoxFuture<'static, ()>),
}

/// The default does not wait.
#[derive(Default)]
pub(crate) struct DelayedEnd(pub Option<BoxFuture<'static, ()>>);

/// The last piece can wait for an HTTP/2 client long after its body was dropped.
pub(crate) struct Piece {
    data: Bytes,
    _in_use: Arc<InUse>,
}

impl Body for ResponseBody {
    type Data = Piece;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<Piece> {
        let polled = self.content.poll_frame(cx);
        if matches!(polled, Poll::Ready(None)) && self.end.is_pending() {
            self.content = Content::default();
            ready!(self.end.poll(cx));
        }

        let piece = |data| Piece {
            data,
            _in_use: self.in_use.clone(),
        };
        polled.map_ok(|frame| frame.map_data(piece))
    }

    fn is_end_stream(&self) -> bool {
        !self.end.is_pending() && self.content.is_complete()
    }

    fn size_hint(&self) -> SizeHint {
        match self.end.is_pending() {
            true => SizeHint::default(),
            false => self.content.size_hint(),
        }
    }
}

impl Content {
    fn poll_frame(&mut self, cx: &mut Context<'_>) -> Polled<Bytes> {
        match self {
            Content::Text(text) if text.is_empty() => Poll::Ready(None),
            Content::Text(text) => Poll::Ready(Some(Ok(Frame::data(std::mem::take(text))))),
            Content::Task(download) => download.source.poll_frame(cx),
            Content::Compressed(body) => body.poll_frame(cx),
            Content::Dashboard(body) => Pin::new(body).poll_frame(cx),
            Content::Guarded(content, withdrawn) => {
                if withdrawn.poll_unpin(cx).is_pending() {
                    return content.poll_frame(cx);
                }
                *self = Content::default();
                Poll::Ready(Some(Err(io::ErrorKind::PermissionDenied.into())))
            }
        }
    }

    fn is_complete(&self) -> bool {
        match self {
            Content::Text(text) => text.is_empty(),
            Content::Task(download) => download.source.is_complete(),
            Content::Compressed(body) => body.is_complete(),
            Content::Dashboard(body) => body.is_end_stream(),
            Content::Guarded(content, _) => content.is_complete(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Content::Text(text) => SizeHint::with_exact(text.len() as u64),
            Content::Task(download) => download.source.size_hint(),
            Content::Compressed(_) => SizeHint::default(),
            Content::Dashboard(body) => body.size_hint(),
            Content::Guarded(content, _) => content.size_hint(),
        }
    }
}

impl Default for Content {
    fn default() -> Content {
        Content::Text(Bytes::new())
    }
}

impl DelayedEnd {
    pub(crate) fn is_pending(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if let Some(waiting) = &mut self.0 {
            ready!(waiting.poll_unpin(cx));
            self.0 = None;
        }
        Poll::Ready(())
    }
}

impl Buf for Piece {
    fn remaining(&self) -> usize {
        self.data.remaining()
    }

    fn chunk(&self) -> &[u8] {
        &self.data
    }

    fn advance(&mut self, bytes: usize) {
        self.data.advance(bytes);
    }
}
