//! HTTP/1.1. A response contains the host name of the task and the head of the request, except for:
//!
//! - `/websocket` and `/lines`, which upgrade to protocols that return each message or line
//! - `/garbage`, which does not answer in HTTP, and `/cut`, which ends in the middle of the body
//! - `/health`, which fails after a request for `/sicken`
//!
//! After `/last`, the server closes the connection just when the next request arrives.

use crate::connection::Connection;
use crate::websocket;
use guest_common::{clock, hostname};
use std::cell::Cell;
use std::time::Duration;

/// Keeps requests for `/body` open, so that an update meets some.
const BODY_DELAY: Duration = Duration::from_millis(50);
const CUT: &str = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n5\r\nstart\r\n";
pub const SWITCHING: &str = "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\n";

thread_local! {
    static HEALTH: Cell<&str> = const { Cell::new("200 OK") };
}

pub async fn serve(mut connection: Connection) -> Option<()> {
    loop {
        let head = String::from_utf8(connection.read_until(b"\r\n\r\n").await?).ok()?;
        let path = head.split(' ').nth(1)?;
        let length = header(&head, "content-length").unwrap_or("0");
        connection.read(length.parse().ok()?).await?;

        let mut status = "200 OK";
        match (path, upgrade(&head)) {
            ("/websocket", Some("websocket")) => {
                return websocket::serve(connection, header(&head, "sec-websocket-key")?).await;
            }
            ("/lines", Some("lines")) => return echo_lines(connection).await,
            ("/garbage", _) => return connection.write("this is not HTTP\r\n\r\n").await,
            ("/cut", _) => return connection.write(CUT).await,
            ("/body", _) => clock::sleep(BODY_DELAY).await,
            ("/sicken", _) => HEALTH.set("500 Internal Server Error"),
            ("/health", _) => status = HEALTH.get(),
            _ => {}
        }

        let body = format!("{} {}\n", hostname(), head.trim_end());
        let length = body.len();
        let response = format!("HTTP/1.1 {status}\r\ncontent-length: {length}\r\n\r\n{body}");
        connection.write(response).await?;
        if path == "/last" {
            return connection.read(1).await.map(drop);
        }
    }
}

/// The greeting is in the same write as the head, so a proxy that forgets its buffer loses it.
async fn echo_lines(mut connection: Connection) -> Option<()> {
    connection
        .write(format!("{SWITCHING}upgrade: lines\r\n\r\nhello\n"))
        .await?;
    while let Some(line) = connection.read_until(b"\n").await {
        connection.write(line).await?;
    }
    None
}

fn upgrade(head: &str) -> Option<&str> {
    let options = header(head, "connection")?.to_ascii_lowercase();
    header(head, "upgrade").filter(|_| options.contains("upgrade"))
}

fn header<'a>(head: &'a str, wanted: &str) -> Option<&'a str> {
    let mut fields = head.lines().filter_map(|line| line.split_once(": "));
    let (_, value) = fields.find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
    Some(value)
}
