//! Outgoing requests.

use guest_common::body::Body;
use guest_common::reply::Reply;
use wasip3::http::client;
use wasip3::http::types::{Fields, Method, Request, Scheme};
use wasip3::{spawn_local, wit_future, wit_stream};

const BODY_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Sends `GET url` and returns the response, or status 502 with the error.
pub async fn get(url: &str) -> Reply {
    reply(fetch(url, None).await)
}

/// Like [`get`], with `POST` and a body of unknown length.
pub async fn post(url: &str, body: Vec<u8>) -> Reply {
    reply(fetch(url, Some(body)).await)
}

fn reply(fetched: Result<(u16, Vec<u8>), String>) -> Reply {
    match fetched {
        Ok((status, body)) => Reply::new(status, "application/octet-stream", body),
        Err(error) => Reply::text(502, format!("{error}\n")),
    }
}

async fn fetch(url: &str, body: Option<Vec<u8>>) -> Result<(u16, Vec<u8>), String> {
    let (scheme, rest) = url.split_once("://").ok_or("not a URL")?;
    let scheme = if scheme == "http" {
        Scheme::Http
    } else {
        Scheme::Https
    };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let path = if path.is_empty() { "/" } else { path };

    let method = if body.is_some() {
        Method::Post
    } else {
        Method::Get
    };
    let contents = body.map(|body| {
        let (mut writer, reader) = wit_stream::new();
        spawn_local(async move { drop(writer.write_all(body).await) });
        reader
    });

    let (_, trailers) = wit_future::new(|| Ok(None));
    let (request, _sent) = Request::new(Fields::new(), contents, trailers, None);
    let set = request
        .set_scheme(Some(&scheme))
        .and_then(|()| request.set_method(&method))
        .and_then(|()| request.set_authority(Some(authority)))
        .and_then(|()| request.set_path_with_query(Some(path)));
    set.map_err(|()| "not a URL")?;

    let response = client::send(request)
        .await
        .map_err(|code| format!("{code:?}"))?;
    let status = response.get_status_code();
    let body = Body::of_response(response).collect(BODY_BYTES_MAX).await;
    body.map(|body| (status, body))
        .map_err(|error| error.to_string())
}
