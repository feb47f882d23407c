//! Copies data between a connection of the virtual network and a stream, in both directions, with
//! half-close, reset and back-pressure.
//!
//! Each connection has one task and needs no locks. Chunks are passed on in both directions without
//! copying them into another buffer. There is no timeout, because a connection can be idle for
//! days. The ingress and the API use this for sockets.
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use minicloud_net::{Connection, PipeReader, PipeWriter};
use minicloud_node_transport::BoxStream;
use tokio::io::AsyncWrite;
use tokio_util::io::poll_read_buf;

/// The maximum number of bytes that are copied at a time in each direction.
const CHUNK_BYTES_MAX: usize = 64 << 10;
/// The minimum number of bytes to request from the stream at a time.
const CHUNK_BYTES_MIN: usize = 4 << 10;

/// Copies data until both directions have ended, or one end resets the connection. Dropping the future
/// resets the connection.
pub async fn pump(stream: BoxStream, connection: Connection) {
    let mut pump = Pump::new(stream, connection);
    poll_fn(|cx| pump.poll(cx)).await;
}

struct Pump {
    stream: BoxStream,
    outgoing: Outgoing,
    incoming: Incoming,
}

/// The direction from the connection to the stream.
struct Outgoing {
    /// `None` if the stream accepts no more data. Then writes at the other end of the connection
    /// fail.
    reader: Option<PipeReader>,
    chunk: Bytes,
    state: Direction,
}

/// The direction from the stream to the connection.
struct Incoming {
    /// `None` if there is no reader any more. Then further data is discarded.
    writer: Option<PipeWriter>,
    chunk: BytesMut,
    /// How many bytes to request. The number grows while the stream fills the chunks, so that a few
    /// bytes do not keep a large chunk in memory.
    chunk_bytes: usize,
    state: Direction,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Open,
    /// All data is written, and the end of the stream is being sent.
    Ending,
    Done,
}

/// One end has reset the connection.
struct Reset;

impl Pump {
    fn new(stream: BoxStream, connection: Connection) -> Pump {
        let (reader, writer) = connection.into_split();
        Pump {
            stream,
            outgoing: Outgoing {
                reader: Some(reader),
                chunk: Bytes::new(),
                state: Direction::Open,
            },
            incoming: Incoming {
                writer: Some(writer),
                chunk: BytesMut::new(),
                chunk_bytes: CHUNK_BYTES_MIN,
                state: Direction::Open,
            },
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let polled = self.poll_both(cx);
        match polled {
            Poll::Ready(Ok(())) => self.incoming.end(),
            Poll::Ready(Err(Reset)) => self.reset(),
            Poll::Pending => {}
        }
        polled.map(|_| ())
    }

    fn poll_both(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Reset>> {
        let outgoing = done(self.poll_outgoing(cx))?;
        let incoming = done(self.poll_incoming(cx))?;
        // If there is nothing left to write and no reader any more, the connection has ended, even
        // if the peer still sends data.
        if outgoing && (incoming || self.incoming.is_unread(cx)) {
            Poll::Ready(Ok(()))
        } else {
            Poll::Pending
        }
    }

    /// Ends the connection, so that both ends get an error.
    fn reset(&mut self) {
        self.stream.reset();
        self.outgoing.reader = None;
        if let Some(mut writer) = self.incoming.writer.take() {
            writer.reset();
        }
    }

    fn poll_outgoing(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Reset>> {
        loop {
            match self.outgoing.state {
                Direction::Done => return Poll::Ready(Ok(())),
                Direction::Ending => {
                    let ended = ready!(Pin::new(&mut self.stream).poll_shutdown(cx));
                    self.outgoing.finish(ended.is_ok());
                }
                Direction::Open if self.outgoing.chunk.has_remaining() => {
                    match ready!(Pin::new(&mut self.stream).poll_write(cx, &self.outgoing.chunk)) {
                        Ok(count) if count > 0 => self.outgoing.chunk.advance(count),
                        _ => self.outgoing.finish(false),
                    }
                }
                Direction::Open => {
                    let Some(reader) = &mut self.outgoing.reader else {
                        self.outgoing.state = Direction::Done;
                        continue;
                    };

                    match reader.poll_read_bytes(cx, CHUNK_BYTES_MAX) {
                        Poll::Ready(Ok(chunk)) if chunk.is_empty() => {
                            self.outgoing.state = Direction::Ending
                        }
                        Poll::Ready(Ok(chunk)) => self.outgoing.chunk = chunk,
                        Poll::Ready(Err(_)) => return Poll::Ready(Err(Reset)),
                        Poll::Pending => {
                            // A buffering stream must not hold the data back until there is more.
                            // Sockets send it immediately.
                            let _ = Pin::new(&mut self.stream).poll_flush(cx);
                            return Poll::Pending;
                        }
                    }
                }
            }
        }
    }

    fn poll_incoming(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Reset>> {
        loop {
            if self.incoming.state == Direction::Done {
                return Poll::Ready(Ok(()));
            }

            let room = ready!(self.incoming.poll_room(cx));
            self.incoming.reserve(room);
            let read = poll_read_buf(
                Pin::new(&mut self.stream),
                cx,
                &mut (&mut self.incoming.chunk).limit(room),
            );

            match read {
                Poll::Ready(Ok(0)) => self.incoming.end(),
                Poll::Ready(Ok(count)) => self.incoming.push(count),
                Poll::Ready(Err(_)) => return Poll::Ready(Err(Reset)),
                Poll::Pending => {
                    // An idle connection must not keep memory for data that may never arrive.
                    self.incoming.chunk = BytesMut::new();
                    return Poll::Pending;
                }
            }
        }
    }
}

impl Drop for Pump {
    fn drop(&mut self) {
        if let Some(writer) = &mut self.incoming.writer {
            writer.reset();
        }
    }
}

/// Returns whether the direction is done, or an error if the connection was reset.
fn done(polled: Poll<Result<(), Reset>>) -> Result<bool, Reset> {
    match polled {
        Poll::Ready(result) => result.map(|()| true),
        Poll::Pending => Ok(false),
    }
}

impl Outgoing {
    /// Ends the direction. If it is not `clean`, the other end accepts no more data, and further
    /// writes to the connection fail.
    fn finish(&mut self, clean: bool) {
        self.state = Direction::Done;
        self.chunk = Bytes::new();
        if !clean {
            self.reader = None;
        }
    }
}

impl Incoming {
    /// Waits until the connection has room, and returns how many bytes to read.
    fn poll_room(&mut self, cx: &mut Context<'_>) -> Poll<usize> {
        let Some(writer) = &mut self.writer else {
            return Poll::Ready(self.chunk_bytes);
        };
        match ready!(writer.poll_writable(cx)) {
            Ok(room) => Poll::Ready(room.min(self.chunk_bytes)),
            Err(_) => {
                self.writer = None;
                Poll::Ready(self.chunk_bytes)
            }
        }
    }

    fn reserve(&mut self, bytes: usize) {
        match &self.writer {
            Some(writer) => writer.charge(|| self.chunk.reserve(bytes)),
            None => self.chunk.reserve(bytes),
        }
    }

    /// Returns whether there is no reader any more.
    fn is_unread(&mut self, cx: &mut Context<'_>) -> bool {
        self.writer
            .as_mut()
            .is_none_or(|writer| writer.poll_closed(cx).is_ready())
    }

    /// Passes the last `count` bytes to the connection.
    fn push(&mut self, count: usize) {
        let filled = count >= self.chunk_bytes;
        self.chunk_bytes = if filled {
            CHUNK_BYTES_MAX.min(self.chunk_bytes * 2)
        } else {
            CHUNK_BYTES_MIN.max(self.chunk_bytes / 2)
        };

        let chunk = self.chunk.split().freeze();
        if let Some(writer) = &mut self.writer
            && writer.push(chunk).is_err()
        {
            // The reader was closed in the meantime.
            self.writer = None;
        }
    }

    fn end(&mut self) {
        self.state = Direction::Done;
        if let Some(writer) = self.writer.take() {
            writer.close();
        }
    }
}
