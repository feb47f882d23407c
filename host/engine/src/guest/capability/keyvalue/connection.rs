//! A connection to a Redis server, with the protocol RESP2. The server is not trusted.
//!
//! After an error, a part of the reply may be unread. The caller must then drop the connection.
use std::sync::Arc;

use futures::FutureExt;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufStream};

use super::Failure;
use crate::limits::{
    KEYVALUE_LINE_BYTES_MAX, KEYVALUE_REPLY_BYTES_MAX, KEYVALUE_REPLY_ELEMENTS_MAX,
};
use crate::memory::budget::MemoryBudget;

/// The reply of `SCAN` is an array in an array. No other reply is deeper.
const ARRAY_DEPTH_MAX: usize = 2;

/// A stream with or without TLS.
pub(super) trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

pub(super) struct Connection {
    stream: BufStream<Box<dyn Transport>>,
    memory: Arc<MemoryBudget>,
}

pub(super) enum Reply {
    Null,
    Status,
    Integer(i64),
    Bulk(Vec<u8>),
    Array(Vec<Reply>),
}

/// What the rest of a reply can still contain.
struct Allowance {
    bytes: usize,
    elements: usize,
}

impl Connection {
    pub(super) fn new(transport: Box<dyn Transport>, memory: Arc<MemoryBudget>) -> Connection {
        Connection {
            stream: BufStream::new(transport),
            memory,
        }
    }

    /// Reports whether the server has neither closed the connection nor sent anything since its last reply.
    pub(super) fn is_reusable(&mut self) -> bool {
        self.stream.fill_buf().now_or_never().is_none()
    }

    /// Sends a command and returns its reply.
    pub(super) async fn call(&mut self, command: &[&[u8]]) -> Result<Reply, Failure> {
        let head = format!("*{}\r\n", command.len());
        self.stream.write_all(head.as_bytes()).await?;
        for argument in command {
            let head = format!("${}\r\n", argument.len());
            for part in [head.as_bytes(), argument, b"\r\n"] {
                self.stream.write_all(part).await?;
            }
        }
        self.stream.flush().await?;

        let mut allowance = Allowance {
            bytes: KEYVALUE_REPLY_BYTES_MAX,
            elements: KEYVALUE_REPLY_ELEMENTS_MAX,
        };
        self.read(0, &mut allowance).await
    }

    async fn read(&mut self, depth: usize, allowance: &mut Allowance) -> Result<Reply, Failure> {
        let kind = self.stream.read_u8().await?;
        let line = self.read_line().await?;

        match kind {
            b'+' => Ok(Reply::Status),
            b'-' => Err(Failure::Server(line.replace(char::is_control, " "))),
            b':' => Ok(Reply::Integer(
                line.parse().map_err(|_| Failure::InvalidReply)?,
            )),
            b'$' | b'*' if line == "-1" => Ok(Reply::Null),
            b'$' => {
                let (mut bytes, length) = self.allocate(&line, &mut allowance.bytes)?;
                let mut content = (&mut self.stream).take(length as u64);
                while bytes.len() < length && content.read_buf(&mut bytes).await? > 0 {}

                // This fails if the stream has ended early.
                if self.stream.read_u16().await?.to_be_bytes() != *b"\r\n" {
                    return Err(Failure::InvalidReply);
                }
                Ok(Reply::Bulk(bytes))
            }
            b'*' if depth < ARRAY_DEPTH_MAX => {
                let (mut elements, length) = self.allocate(&line, &mut allowance.elements)?;
                for _ in 0..length {
                    elements.push(Box::pin(self.read(depth + 1, allowance)).await?);
                    tokio::task::coop::consume_budget().await;
                }
                Ok(Reply::Array(elements))
            }
            _ => Err(Failure::InvalidReply),
        }
    }

    async fn read_line(&mut self) -> Result<String, Failure> {
        let mut line = Vec::new();
        let mut limited = (&mut self.stream).take(KEYVALUE_LINE_BYTES_MAX);
        limited.read_until(b'\n', &mut line).await?;

        let line = line.strip_suffix(b"\r\n").ok_or(Failure::InvalidReply)?;
        Ok(String::from_utf8_lossy(line).into_owned())
    }

    /// Allocates room for the length that the server announces, and subtracts the length from `allowed`.
    fn allocate<T>(&self, length: &str, allowed: &mut usize) -> Result<(Vec<T>, usize), Failure> {
        let length: usize = length.parse().map_err(|_| Failure::InvalidReply)?;
        *allowed = allowed.checked_sub(length).ok_or(Failure::ReplyTooLarge)?;

        if !self.memory.has_room_for_buffer(length * size_of::<T>()) {
            return Err(Failure::Memory);
        }
        Ok((Vec::with_capacity(length), length))
    }
}

impl Reply {
    pub(super) fn status(self) -> Result<(), Failure> {
        match self {
            Reply::Status => Ok(()),
            _ => Err(Failure::InvalidReply),
        }
    }

    pub(super) fn integer(self) -> Result<i64, Failure> {
        match self {
            Reply::Integer(number) => Ok(number),
            _ => Err(Failure::InvalidReply),
        }
    }

    pub(super) fn value(self) -> Result<Option<Vec<u8>>, Failure> {
        match self {
            Reply::Bulk(bytes) => Ok(Some(bytes)),
            Reply::Null => Ok(None),
            _ => Err(Failure::InvalidReply),
        }
    }

    pub(super) fn array(self) -> Result<Vec<Reply>, Failure> {
        match self {
            Reply::Array(elements) => Ok(elements),
            _ => Err(Failure::InvalidReply),
        }
    }
}
