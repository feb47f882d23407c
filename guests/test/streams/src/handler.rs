//! The `wasi:http/handler` export.

use crate::bindings::wasi::keyvalue0_2_0_draft2::store::open;
use guest_common::reply::Reply;
use guest_common::serve::{RequestLine, respond};
use guest_common::{clock, hostname};
use std::time::Duration;
use wasip3::exports::http::handler::Guest;
use wasip3::http::types::{ErrorCode, Fields, Request, Response};
use wasip3::wit_bindgen::StreamResult;
use wasip3::{spawn_local, wit_future, wit_stream};

const READ_BYTES: usize = 64 * 1024;
const GRPC: &str = "application/grpc";

struct Service;
wasip3::http::service::export!(Service);

impl Guest for Service {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        let line = RequestLine::of(&request);
        let value = line.path.split_once('=').map_or("", |(_, value)| value);
        let pause = Duration::from_millis(value.parse().unwrap_or(0));

        match line.resource() {
            "/test.Echo/Echo" => return Ok(echo(request, GRPC)),
            "/echo" => return Ok(echo(request, "application/octet-stream")),
            "/events" => return Ok(events(pause)),
            "/empty" => return respond(&line, Reply::text(204, String::new())),
            "/late" => clock::sleep(pause).await,
            "/lookup" => drop(open("").map(|bucket| bucket.exists("key"))),
            _ => {}
        }

        let text = format!("{} {}", hostname(), line.path);
        respond(&line, Reply::text(200, text))
    }
}

fn echo(request: Request, content_type: &'static str) -> Response {
    let (_, result) = wit_future::new(|| Ok(()));
    let (mut reader, _) = Request::consume_body(request, result);
    let (mut writer, contents) = wit_stream::new();
    let (trailers_writer, trailers) = wit_future::new(|| Ok(None));

    spawn_local(async move {
        let mut status = "0";
        loop {
            let (result, chunk) = reader.read(Vec::with_capacity(READ_BYTES)).await;
            if chunk.ends_with(b"fail") {
                status = "5";
            }

            let unsent = writer.write_all(chunk).await;
            if !unsent.is_empty() || result == StreamResult::Dropped {
                break;
            }
        }
        drop(writer);

        if content_type == GRPC {
            let trailers = fields(&[("grpc-status", status), ("farewell", "bye")]);
            drop(trailers_writer.write(Ok(Some(trailers))).await);
        }
    });

    let headers = fields(&[("content-type", content_type)]);
    Response::new(headers, Some(contents), trailers).0
}

fn events(pause: Duration) -> Response {
    let (mut writer, contents) = wit_stream::new();
    let (trailers_writer, trailers) = wit_future::new(|| Ok(None));
    spawn_local(async move {
        writer.write_all(b"data: first\n\n".to_vec()).await;
        clock::sleep(pause).await;
        writer.write_all(b"data: second\n\n".to_vec()).await;
        drop(trailers_writer);
    });

    let headers = fields(&[("content-type", "text/event-stream")]);
    Response::new(headers, Some(contents), trailers).0
}

fn fields(entries: &[(&str, &str)]) -> Fields {
    let fields = Fields::new();
    for (name, value) in entries {
        let appended = fields.append(name, value.as_bytes());
        appended.expect("the field is valid");
    }
    fields
}
