//! The two halves of a connection as `wasi:io` streams. The socket keeps clones of them for
//! `shutdown`.
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use minicloud_net::{NetError, PipeReader, PipeWriter};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, ReadBuf};
use wasmtime_wasi::p2::{InputStream, OutputStream, Pollable, StreamError, StreamResult};

/// The receiving half, `None` once it is closed.
#[derive(Clone)]
pub(crate) struct Reader(Arc<Mutex<Option<PipeReader>>>);

impl Reader {
    pub(crate) fn new(reader: PipeReader) -> Reader {
        Reader(Arc::new(Mutex::new(Some(reader))))
    }

    /// Ends reading.
    pub(crate) fn close(&self) {
        self.0.lock().take();
    }
}

#[wasmtime_wasi::async_trait]
impl InputStream for Reader {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        let mut half = self.0.lock();
        let Some(reader) = half.as_mut() else {
            return Err(StreamError::Closed);
        };

        let read = match size {
            0 => reader
                .outcome()
                .transpose()
                .map(|end| end.map(|()| Bytes::new())),
            _ => reader.try_read_bytes(size),
        };
        match read {
            Ok(None) => Ok(Bytes::new()),
            Ok(Some(bytes)) if bytes.is_empty() => Err(StreamError::Closed),
            Ok(Some(bytes)) => Ok(bytes),
            Err(error) => {
                // `wasi:io` reports a failure once. After that, the stream is closed.
                *half = None;
                Err(stream_error(error))
            }
        }
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Reader {
    async fn ready(&mut self) {
        poll_fn(|cx| match self.0.lock().as_mut() {
            Some(reader) => reader.poll_readable(cx),
            None => Poll::Ready(()),
        })
        .await;
    }
}

/// For the standard input of a console.
impl AsyncRead for Reader {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.0.lock().as_mut() {
            Some(reader) => AsyncRead::poll_read(Pin::new(reader), cx, buffer),
            None => Poll::Ready(Ok(())),
        }
    }
}

/// The sending half, `None` once it is closed.
#[derive(Clone)]
pub(super) struct Writer(Arc<Mutex<Option<PipeWriter>>>);

impl Writer {
    pub(super) fn new(writer: PipeWriter) -> Writer {
        Writer(Arc::new(Mutex::new(Some(writer))))
    }

    /// Ends the stream after the bytes written so far.
    pub(super) fn close(&self) {
        self.0.lock().take();
    }
}

#[wasmtime_wasi::async_trait]
impl OutputStream for Writer {
    fn check_write(&mut self) -> StreamResult<usize> {
        match self.0.lock().as_mut() {
            Some(writer) => writer.room().map_err(stream_error),
            None => Err(StreamError::Closed),
        }
    }

    /// The bytes fit because this is the only writer, and `check_write` has returned the free
    /// space. A guest that writes more traps.
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        let mut half = self.0.lock();
        let Some(writer) = half.as_mut() else {
            return Err(StreamError::Closed);
        };
        writer.push_copy(&bytes).map_err(|error| match error {
            NetError::WouldBlock => StreamError::Trap(wasmtime::Error::msg(
                "write exceeds what check-write permitted",
            )),
            other => stream_error(other),
        })
    }

    fn flush(&mut self) -> StreamResult<()> {
        match self.0.lock().as_ref() {
            Some(_) => Ok(()),
            None => Err(StreamError::Closed),
        }
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Writer {
    async fn ready(&mut self) {
        poll_fn(|cx| match self.0.lock().as_mut() {
            Some(writer) => writer.poll_writable(cx).map(|_| ()),
            None => Poll::Ready(()),
        })
        .await;
    }
}

/// Converts an error. `network-error-code` later reads the `NetError` from it.
fn stream_error(error: NetError) -> StreamError {
    match error {
        NetError::Broken => StreamError::Closed,
        error => StreamError::LastOperationFailed(wasmtime::Error::new(error)),
    }
}

#[cfg(test)]
mod tests {
    use minicloud_net::pipe;

    use super::*;

    #[test]
    fn a_read_of_no_bytes_reports_the_end_after_the_last_byte() {
        let (mut writer, reader) = pipe(8);
        let mut reader = Reader::new(reader);
        assert_eq!(reader.read(0).unwrap(), "");

        writer.push_copy(b"x").unwrap();
        writer.close();
        assert_eq!(reader.read(0).unwrap(), "");
        assert_eq!(reader.read(1).unwrap(), "x");
        assert!(matches!(reader.read(0), Err(StreamError::Closed)));
    }

    #[test]
    fn a_stream_is_closed_after_a_failed_read() {
        let (mut writer, reader) = pipe(8);
        let mut reader = Reader::new(reader);
        writer.reset();

        assert!(matches!(
            reader.read(1),
            Err(StreamError::LastOperationFailed(_))
        ));
        assert!(matches!(reader.read(1), Err(StreamError::Closed)));
    }
}
