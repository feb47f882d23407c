//! Sends requests to other services, inside or outside the cluster. The node does the TLS.
use std::io::Read;

use wasip2::http::outgoing_handler;
use wasip2::http::types::{Fields, OutgoingRequest, RequestOptions, Scheme};

use crate::Result;

const BODY_BYTES_MAX: u64 = 1 << 20;
const TIMEOUT_NS: u64 = 10_000_000_000;

/// Returns the body at an `https` URL.
pub fn get(url: &str) -> Result<String> {
    let request = request(url).ok_or("invalid URL: use https://HOST/PATH")?;
    let pending = outgoing_handler::handle(request, timeouts())?;
    pending.subscribe().block();

    let response = pending.get().and_then(|once| once.ok());
    let response = response.ok_or("no response")??;
    if response.status() != 200 {
        return Err(format!("{url} answered with status {}", response.status()).into());
    }

    let body = response.consume().map_err(|()| "no body")?;
    let stream = body.stream().map_err(|()| "no stream")?;
    Ok(std::io::read_to_string(stream.take(BODY_BYTES_MAX))?)
}

fn request(url: &str) -> Option<OutgoingRequest> {
    let url = url.strip_prefix("https://")?;
    let (host, path) = url.split_at(url.find('/')?);

    let request = OutgoingRequest::new(Fields::new());
    request.set_scheme(Some(&Scheme::Https)).ok()?;
    request.set_authority(Some(host)).ok()?;
    request.set_path_with_query(Some(path)).ok()?;
    Some(request)
}

fn timeouts() -> Option<RequestOptions> {
    let options = RequestOptions::new();
    options.set_connect_timeout(Some(TIMEOUT_NS)).ok()?;
    options.set_first_byte_timeout(Some(TIMEOUT_NS)).ok()?;
    options.set_between_bytes_timeout(Some(TIMEOUT_NS)).ok()?;
    Some(options)
}
