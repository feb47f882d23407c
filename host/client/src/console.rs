//! The protocol of a console: the standard streams of a task, between its node and `minicloud run`.
//!
//! Each message has one byte for its kind, four bytes for its length in big-endian order, and its
//! content. Each direction ends with [`Message::End`] or [`Message::Lost`]. A stream that ends without
//! one of them was interrupted.
use std::io;

use bytes::Bytes;
use minicloud_core::task::LogStream;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// The maximum size of the content of a message.
pub const MESSAGE_BYTES_MAX: usize = 1 << 20;

/// The reason in a [`Message::Lost`] starts with this if the cluster cannot record the start or the end
/// of the task. No output is missing then.
pub const STATE_UNKNOWN: &str = "the state of the task is unknown";

const STDIN: u8 = 0;
const STDOUT: u8 = 1;
const STDERR: u8 = 2;
const END: u8 = 3;
const LOST: u8 = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    Input(Bytes),
    Output(LogStream, Bytes),
    /// From the client: the input has ended. To the client: the output is complete, and the state of
    /// the task shows how it ended.
    End,
    /// The task has ended, but some output is missing for this reason.
    Lost(String),
}

impl Message {
    /// Writes the message. This does not flush the stream.
    pub async fn write(&self, stream: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        let (kind, content): (u8, &[u8]) = match self {
            Message::Input(bytes) => (STDIN, bytes),
            Message::Output(LogStream::Stdout, bytes) => (STDOUT, bytes),
            Message::Output(LogStream::Stderr, bytes) => (STDERR, bytes),
            Message::End => (END, &[]),
            Message::Lost(reason) => (LOST, reason.as_bytes()),
        };

        let [a, b, c, d] = (checked_length(content.len())? as u32).to_be_bytes();
        stream.write_all(&[kind, a, b, c, d]).await?;
        stream.write_all(content).await
    }

    /// Reads a message. The end of the stream is an error.
    pub async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Message> {
        let kind = stream.read_u8().await?;
        let mut content = vec![0; checked_length(stream.read_u32().await? as usize)?];
        stream.read_exact(&mut content).await?;

        match kind {
            STDIN => Ok(Message::Input(content.into())),
            STDOUT => Ok(Message::Output(LogStream::Stdout, content.into())),
            STDERR => Ok(Message::Output(LogStream::Stderr, content.into())),
            END => Ok(Message::End),
            LOST => Ok(Message::Lost(String::from_utf8_lossy(&content).into())),
            _ => Err(invalid(format!("invalid kind of message: {kind}"))),
        }
    }
}

fn checked_length(bytes: usize) -> io::Result<usize> {
    if bytes > MESSAGE_BYTES_MAX {
        return Err(invalid(format!(
            "a message has {bytes} bytes; the maximum is {MESSAGE_BYTES_MAX}"
        )));
    }
    Ok(bytes)
}

fn invalid(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}
