//! The WASI 0.3 streams that carry bytes between a file and a guest.
//!
//! They use the streams of WASI 0.2 in `reader` and `writer`.
use std::iter;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use tokio::sync::oneshot;
use wasmtime::component::{
    Destination, FutureReader, Source, StreamConsumer, StreamProducer, StreamReader, StreamResult,
};
use wasmtime::{AsContextMut, StoreContextMut};
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, FsResult, StreamError};
use wasmtime_wasi::p3::bindings::filesystem::types::ErrorCode;

use super::convert;
use crate::guest::store::GuestState;
use crate::limits::{FILE_READ_BYTES, FILE_WRITE_BYTES};

/// The future that a guest gets beside a stream. It resolves when the stream has ended.
pub(super) type Outcome = FutureReader<Result<(), ErrorCode>>;

/// The host's end of an `Outcome`.
pub(super) type OutcomeSender = oneshot::Sender<Result<(), ErrorCode>>;

/// Streams a file to the guest.
pub(super) fn read(
    mut store: StoreContextMut<'_, GuestState>,
    opened: FsResult<DynInputStream>,
) -> wasmtime::Result<(StreamReader<u8>, Outcome)> {
    let (sender, outcome) = oneshot::channel();
    let reader = match opened {
        Ok(stream) => StreamReader::new(&mut store, FileProducer(Some((stream, sender))))?,
        Err(error) => {
            sender
                .send(Err(convert::error_code(error.downcast()?)))
                .ok();
            StreamReader::new(&mut store, iter::empty())?
        }
    };
    Ok((reader, FutureReader::new(&mut store, outcome)?))
}

/// Writes a stream of the guest to a file.
pub(super) fn write(
    mut store: StoreContextMut<'_, GuestState>,
    mut data: StreamReader<u8>,
    opened: FsResult<DynOutputStream>,
) -> wasmtime::Result<Outcome> {
    let (sender, outcome) = oneshot::channel();
    match opened {
        Ok(stream) => {
            let consumer = FileConsumer {
                open: Some((stream, sender)),
                pending_bytes: 0,
            };
            data.pipe(&mut store, consumer)?;
        }
        Err(error) => {
            data.close(&mut store)?;
            sender
                .send(Err(convert::error_code(error.downcast()?)))
                .ok();
        }
    }
    FutureReader::new(&mut store, outcome)
}

/// A file that the guest reads, or the host if the guest has passed the stream on. `None` once the
/// stream has ended.
struct FileProducer(Option<(DynInputStream, OutcomeSender)>);

impl FileProducer {
    fn end(&mut self, result: Result<(), ErrorCode>) {
        if let Some((_, sender)) = self.0.take() {
            // The guest may have dropped the future.
            sender.send(result).ok();
        }
    }
}

impl Drop for FileProducer {
    fn drop(&mut self) {
        self.end(Ok(()));
    }
}

impl<D> StreamProducer<D> for FileProducer {
    type Item = u8;
    type Buffer = Bytes;

    fn poll_produce<'a>(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut store: StoreContextMut<'a, D>,
        destination: Destination<'a, u8, Bytes>,
        finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        let Some((stream, _)) = &mut self.0 else {
            return Poll::Ready(Ok(StreamResult::Dropped));
        };

        loop {
            match stream.read(FILE_READ_BYTES) {
                Ok(piece) if piece.is_empty() => match stream.ready().as_mut().poll(cx) {
                    Poll::Ready(()) => {}
                    // The next call gets the bytes that are being read now.
                    Poll::Pending if finish => return Poll::Ready(Ok(StreamResult::Cancelled)),
                    Poll::Pending => return Poll::Pending,
                },
                Ok(piece) => {
                    let room = destination.remaining(store.as_context_mut());
                    if room.is_none() && piece.len() >= FILE_READ_BYTES {
                        // The host itself reads, for example to send the file over the network.
                        // Start to read the next piece in advance. If that fails, the next call
                        // reports the error. Do not read in advance for a guest: it must see the
                        // file as it is at the time of its read.
                        stream.read(FILE_READ_BYTES).ok();
                    }
                    deliver(piece, room, store, destination);
                    return Poll::Ready(Ok(StreamResult::Completed));
                }
                Err(StreamError::Closed) => {
                    self.end(Ok(()));
                    return Poll::Ready(Ok(StreamResult::Dropped));
                }
                Err(error) => {
                    let code = error_code(error)?;
                    self.end(Err(code));
                    return Poll::Ready(Ok(StreamResult::Dropped));
                }
            }
        }
    }
}

/// Copies a piece directly into the guest's buffer if it fits, else puts it into the stream's
/// buffer. `room` is the size of the guest's buffer in bytes, `None` if the host reads.
fn deliver<D>(
    piece: Bytes,
    room: Option<usize>,
    store: StoreContextMut<'_, D>,
    mut destination: Destination<'_, u8, Bytes>,
) {
    if room.is_some_and(|room| room >= piece.len()) {
        let mut buffer = destination.as_direct(store, piece.len());
        buffer.remaining()[..piece.len()].copy_from_slice(&piece);
        buffer.mark_written(piece.len());
    } else {
        destination.set_buffer(piece);
    }
}

/// A file to which the guest writes. A write of the guest completes when its bytes are in the file.
struct FileConsumer {
    /// `None` once the stream has ended.
    open: Option<(DynOutputStream, OutcomeSender)>,
    /// Bytes of the guest's current write that are on their way to the file.
    pending_bytes: usize,
}

impl FileConsumer {
    fn end(&mut self, result: Result<(), ErrorCode>) {
        if let Some((_, sender)) = self.open.take() {
            // The guest may have dropped the future.
            sender.send(result).ok();
        }
    }
}

impl Drop for FileConsumer {
    fn drop(&mut self) {
        self.end(Ok(()));
    }
}

impl<D> StreamConsumer<D> for FileConsumer {
    type Item = u8;

    fn poll_consume(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        store: StoreContextMut<D>,
        source: Source<u8>,
        _finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        let FileConsumer {
            open,
            pending_bytes,
        } = &mut *self;
        let Some((stream, _)) = open else {
            return Poll::Ready(Ok(StreamResult::Dropped));
        };

        let mut source = source.as_direct(store);
        let error = loop {
            match stream.check_write() {
                // Wait even if the guest cancels: a write that has started cannot be undone.
                Ok(0) => ready!(stream.ready().as_mut().poll(cx)),
                Ok(_) if *pending_bytes > 0 => {
                    source.mark_read(std::mem::take(pending_bytes));
                    return Poll::Ready(Ok(StreamResult::Completed));
                }
                Ok(_) if source.remaining().is_empty() => {
                    return Poll::Ready(Ok(StreamResult::Completed));
                }
                Ok(_) => {
                    let bytes = source.remaining();
                    // The stream of a file takes any number of bytes at once.
                    let count = bytes.len().min(FILE_WRITE_BYTES);
                    match stream.write(Bytes::copy_from_slice(&bytes[..count])) {
                        Ok(()) => *pending_bytes = count,
                        Err(error) => break error,
                    }
                }
                Err(error) => break error,
            }
        };

        let code = error_code(error)?;
        self.end(Err(code));
        Poll::Ready(Ok(StreamResult::Dropped))
    }
}

/// Returns the guest's error code for a failed read or write. An error is a trap.
fn error_code(error: StreamError) -> wasmtime::Result<ErrorCode> {
    match error {
        StreamError::LastOperationFailed(error) => Ok(error
            .downcast::<std::io::Error>()
            .map_or(ErrorCode::Io, ErrorCode::from)),
        StreamError::Closed => Ok(ErrorCode::Io),
        StreamError::Trap(error) => Err(error),
    }
}
