//! The `wasi:http/handler` export.

use crate::proxy;
use guest_common::body::Body;
use guest_common::reply::Reply;
use guest_common::serve::{RequestLine, respond};
use guest_common::{clock, hostname};
use std::cell::Cell;
use std::time::Duration;
use wasip3::exports::http::handler::Guest;
use wasip3::http::types::{ErrorCode, Fields, Request, Response};

const BODY_BYTES_MAX: usize = 64 * 1024 * 1024;

thread_local! {
    static REQUESTS: Cell<u64> = const { Cell::new(0) };
    static FOLLOW_UPS: Cell<u64> = const { Cell::new(0) };
}

struct Service;
wasip3::http::service::export!(Service);

impl Guest for Service {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        let line = RequestLine::of(&request);
        let count = REQUESTS.get() + 1;
        REQUESTS.set(count);
        if line.path.contains("?announce") {
            println!("handler began");
        }

        let value = || line.path.split_once('=').map_or("", |(_, value)| value);

        let reply = match line.resource() {
            "/" => {
                let (method, path) = (&line.method, &line.path);
                Reply::text(
                    200,
                    format!("{method} {path} on {} request {count}\n", hostname()),
                )
            }
            "/constant" => {
                let reply = Reply::text(200, format!("{} request {count}\n", hostname()));
                let reply = reply.header("minicloud-constant", "true");
                match value() {
                    "cookie" => reply.header("set-cookie", "session=1"),
                    "vary" => reply.header("vary", "accept-encoding, cookie"),
                    "page" => Reply {
                        body: reply.body.repeat(200).into(),
                        ..reply
                    },
                    "large" => Reply {
                        body: reply.body.repeat(10_000).into(),
                        ..reply
                    },
                    _ => reply,
                }
            }
            "/get" => proxy::get(value()).await,
            "/post" => proxy::post(value(), echo(request).await.body.into_owned()).await,
            "/slow" => {
                clock::sleep(Duration::from_millis(value().parse().unwrap_or(100))).await;
                Reply::text(200, "slow\n")
            }
            "/bytes" => Reply::text(200, "x".repeat(value().parse().unwrap_or(0))),
            "/body" => echo(request).await,
            "/headers" => Reply::text(200, headers(&request)),
            "/scheme" => Reply::text(200, format!("{:?}", request.get_scheme())),
            "/status" => Reply::text(value().parse().unwrap_or(500), "requested status\n"),
            "/follow-up" => follow_up(value().parse().unwrap_or(u64::MAX)),
            "/after" => work_after_answer(value().parse().unwrap_or(100)),
            "/block" => {
                std::thread::sleep(Duration::from_millis(value().parse().unwrap_or(100)));
                Reply::text(200, "blocked\n")
            }
            "/block-on" => {
                wasip3::wit_bindgen::block_on(clock::sleep(Duration::from_secs(3600)));
                Reply::text(200, "blocked\n")
            }
            "/stream" => return Ok(streamed_response(Duration::from_millis(10))),
            "/endless" => return Ok(streamed_response(Duration::from_secs(3600))),
            "/lines" => return Ok(endless_text()),
            "/spin" => loop {
                std::hint::spin_loop();
            },
            "/trap" => std::process::abort(),
            _ => Reply::not_found(),
        };

        respond(&line, reply)
    }
}

/// Starts work that yields this often and outlasts the answer. A header says how much of it is unfinished.
fn follow_up(steps: u64) -> Reply {
    FOLLOW_UPS.set(FOLLOW_UPS.get() + 1);
    wasip3::spawn_local(async move {
        for _ in 0..steps {
            wasip3::wit_bindgen::yield_async().await;
        }
        FOLLOW_UPS.set(FOLLOW_UPS.get() - 1);
    });

    Reply::text(200, "").header("unfinished", FOLLOW_UPS.get().to_string())
}

fn work_after_answer(duration_ms: u64) -> Reply {
    wasip3::spawn_local(async move {
        clock::sleep(Duration::from_millis(duration_ms)).await;
        guest_common::log::line("the work is finished");
    });

    Reply::text(200, "")
}

/// A response without a length, whose body ends after this time.
fn streamed_response(duration: Duration) -> Response {
    stream(Fields::new(), b"start", duration)
}

fn endless_text() -> Response {
    let headers = Fields::from_list(&[("content-type".to_owned(), b"text/plain".to_vec())]);
    let headers = headers.expect("it is a valid header");
    stream(headers, b"start\n", Duration::from_secs(3600))
}

fn stream(headers: Fields, first: &'static [u8], duration: Duration) -> Response {
    let (mut writer, contents) = wasip3::wit_stream::new();
    let (trailers_writer, trailers) = wasip3::wit_future::new(|| Ok(None));
    wasip3::spawn_local(async move {
        writer.write_all(first.to_vec()).await;
        clock::sleep(duration).await;
        drop(trailers_writer);
    });

    Response::new(headers, Some(contents), trailers).0
}

async fn echo(request: Request) -> Reply {
    match Body::of_request(request).collect(BODY_BYTES_MAX).await {
        Ok(body) => Reply::new(200, "application/octet-stream", body),
        Err(error) => Reply::text(413, format!("{error}\n")),
    }
}

fn headers(request: &Request) -> String {
    let mut lines: Vec<String> = Vec::new();
    for (name, value) in request.get_headers().copy_all() {
        lines.push(format!("{name}: {}\n", String::from_utf8_lossy(&value)));
    }
    lines.sort();
    format!(
        "authority: {}\n{}",
        request.get_authority().unwrap_or_default(),
        lines.concat()
    )
}
