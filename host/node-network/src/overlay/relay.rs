//! Carries a connection between two nodes, with flow control of its own.
//!
//! QUIC would buffer more than a megabyte for each stream that is not read, and no task would pay for
//! it. Here a node sends only as many bytes as the pipe on the other node has room for. That node can
//! therefore always read its stream, and all unread data is in a pipe. See
//! `host/decisions/0019-connections-between-nodes-use-credit.md`.
use std::future::poll_fn;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::{Buf, Bytes};
use minicloud_net::{Connection, PipeReader, PipeWriter};
use minicloud_node_transport::BoxStream;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

use super::message::{HEAD_BYTES, Message};

/// The maximum number of bytes that are read or written at a time.
const CHUNK_BYTES_MAX: usize = 32 << 10;

/// The data that came directly after the header of the connection, and not in a message.
#[derive(Clone, Copy)]
pub(super) enum FirstBytes {
    /// This node has sent so many bytes.
    Sent(usize),
    /// So many bytes are next in the stream.
    Expected(usize),
}

/// Carries data until both directions have ended, or one end resets the connection. The pipes of
/// `connection` must be empty in the direction of the task, and as large as those on the other node.
pub(super) async fn relay(stream: BoxStream, connection: Connection, first: FirstBytes) {
    let mut relay = Relay::new(stream, connection, first);
    match poll_fn(|cx| relay.poll(cx)).await {
        Ok(()) => drop(relay.stream.shutdown().await),
        Err(Reset) => relay.reset(),
    }
}

struct Relay {
    stream: BoxStream,
    outgoing: Outgoing,
    incoming: Incoming,
    /// The start of the message that is being sent, and how much of it the stream has accepted.
    head: [u8; HEAD_BYTES],
    head_sent_bytes: usize,
    /// The data of this message that the stream has not accepted yet.
    payload: Bytes,
    /// Whether the peer has stopped reading the stream.
    is_abandoned: bool,
}

/// The data for the other node.
struct Outgoing {
    /// `None` after the end of the data.
    reader: Option<PipeReader>,
    /// The number of bytes that this node may still send.
    credit_bytes: usize,
}

/// The data from the other node.
struct Incoming {
    /// `None` after the end of the data, or if the task no longer reads. Data is then discarded.
    writer: Option<PipeWriter>,
    capacity_bytes: usize,
    /// The number of bytes that the other node may still send. The pipe has room for them.
    granted_bytes: usize,
    /// The start of the next message, as far as it has arrived.
    head: [u8; HEAD_BYTES],
    head_bytes: usize,
    /// The number of bytes of the current message that have not arrived yet.
    data_left_bytes: usize,
    has_ended: bool,
}

/// One end has reset the connection, or the other node has broken the protocol.
struct Reset;

impl Relay {
    fn new(stream: BoxStream, connection: Connection, first: FirstBytes) -> Relay {
        let (reader, writer) = connection.into_split();
        let capacity_bytes = writer.capacity_bytes();
        let (sent_bytes, expected_bytes) = match first {
            FirstBytes::Sent(bytes) => (bytes, 0),
            FirstBytes::Expected(bytes) => (0, bytes),
        };

        Relay {
            stream,
            outgoing: Outgoing {
                reader: Some(reader),
                credit_bytes: capacity_bytes.saturating_sub(sent_bytes),
            },
            incoming: Incoming {
                writer: Some(writer),
                capacity_bytes,
                granted_bytes: capacity_bytes,
                head: [0; HEAD_BYTES],
                head_bytes: 0,
                data_left_bytes: expected_bytes,
                has_ended: false,
            },
            head: [0; HEAD_BYTES],
            head_sent_bytes: HEAD_BYTES,
            payload: Bytes::new(),
            is_abandoned: false,
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Reset>> {
        if self.poll_receive(cx)?.is_ready() {
            return Poll::Ready(Ok(()));
        }

        let is_sent = self.poll_send(cx)?.is_ready();
        if is_sent && self.outgoing.reader.is_none() && self.incoming.is_over(cx) {
            Poll::Ready(Ok(()))
        } else {
            Poll::Pending
        }
    }

    /// Handles everything that has arrived. Ready when the other node has closed the stream.
    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Reset>> {
        let mut buffer = [MaybeUninit::uninit(); CHUNK_BYTES_MAX];
        loop {
            let mut buffer = ReadBuf::uninit(&mut buffer);
            let Poll::Ready(read) = Pin::new(&mut self.stream).poll_read(cx, &mut buffer) else {
                return Poll::Pending;
            };

            match (read, buffer.filled()) {
                (Ok(()), []) if self.incoming.has_ended => return Poll::Ready(Ok(())),
                (Ok(()), []) | (Err(_), _) => return Poll::Ready(Err(Reset)),
                (Ok(()), bytes) => self.receive(bytes)?,
            }
        }
    }

    fn receive(&mut self, mut bytes: &[u8]) -> Result<(), Reset> {
        while !bytes.is_empty() {
            match self.incoming.take_message(&mut bytes)? {
                Some(Message::Data(count)) => self.incoming.data_left_bytes = count,
                Some(Message::Credit(count)) => self.outgoing.add_credit(count),
                Some(Message::End) => self.incoming.end(),
                None => {}
            }
        }
        Ok(())
    }

    /// Sends credit and data. Ready when there is nothing to send at the moment.
    fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Reset>> {
        while !self.is_abandoned {
            if self.poll_write_message(cx).is_pending() {
                return Poll::Pending;
            }

            let (message, payload) = match self.incoming.grant(cx) {
                Some(count) => (Message::Credit(count), Bytes::new()),
                None => match self.outgoing.next(cx)? {
                    Some(next) => next,
                    None => break,
                },
            };
            self.head = message.encode();
            self.head_sent_bytes = 0;
            self.payload = payload;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_write_message(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let head = &self.head[self.head_sent_bytes..];
            let next = if head.is_empty() { &self.payload } else { head };
            if next.is_empty() {
                return Poll::Ready(());
            }

            match Pin::new(&mut self.stream).poll_write(cx, next) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(Ok(0) | Err(_)) => break,
                Poll::Ready(Ok(count)) if head.is_empty() => self.payload.advance(count),
                Poll::Ready(Ok(count)) => self.head_sent_bytes += count,
            }
        }

        // Writes of the task fail from now on. It can still read what the other node has sent.
        self.is_abandoned = true;
        self.outgoing.reader = None;
        Poll::Ready(())
    }

    /// Ends the connection, so that both ends get an error.
    fn reset(mut self) {
        self.stream.reset();
        if let Some(mut writer) = self.incoming.writer {
            writer.reset();
        }
    }
}

impl Outgoing {
    fn add_credit(&mut self, bytes: usize) {
        self.credit_bytes = self.credit_bytes.saturating_add(bytes);
    }

    /// Returns the next message with its data, or `None` if there is no data or no credit.
    fn next(&mut self, cx: &mut Context<'_>) -> Result<Option<(Message, Bytes)>, Reset> {
        let Some(reader) = &mut self.reader else {
            return Ok(None);
        };
        if self.credit_bytes == 0 {
            return match reader.poll_reset(cx) {
                Poll::Ready(()) => Err(Reset),
                Poll::Pending => Ok(None),
            };
        }

        match reader.poll_read_bytes(cx, self.credit_bytes.min(CHUNK_BYTES_MAX)) {
            Poll::Pending => Ok(None),
            Poll::Ready(Err(_)) => Err(Reset),
            Poll::Ready(Ok(data)) if data.is_empty() => {
                self.reader = None;
                Ok(Some((Message::End, data)))
            }
            Poll::Ready(Ok(data)) => {
                self.credit_bytes -= data.len();
                Ok(Some((Message::Data(data.len()), data)))
            }
        }
    }
}

impl Incoming {
    /// Takes some bytes from the front. Passes them to the task if they are data, and returns a
    /// message if they complete its start.
    fn take_message(&mut self, bytes: &mut &[u8]) -> Result<Option<Message>, Reset> {
        if self.data_left_bytes > 0 {
            let (data, rest) = bytes.split_at(self.data_left_bytes.min(bytes.len()));
            *bytes = rest;
            return self.deliver(data).map(|()| None);
        }

        let count = (HEAD_BYTES - self.head_bytes).min(bytes.len());
        bytes.copy_to_slice(&mut self.head[self.head_bytes..][..count]);
        self.head_bytes += count;
        if self.head_bytes < HEAD_BYTES {
            return Ok(None);
        }

        self.head_bytes = 0;
        Message::decode(self.head).map(Some).ok_or(Reset)
    }

    fn deliver(&mut self, data: &[u8]) -> Result<(), Reset> {
        self.granted_bytes = self.granted_bytes.checked_sub(data.len()).ok_or(Reset)?;
        self.data_left_bytes -= data.len();

        if let Some(writer) = &mut self.writer
            && writer.push_copy(data).is_err()
        {
            self.writer = None;
        }
        Ok(())
    }

    /// Returns new credit for the other node, if it has used half of its credit and the task has read
    /// a quarter of the capacity. Short connections therefore send no credit at all.
    fn grant(&mut self, cx: &mut Context<'_>) -> Option<usize> {
        if self.has_ended || self.granted_bytes > self.capacity_bytes / 2 {
            return None;
        }

        let room_min = self.granted_bytes + self.capacity_bytes / 4;
        let room = match self
            .writer
            .as_mut()
            .map(|pipe| pipe.poll_room(cx, room_min))
        {
            Some(Poll::Pending) => return None,
            Some(Poll::Ready(Ok(room))) => room,
            Some(Poll::Ready(Err(_))) | None => self.capacity_bytes,
        };
        Some(room - std::mem::replace(&mut self.granted_bytes, room))
    }

    fn end(&mut self) {
        self.has_ended = true;
        self.writer = None;
    }

    /// Whether the data has ended, or the task no longer reads it.
    fn is_over(&mut self, cx: &mut Context<'_>) -> bool {
        let writer = self.writer.as_mut();
        writer.is_none_or(|writer| writer.poll_closed(cx).is_ready())
    }
}
