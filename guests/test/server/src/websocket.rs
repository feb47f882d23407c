//! A WebSocket server (RFC 6455) that returns each frame.

use crate::connection::Connection;
use crate::http::SWITCHING;
use base64::prelude::{BASE64_STANDARD, Engine};
use sha1::{Digest, Sha1};

const KEY_SUFFIX: &str = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const CLOSE: u8 = 0x88;
const PING: u8 = 0x89;
const PONG: u8 = 0x8a;
const MASKED: u8 = 0x80;

pub async fn serve(mut connection: Connection, key: &str) -> Option<()> {
    let accept = BASE64_STANDARD.encode(Sha1::digest(format!("{key}{KEY_SUFFIX}")));
    let head = format!("{SWITCHING}upgrade: websocket\r\nsec-websocket-accept: {accept}\r\n\r\n");
    connection.write(head).await?;

    loop {
        let mut frame = read_unmasked(&mut connection).await?;
        let kind = frame[0];
        if kind == PING {
            frame[0] = PONG;
        }

        connection.write(frame).await?;
        if kind == CLOSE {
            return None;
        }
    }
}

async fn read_unmasked(connection: &mut Connection) -> Option<Vec<u8>> {
    let mut frame = connection.read(2).await?;
    frame[1] &= !MASKED;

    let mut length = usize::from(frame[1]);
    if length >= 126 {
        let width = if length == 126 { 2 } else { 8 };
        length = connection.read_number(width).await?;
        frame.extend(&(length as u64).to_be_bytes()[8 - width..]);
    }

    let mask = connection.read(4).await?;
    for (index, byte) in connection.read(length).await?.iter().enumerate() {
        frame.push(byte ^ mask[index % 4]);
    }
    Some(frame)
}
