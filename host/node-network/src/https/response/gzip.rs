//! Compresses a body with gzip.
//!
//! Whenever the task pauses, the client gets all data so far, so a stream is not delayed. The memory of the encoder
//! counts against the connection of the client.
use std::io::{self, Write};
use std::task::{Context, Poll};

use bytes::Bytes;
use flate2::write::GzEncoder;
use http_body::Frame;

use crate::https::bodies::source::Polled;
use crate::https::upstream::download::Download;
use crate::limits::HTTPS_COMPRESSION_LEVEL;

/// The body of a task's response, while it is compressed.
pub(crate) struct Compressed {
    download: Download,
    /// `None` after the last data.
    encoder: Option<GzEncoder<Vec<u8>>>,
    needs_flush: bool,
    trailers: Option<Frame<Bytes>>,
}

impl Compressed {
    pub(crate) fn new(download: Download) -> Compressed {
        Compressed {
            download,
            encoder: Some(encoder()),
            needs_flush: false,
            trailers: None,
        }
    }

    /// If the task breaks off, the client gets an error and not the end of gzip.
    pub(crate) fn poll_frame(&mut self, cx: &mut Context<'_>) -> Polled<Bytes> {
        while let Some(encoder) = &mut self.encoder {
            let mut has_ended = false;
            match self.download.source.poll_frame(cx)? {
                Poll::Ready(Some(frame)) => match frame.into_data() {
                    Ok(data) => {
                        encoder.write_all(&data)?;
                        self.needs_flush = true;
                    }
                    Err(trailers) => (self.trailers, has_ended) = (Some(trailers), true),
                },
                Poll::Ready(None) => has_ended = true,
                Poll::Pending if std::mem::take(&mut self.needs_flush) => encoder.flush()?,
                Poll::Pending => return Poll::Pending,
            }

            has_ended |= self.download.source.is_complete();
            if has_ended {
                encoder.try_finish()?;
            }
            let output = std::mem::take(encoder.get_mut());
            self.encoder.take_if(|_| has_ended);
            if !output.is_empty() {
                return Poll::Ready(Some(Ok(Frame::data(output.into()))));
            }
        }
        Poll::Ready(self.trailers.take().map(Ok))
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.encoder.is_none() && self.trailers.is_none()
    }
}

fn encoder() -> GzEncoder<Vec<u8>> {
    GzEncoder::new(
        Vec::new(),
        flate2::Compression::new(HTTPS_COMPRESSION_LEVEL),
    )
}

pub(crate) fn at_once(text: &[u8]) -> Bytes {
    let mut encoder = encoder();
    let written: io::Result<_> = encoder.write_all(text).and_then(|()| encoder.finish());
    written.expect("a vector takes all bytes").into()
}
