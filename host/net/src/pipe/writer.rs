//! The end of a pipe that writes.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use tokio::io::AsyncWrite;

use super::state::Writing;
use super::{Pipe, wake};
use crate::connection::End;
use crate::error::NetError;
use crate::limits;
use crate::wakers::register;

/// Writes to the other end. Dropping it ends the stream.
#[derive(Debug)]
pub struct PipeWriter {
    pipe: Arc<Pipe>,
    end: Option<Arc<End>>,
}

impl PipeWriter {
    pub(super) fn new(pipe: Arc<Pipe>) -> PipeWriter {
        PipeWriter { pipe, end: None }
    }

    /// Ready with the number of bytes that [`Self::push`] accepts now, which is at least 1. Fails
    /// once written bytes would no longer arrive.
    pub fn poll_writable(&mut self, cx: &mut Context<'_>) -> Poll<Result<usize, NetError>> {
        self.poll_room(cx, 1)
    }

    /// Like [`Self::poll_writable`], but waits until there is room for `bytes_min` bytes.
    pub fn poll_room(
        &mut self,
        cx: &mut Context<'_>,
        bytes_min: usize,
    ) -> Poll<Result<usize, NetError>> {
        let mut state = self.pipe.state.lock();
        let room = state.room()?;
        if room >= bytes_min {
            return Poll::Ready(Ok(room));
        }

        let displaced = register(&mut state.write_waker, cx.waker());
        drop(state);
        drop(displaced);
        Poll::Pending
    }

    /// Returns the number of bytes that [`Self::push`] accepts now, which can be 0. A registered
    /// waker stays registered.
    pub fn room(&self) -> Result<usize, NetError> {
        self.pipe.state.lock().room()
    }

    /// Returns the maximum number of unread bytes.
    pub fn capacity_bytes(&self) -> usize {
        self.pipe.state.lock().capacity
    }

    /// Counts what `allocate` allocates like the unread bytes of this pipe.
    pub fn charge<T>(&self, allocate: impl FnOnce() -> T) -> T {
        self.pipe.charge(allocate)
    }

    /// Sends all of `bytes`, or fails with [`NetError::WouldBlock`] if there is not enough room for
    /// them. Large chunks are not copied, so allocate them inside [`Self::charge`].
    pub fn push(&mut self, bytes: Bytes) -> Result<(), NetError> {
        let count = bytes.len();
        let mut state = self.pipe.state.lock();
        if count > state.room()? {
            return Err(NetError::WouldBlock);
        }

        if count < limits::COALESCE_BELOW_BYTES {
            self.charge(|| state.append(&bytes));
        } else {
            self.charge(|| state.enqueue(bytes.clone()));
        }
        let reader = if count > 0 {
            state.read_waker.take()
        } else {
            None
        };
        drop(state);

        wake(reader);
        self.record(&bytes);
        Ok(())
    }

    /// Copies as many of `bytes` as fit now and returns their number. It is at least 1, unless
    /// `bytes` is empty.
    pub fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<Result<usize, NetError>> {
        if bytes.is_empty() {
            return Poll::Ready(self.room().map(|_| 0));
        }
        let room = ready!(self.poll_writable(cx))?;
        let count = room.min(bytes.len()).min(limits::WRITE_BYTES_MAX);
        Poll::Ready(self.push_copy(&bytes[..count]).map(|()| count))
    }

    /// Like [`Self::poll_write`] for the concatenated slices. The reader is woken only once.
    pub fn poll_write_gathered(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<Result<usize, NetError>> {
        let total: usize = slices.iter().map(|slice| slice.len()).sum();
        if total == 0 {
            return Poll::Ready(self.room().map(|_| 0));
        }

        let room = ready!(self.poll_writable(cx))?;
        let count = room.min(total).min(limits::WRITE_BYTES_MAX);
        let mut gathered = self.charge(|| BytesMut::with_capacity(count));
        for slice in slices {
            let left = count - gathered.len();
            gathered.extend_from_slice(&slice[..slice.len().min(left)]);
        }
        Poll::Ready(self.push(gathered.freeze()).map(|()| count))
    }

    /// Like [`Self::push`], but copies the bytes.
    pub fn push_copy(&mut self, bytes: &[u8]) -> Result<(), NetError> {
        if bytes.len() >= limits::COALESCE_BELOW_BYTES {
            let copy = self.charge(|| Bytes::copy_from_slice(bytes));
            return self.push(copy);
        }

        let mut state = self.pipe.state.lock();
        if bytes.len() > state.room()? {
            return Err(NetError::WouldBlock);
        }
        self.charge(|| state.append(bytes));
        let reader = state.read_waker.take_if(|_| !bytes.is_empty());
        drop(state);

        wake(reader);
        self.record(bytes);
        Ok(())
    }

    /// Ready once the other end has read everything or is gone.
    pub fn poll_drained(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.pipe.state.lock();
        if state.len == 0 {
            return Poll::Ready(());
        }

        let displaced = register(&mut state.write_waker, cx.waker());
        drop(state);
        drop(displaced);
        Poll::Pending
    }

    /// Ready once written bytes would no longer arrive, because the other end is gone or this end
    /// is closed.
    pub fn poll_closed(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.pipe.state.lock();
        if state.room().is_err() {
            return Poll::Ready(());
        }

        let displaced = register(&mut state.write_waker, cx.waker());
        drop(state);
        drop(displaced);
        Poll::Pending
    }

    /// Ends the stream. The reader still receives everything that was written. Dropping the writer
    /// does the same.
    pub fn close(self) {}

    /// Like [`Self::close`], but keeps the writer, so that the caller can wait for
    /// [`Self::poll_drained`].
    pub fn finish(&mut self) {
        self.pipe.end_writing(Writing::Finished);
    }

    /// Aborts the stream: unread bytes are discarded, and reads fail with [`NetError::Reset`]. It has
    /// no effect after [`PipeWriter::finish`].
    pub fn reset(&mut self) {
        self.pipe.end_writing(Writing::Reset);
    }

    /// Like [`Self::reset`], but the reader first gets the unread bytes.
    pub fn fail(&mut self) {
        self.pipe.end_writing(Writing::Failed);
    }

    /// Whether writes succeed without reaching a reader.
    pub fn is_discarded(&self) -> bool {
        self.pipe.state.lock().is_discarding
    }

    /// Counts bytes as sent by the task. Writes do this themselves.
    pub fn count(&self, bytes: usize) {
        if let Some(end) = &self.end {
            end.count_sent(bytes);
        }
    }

    fn record(&self, bytes: &[u8]) {
        if let Some(end) = &self.end {
            end.record_sent(bytes);
        }
    }

    pub(crate) fn set_end(&mut self, end: Arc<End>) {
        self.end = Some(end);
    }

    pub(crate) fn pipe(&self) -> &Arc<Pipe> {
        &self.pipe
    }
}

impl Drop for PipeWriter {
    fn drop(&mut self) {
        self.pipe.end_writing(Writing::Finished);
    }
}

impl AsyncWrite for PipeWriter {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        PipeWriter::poll_write(self.get_mut(), cx, bytes).map_err(io::Error::from)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut()
            .poll_write_gathered(cx, slices)
            .map_err(io::Error::from)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().finish();
        Poll::Ready(Ok(()))
    }
}
