//! The `wasi:http/handler` export.

use crate::data::{Outcome, number};
use crate::{http, sockets, tls};
use futures::future::join_all;
use guest_common::reply::Reply;
use guest_common::serve::{RequestLine, respond};
use wasip3::exports::http::handler::Guest;
use wasip3::http::types::{ErrorCode, Request, Response};

struct Service;
wasip3::http::service::export!(Service);

impl Guest for Service {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        let line = RequestLine::of(&request);
        let words: Vec<&str> = line.path.trim_start_matches('/').split(',').collect();
        let (Ok(text) | Err(text)) = match &words[..] {
            ["many", count, command @ ..] => many(count, command).await,
            command => perform(command).await,
        };
        respond(&line, Reply::text(200, text))
    }
}

async fn perform(words: &[&str]) -> Outcome {
    match *words {
        ["get", url] => http::send("get", url, 0).await,
        [verb @ ("post" | "put" | "trap"), url, bytes] => {
            http::send(verb, url, number(bytes)?).await
        }
        ["tcp", host, port, bytes] => sockets::tcp(host, number(port)?, number(bytes)?).await,
        [verb @ ("udp" | "udp-to"), host, port] => sockets::udp(verb, host, number(port)?).await,
        ["tls", host, port, bytes] => tls::exchange(host, number(port)?, number(bytes)?).await,
        ["hold", host, port] => sockets::hold(host, number(port)?).await,
        _ => Err("unknown command".to_owned()),
    }
}

async fn many(count: &str, command: &[&str]) -> Outcome {
    let mut results = join_all((0..number::<u32>(count)?).map(|_| perform(command))).await;

    let mut lines = Vec::new();
    while let Some(first) = results.first().cloned() {
        let count = results.extract_if(.., |result| *result == first).count();
        let (Ok(text) | Err(text)) = first;
        lines.push(format!("{count} times {text}"));
    }
    Ok(lines.join("\n"))
}
