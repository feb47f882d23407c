//! Shows the weather in a city, and remembers the city of each visitor.
//!
//! `GET /?city=Oslo` chooses a city, and `GET /` shows the last one again.
#![cfg(target_family = "wasm")]

mod forecast;
mod session;

use std::io::Write;

use wasip2::http::types::{
    Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam,
};

use session::Session;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const CITY_BYTES_MAX: usize = 64;

struct Weather;
wasip2::http::proxy::export!(Weather);

impl wasip2::exports::http::incoming_handler::Guest for Weather {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let session = Session::of(&request);
        let (status, text) = match page(&request, &session) {
            Ok(text) => (200, text),
            Err(error) => (502, format!("The weather is not available: {error}\n")),
        };

        if let Err(error) = respond(out, &session, status, &text) {
            eprintln!("cannot send the response: {error}");
        }
    }
}

fn page(request: &IncomingRequest, session: &Session) -> Result<String> {
    let path = request.path_with_query().unwrap_or_default();
    if let Some(city) = path.strip_prefix("/?city=") {
        if !is_city(city) {
            return Ok("Write the city with letters and +, as in /?city=New+York\n".to_owned());
        }
        session.set_city(city)?;
    }

    match session.city()? {
        Some(city) => forecast::of(&city),
        None => Ok("Choose a city, as in /?city=Oslo\n".to_owned()),
    }
}

/// The city becomes a part of a URL, so it must not contain characters such as `/`.
fn is_city(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphabetic() || c == '+';
    (1..=CITY_BYTES_MAX).contains(&text.len()) && text.chars().all(is_allowed)
}

fn respond(out: ResponseOutparam, session: &Session, status: u16, text: &str) -> Result<()> {
    let headers = Fields::new();
    headers.append("content-type", b"text/plain; charset=utf-8")?;
    headers.append("set-cookie", session.cookie().as_bytes())?;

    let response = OutgoingResponse::new(headers);
    response
        .set_status_code(status)
        .map_err(|()| "invalid status")?;
    let body = response.body().map_err(|()| "no body")?;
    ResponseOutparam::set(out, Ok(response));

    body.write()
        .map_err(|()| "no stream")?
        .write_all(text.as_bytes())?;
    Ok(OutgoingBody::finish(body, None)?)
}
