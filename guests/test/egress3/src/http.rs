//! The commands that use `wasi:http`.

use crate::data::{Outcome, code, describe, pattern, split_url};
use futures::future::join;
use guest_common::body::Body;
use wasip3::http::client;
use wasip3::http::types::{Fields, Method, Request, Scheme};
use wasip3::wit_bindgen::StreamReader;
use wasip3::{wit_future, wit_stream};

pub async fn send(verb: &str, url: &str, bytes: usize) -> Outcome {
    let (mut writer, contents) = wit_stream::new();
    let request = request(verb, url, bytes, (bytes > 0).then_some(contents))?;

    let upload = async move {
        writer.write_all(pattern(bytes)).await;
        if verb == "trap" {
            std::process::abort();
        }
    };
    let download = async {
        let response = client::send(request).await.map_err(code)?;
        let status = response.get_status_code();
        let data = Body::of_response(response).collect(usize::MAX).await;
        let data = data.map_err(|error| format!("read failed: {error}"))?;
        Ok(format!("{status} {}", describe(&data)))
    };
    join(upload, download).await.1
}

fn request(
    verb: &str,
    url: &str,
    bytes: usize,
    contents: Option<StreamReader<u8>>,
) -> Outcome<Request> {
    let headers = Fields::new();
    let method = match verb {
        "get" => Method::Get,
        "post" => {
            headers
                .append("content-length", bytes.to_string().as_bytes())
                .map_err(code)?;
            Method::Post
        }
        _ => Method::Put,
    };

    let (scheme, authority, path) = split_url(url)?;
    let scheme = match scheme {
        "http" => Scheme::Http,
        _ => Scheme::Https,
    };

    let (_, trailers) = wit_future::new(|| Ok(None));
    let (request, _sent) = Request::new(headers, contents, trailers, None);
    request.set_method(&method).map_err(code)?;
    request.set_scheme(Some(&scheme)).map_err(code)?;
    request.set_authority(Some(authority)).map_err(code)?;
    request.set_path_with_query(Some(path)).map_err(code)?;
    Ok(request)
}
