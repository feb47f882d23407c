//! The commands that use `wasi:http`.

use crate::data::{Outcome, code, describe, pattern, split_url};
use crate::sockets::{read_to_end, write};
use wasip2::http::outgoing_handler;
use wasip2::http::types::{Fields, Method, OutgoingBody, OutgoingRequest, Scheme};

pub fn send(verb: &str, url: &str, bytes: usize) -> Outcome {
    let request = request(verb, url, bytes)?;
    let body = request.body().map_err(code)?;
    let future = outgoing_handler::handle(request, None).map_err(code)?;

    // If the upload fails, the response says why.
    let stream = body.write().map_err(code)?;
    let _ = write(&stream, &pattern(bytes));
    if verb == "get-late" {
        future.subscribe().block();
        stream.check_write().map_err(code)?;
    }
    drop(stream);

    if verb == "trap" {
        std::process::abort();
    }
    let _ = OutgoingBody::finish(body, None);

    future.subscribe().block();
    let response = future.get().ok_or("no response")?.map_err(code)?;
    let response = response.map_err(code)?;

    let body = response.consume().map_err(code)?;
    let data = read_to_end(&body.stream().map_err(code)?)?;
    Ok(format!("{} {}", response.status(), describe(&data)))
}

fn request(verb: &str, url: &str, bytes: usize) -> Outcome<OutgoingRequest> {
    let headers = Fields::new();
    let method = match verb {
        "get" | "get-late" => Method::Get,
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

    let request = OutgoingRequest::new(headers);
    request.set_method(&method).map_err(code)?;
    request.set_scheme(Some(&scheme)).map_err(code)?;
    request.set_authority(Some(authority)).map_err(code)?;
    request.set_path_with_query(Some(path)).map_err(code)?;
    Ok(request)
}
