//! One direction of a connection: a queue of chunks between one writer and one reader.
//!
//! The queue is bounded in bytes. Small writes are copied into shared chunks, so the number of
//! chunks and their memory are bounded too. Wakers are called after the lock is released.
//!
//! The unread bytes count against the account of the reader. If the reader is on another node, they
//! count against that of the writer.
//!
//! A pipe has no address. [`crate::Connection`] combines two pipes with two addresses, and overlays
//! copy between pipes and the network.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker, ready};

use bytes::{Bytes, BytesMut};
use minicloud_heap::Account;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::connection::End;
use crate::error::NetError;
use crate::limits;
use crate::task::Unattached;
use crate::wakers::register;

use self::state::{State, Writing};

mod state;

/// Reads what the other end wrote. Once it is dropped, writes of the other end fail with
/// [`NetError::Reset`].
#[derive(Debug)]
pub struct PipeReader {
    pipe: Arc<Pipe>,
    end: Option<Arc<End>>,
}

/// Writes to the other end. Dropping it ends the stream.
#[derive(Debug)]
pub struct PipeWriter {
    pipe: Arc<Pipe>,
    end: Option<Arc<End>>,
}

/// Creates a pipe that holds at most `capacity_bytes` unread bytes. It allocates no buffer until
/// something is written.
pub fn pipe(capacity_bytes: usize) -> (PipeWriter, PipeReader) {
    let pipe = Arc::new(Pipe {
        state: Mutex::new(State::new(capacity_bytes.max(1))),
        reader_account: OnceLock::new(),
        writer_account: OnceLock::new(),
        lingering: OnceLock::new(),
    });
    let writer = PipeWriter {
        pipe: pipe.clone(),
        end: None,
    };
    let reader = PipeReader { pipe, end: None };
    (writer, reader)
}

#[derive(Debug)]
pub(crate) struct Pipe {
    state: Mutex<State>,
    pub(crate) reader_account: OnceLock<Account>,
    pub(crate) writer_account: OnceLock<Account>,
    /// Set if the writer has closed its connection, but still pays for the unread bytes.
    pub(crate) lingering: OnceLock<Unattached>,
}

fn wake(waker: Option<Waker>) {
    if let Some(waker) = waker {
        waker.wake();
    }
}

impl Pipe {
    fn charge<T>(&self, allocate: impl FnOnce() -> T) -> T {
        match self.reader_account.get().or(self.writer_account.get()) {
            Some(account) => account.charge(allocate),
            None => allocate(),
        }
    }

    pub(crate) fn has_data_for_another_node(&self) -> bool {
        self.reader_account.get().is_none() && self.state.lock().len > 0
    }

    /// Ends the stream: [`Writing::Finished`] keeps the unread bytes, [`Writing::Reset`] discards
    /// them. If the stream has already ended, this does nothing.
    fn end_writing(&self, how: Writing) {
        let mut state = self.state.lock();
        if state.writing != Writing::Open {
            return;
        }

        state.writing = how;
        let discarded = (how == Writing::Reset).then(|| state.discard());
        let reader = state.read_waker.take();
        let writer = state.write_waker.take();
        drop(state);

        drop(discarded);
        wake(reader);
        wake(writer);
    }

    fn end_reading(&self) {
        let mut state = self.state.lock();
        if state.reader_gone {
            return;
        }

        state.reader_gone = true;
        let discarded = state.discard();
        let reader = state.read_waker.take();
        let writer = state.write_waker.take();
        drop(state);

        drop(discarded);
        drop(reader);
        wake(writer);
    }

    /// Called when the task that writes is detached. If it had finished the stream, the other end
    /// still receives everything; otherwise the stream is reset.
    pub(crate) fn abort_writer(&self) {
        self.end_writing(Writing::Reset);
    }

    /// Called when the task that reads is detached. Its reads and the writes of the other end fail.
    pub(crate) fn abort_reader(&self) {
        let mut state = self.state.lock();
        state.writing = Writing::Reset;
        state.reader_gone = true;
        let discarded = state.discard();
        let reader = state.read_waker.take();
        let writer = state.write_waker.take();
        drop(state);

        drop(discarded);
        wake(reader);
        wake(writer);
    }
}

impl PipeReader {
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
        self.count(bytes.len());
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

        self.count(count);
        Ok(count)
    }

    fn count(&self, bytes: usize) {
        if let Some(end) = &self.end {
            end.count_received(bytes);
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
        self.pipe.end_reading();
    }
}

impl PipeWriter {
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
            self.charge(|| state.enqueue(bytes));
        }
        let reader = if count > 0 {
            state.read_waker.take()
        } else {
            None
        };
        drop(state);

        wake(reader);
        self.count(count);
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
        self.count(bytes.len());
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

    /// Aborts the stream: unread bytes are discarded, and reads fail with [`NetError::Reset`].
    pub fn reset(self) {
        self.pipe.end_writing(Writing::Reset);
    }

    fn count(&self, bytes: usize) {
        if let Some(end) = &self.end {
            end.count_sent(bytes);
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
