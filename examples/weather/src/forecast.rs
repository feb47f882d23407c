//! Asks a weather service outside the cluster, with `wasi:http`. The node does the TLS.
use std::io::Read;

use wasip2::http::outgoing_handler;
use wasip2::http::types::{Fields, OutgoingRequest, Scheme};

use crate::Result;

/// The variable `FORECAST_URL` replaces this.
const URL_DEFAULT: &str = "https://wttr.in/CITY?format=3";
const FORECAST_BYTES_MAX: u64 = 4_096;

pub fn of(city: &str) -> Result<String> {
    let url = std::env::var("FORECAST_URL").unwrap_or_else(|_| URL_DEFAULT.to_owned());
    let request = get(&url.replace("CITY", city)).ok_or("FORECAST_URL is invalid")?;

    let pending = outgoing_handler::handle(request, None)?;
    pending.subscribe().block();
    let response = pending
        .get()
        .and_then(|once| once.ok())
        .ok_or("no response")??;
    if response.status() != 200 {
        return Err(format!("the service answered with status {}", response.status()).into());
    }

    let body = response.consume().map_err(|()| "no body")?;
    let stream = body.stream().map_err(|()| "no stream")?;
    Ok(std::io::read_to_string(stream.take(FORECAST_BYTES_MAX))?)
}

fn get(url: &str) -> Option<OutgoingRequest> {
    let (host, path) = url.strip_prefix("https://")?.split_once('/')?;

    let request = OutgoingRequest::new(Fields::new());
    request.set_scheme(Some(&Scheme::Https)).ok()?;
    request.set_authority(Some(host)).ok()?;
    request
        .set_path_with_query(Some(&format!("/{path}")))
        .ok()?;
    Some(request)
}
