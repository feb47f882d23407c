//! The messages on the stream of an overlay connection, after its header and the reply.
//!
//! Each message starts with four bytes: its kind, and a number of bytes in big-endian order.

/// The size of the start of a message.
pub(super) const HEAD_BYTES: usize = 4;

const DATA: u8 = 0;
const CREDIT: u8 = 1;
const END: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Message {
    /// This many bytes of the connection follow.
    Data(usize),
    /// The peer may send this many more bytes of data.
    Credit(usize),
    /// No more data follows. The stream stays open for credit.
    End,
}

// Data and credit never exceed the capacity of a pipe, and must fit into three bytes.
const _: () = assert!(minicloud_net::limits::PIPE_BYTES_MAX < 1 << 24);

impl Message {
    pub(super) fn encode(self) -> [u8; HEAD_BYTES] {
        let (kind, bytes) = match self {
            Message::Data(bytes) => (DATA, bytes),
            Message::Credit(bytes) => (CREDIT, bytes),
            Message::End => (END, 0),
        };
        let [_, high, middle, low] = (bytes as u32).to_be_bytes();
        [kind, high, middle, low]
    }

    /// Returns `None` if the kind is unknown.
    pub(super) fn decode([kind, high, middle, low]: [u8; HEAD_BYTES]) -> Option<Message> {
        let bytes = u32::from_be_bytes([0, high, middle, low]) as usize;
        match kind {
            DATA => Some(Message::Data(bytes)),
            CREDIT => Some(Message::Credit(bytes)),
            END => Some(Message::End),
            _ => None,
        }
    }
}
