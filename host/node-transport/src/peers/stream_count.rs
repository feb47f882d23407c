//! Counts the open streams of a link, so that `peers` can open another link before one is full.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::limits::TASK_STREAMS_PER_LINK_MAX;
use crate::{BoxStream, ByteStream};

pub(super) struct StreamCount(Arc<Semaphore>);

/// The room for one stream on a link.
pub(super) struct StreamPermit {
    _permit: OwnedSemaphorePermit,
}

struct CountedStream {
    stream: BoxStream,
    _permit: StreamPermit,
}

impl Default for StreamCount {
    fn default() -> StreamCount {
        StreamCount(Arc::new(Semaphore::new(TASK_STREAMS_PER_LINK_MAX)))
    }
}

impl StreamCount {
    /// Returns `None` if the link is full.
    pub(super) fn add(&self) -> Option<StreamPermit> {
        let permit = self.0.clone().try_acquire_owned().ok()?;
        Some(StreamPermit { _permit: permit })
    }
}

impl StreamPermit {
    /// Keeps the permit until the stream is dropped.
    pub(super) fn attach(self, stream: BoxStream) -> BoxStream {
        Box::new(CountedStream {
            stream,
            _permit: self,
        })
    }
}

impl ByteStream for CountedStream {
    fn reset(&mut self) {
        self.stream.reset();
    }
}

impl AsyncRead for CountedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for CountedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
