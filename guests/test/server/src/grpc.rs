//! A gRPC server on HTTP/2 (RFC 9113) that returns each message. It ignores flow control, so messages must
//! be short.
//!
//! The message `fail` leads to the status `NOT_FOUND`. The server does not decode headers. Instead, it answers
//! the message `headers` with all header blocks of the connection.

use crate::connection::Connection;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;

const ACK: u8 = 1;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

#[derive(Default)]
struct Session {
    header_blocks: Vec<u8>,
    failed_streams: Vec<usize>,
    output: Vec<u8>,
}

pub async fn serve(mut connection: Connection) -> Option<()> {
    if connection.read(PREFACE.len()).await? != PREFACE {
        return None;
    }

    let mut session = Session::default();
    session.send(SETTINGS, 0, 0, &[]);
    loop {
        connection
            .write(std::mem::take(&mut session.output))
            .await?;

        let length = connection.read_number(3).await?;
        let [kind, flags] = connection.read(2).await?.try_into().ok()?;
        let stream = connection.read_number(4).await?;
        session.receive(kind, flags, stream, &connection.read(length).await?);
    }
}

impl Session {
    fn receive(&mut self, kind: u8, flags: u8, stream: usize, payload: &[u8]) {
        match kind {
            SETTINGS if flags != ACK => self.send(SETTINGS, ACK, 0, &[]),
            PING if flags != ACK => self.send(PING, ACK, 0, payload),
            HEADERS => {
                self.header_blocks.extend(payload);
                let headers = block(&[(":status", "200"), ("content-type", "application/grpc")]);
                self.send(HEADERS, END_HEADERS, stream, &headers);
            }
            DATA if payload.ends_with(b"fail") => self.failed_streams.push(stream),
            DATA if payload.ends_with(b"headers") => {
                let length = (self.header_blocks.len() as u32).to_be_bytes();
                let message = [&[0], &length[..], &self.header_blocks].concat();
                self.send(DATA, 0, stream, &message);
            }
            DATA if !payload.is_empty() => self.send(DATA, 0, stream, payload),
            _ => {}
        }

        if matches!(kind, HEADERS | DATA) && flags & END_STREAM != 0 {
            let has_failed = self.failed_streams.contains(&stream);
            let status = if has_failed { "5" } else { "0" };
            let trailers = block(&[("grpc-status", status), ("farewell", "bye")]);
            self.send(HEADERS, END_HEADERS | END_STREAM, stream, &trailers);
        }
    }

    fn send(&mut self, kind: u8, flags: u8, stream: usize, payload: &[u8]) {
        self.output
            .extend(&(payload.len() as u32).to_be_bytes()[1..]);
        self.output.extend([kind, flags]);
        self.output.extend((stream as u32).to_be_bytes());
        self.output.extend(payload);
    }
}

/// Encodes short fields as literals without indexing (RFC 7541, 6.2.2).
fn block(fields: &[(&str, &str)]) -> Vec<u8> {
    let mut block = Vec::new();
    for (name, value) in fields {
        block.push(0);
        for text in [name, value] {
            block.push(text.len() as u8);
            block.extend(text.bytes());
        }
    }
    block
}
