//! The end of a pipe that reads.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use tokio::io::{AsyncRead, ReadBuf};

use super::state::Writing;
use super::{Pipe, wake};
use crate::connection::End;
use crate::error::NetError;
use crate::wakers::register;

/// Reads what the other end wrote. Once it is dropped, writes of the other end fail with
/// [`NetError::Reset`]. If it belongs to a [`crate::TcpSocket`], they are discarded instead, until
/// the socket and its writer are dropped too.
#[derive(Debug)]
pub struct PipeReader {
    pipe: Arc<Pipe>,
    end: Option<Arc<End>>,
}

impl PipeReader {
    pub(super) fn new(pipe: Arc<Pipe>) -> PipeReader {
        PipeReader { pipe, end: None }
    }

    /// Ready once a read would return immediately: there are bytes, or the stream has ended or was
    /// reset.
    pub fn poll_readable(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.pipe.state.lock();
        if state.len > 0 || state.ended().is_some() {
            return Poll::Ready(());
        }

        let displaced = register(&mut state.read_waker, cx.waker());
        drop(state);
        drop(displaced);
        Poll::Pending
    }

    /// Ready once the stream has ended or was reset, even if some bytes are unread.
    pub fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), NetError>> {
        let mut state = self.pipe.state.lock();
        if let Some(ended) = state.ended() {
            return Poll::Ready(ended);
        }

        let displaced = register(&mut state.read_waker, cx.waker());
        drop(state);
        drop(displaced);
        Poll::Pending
    }

    /// Returns how the stream ended, or `None` while it is open or has unread bytes.
    pub fn outcome(&self) -> Option<Result<(), NetError>> {
        let state = self.pipe.state.lock();
        state.ended().filter(|_| state.len == 0)
    }

    /// Ready once the stream was reset. This reads nothing.
    pub fn poll_reset(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.pipe.state.lock();
        if state.writing == Writing::Reset {
            return Poll::Ready(());
        }

        let displaced = register(&mut state.read_waker, cx.waker());
        drop(state);
        drop(displaced);
        Poll::Pending
    }

    /// Returns the next bytes, at most `max` of them, without copying where possible. The result is
    /// empty at the end of the stream. `max` must be at least 1.
    pub fn poll_read_bytes(
        &mut self,
        cx: &mut Context<'_>,
        max: usize,
    ) -> Poll<Result<Bytes, NetError>> {
        if let Some(result) = self.try_read_bytes(max).transpose() {
            return Poll::Ready(result);
        }

        ready!(self.poll_readable(cx));
        // This is never `None`: since `poll_readable`, only the writer can have changed the pipe,
        // and nothing that it does makes a reader wait again.
        Poll::Ready(self.try_read_bytes(max).map(Option::unwrap_or_default))
    }

    /// Like [`Self::poll_read_bytes`], but returns `None` instead of waiting. A registered waker
    /// stays registered.
    pub fn try_read_bytes(&mut self, max: usize) -> Result<Option<Bytes>, NetError> {
        if max == 0 {
            return Err(NetError::InvalidArgument);
        }

        let mut state = self.pipe.state.lock();
        if state.len == 0 {
            return match state.ended() {
                None => Ok(None),
                Some(Ok(())) => Ok(Some(Bytes::new())),
                Some(Err(error)) => Err(error),
            };
        }

        let bytes = state.take(max);
        let writer = state.writer_to_wake();
        drop(state);
        wake(writer);
        self.record(&bytes);
        Ok(Some(bytes))
    }

    /// Copies the next bytes into `buffer` and returns their number. It is 0 at the end of the
    /// stream, or if `buffer` is empty.
    pub fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<Result<usize, NetError>> {
        if buffer.is_empty() {
            return Poll::Ready(Ok(0));
        }
        ready!(self.poll_readable(cx));
        Poll::Ready(self.read_now(buffer))
    }

    fn read_now(&mut self, buffer: &mut [u8]) -> Result<usize, NetError> {
        let mut count = 0;
        while count < buffer.len() {
            let mut state = self.pipe.state.lock();
            if state.len == 0 {
                if count == 0 {
                    state.ended().transpose()?;
                }
                break;
            }

            let copied = state.copy_from_tail(&mut buffer[count..]);
            // Large chunks are copied after the lock is released, so that the writer does not have
            // to wait.
            let chunk = if copied == 0 {
                state.take(buffer.len() - count)
            } else {
                Bytes::new()
            };
            let writer = state.writer_to_wake();
            drop(state);
            wake(writer);

            count += copied;
            buffer[count..count + chunk.len()].copy_from_slice(&chunk);
            count += chunk.len();
        }

        self.record(&buffer[..count]);
        Ok(count)
    }

    /// Counts bytes as received by the task. Reads do this themselves.
    pub fn count(&self, bytes: usize) {
        if let Some(end) = &self.end {
            end.count_received(bytes);
        }
    }

    fn record(&self, bytes: &[u8]) {
        if let Some(end) = &self.end {
            end.record_received(bytes);
        }
    }

    pub(crate) fn set_end(&mut self, end: Arc<End>) {
        self.end = Some(end);
    }

    pub(crate) fn end(&self) -> Option<&Arc<End>> {
        self.end.as_ref()
    }

    pub(crate) fn pipe(&self) -> &Arc<Pipe> {
        &self.pipe
    }
}

impl Drop for PipeReader {
    fn drop(&mut self) {
        if self.end.as_ref().is_some_and(|end| end.outlives_reader()) {
            self.pipe.start_discarding();
        } else {
            self.pipe.end_reading();
        }
    }
}

impl AsyncRead for PipeReader {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if buffer.remaining() == 0 {
            return Poll::Ready(Ok(()));
        }

        // `PipeReader::poll_read` needs an initialized slice, so the whole buffer would have to be
        // zeroed first. `put_slice` avoids that.
        let reader = self.get_mut();
        let bytes = ready!(reader.poll_read_bytes(cx, buffer.remaining()))?;
        buffer.put_slice(&bytes);

        // Further chunks fill the rest of the buffer. If the stream has ended or failed, the next
        // read reports it.
        while buffer.remaining() > 0 {
            match reader.try_read_bytes(buffer.remaining()) {
                Ok(Some(bytes)) if !bytes.is_empty() => buffer.put_slice(&bytes),
                _ => break,
            }
        }
        Poll::Ready(Ok(()))
    }
}
