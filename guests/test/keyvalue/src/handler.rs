//! Answers `/ACTION/BUCKET`. An error gives the status 502, with the error as the body.

use crate::bindings::wasi::keyvalue0_2_0_draft2::atomics::{Cas, CasError, increment, swap};
use crate::bindings::wasi::keyvalue0_2_0_draft2::store::{Bucket, open};
use crate::bindings::wasi::logging::logging::{Level, log};
use crate::check;
use std::error::Error;
use std::io::Write;
use wasip2::exports::http::incoming_handler::Guest;
use wasip2::http::types::{
    Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam,
};

struct Service;
wasip2::http::proxy::export!(Service);

impl Guest for Service {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let path = request.path_with_query().unwrap_or_default();
        let (status, text) = match answer(path.trim_start_matches('/')) {
            Ok(text) => (200, text),
            Err(error) => (502, error.to_string()),
        };

        let length = ("content-length".into(), text.len().to_string().into());
        let response = OutgoingResponse::new(Fields::from_list(&[length]).expect("valid fields"));
        response.set_status_code(status).expect("a valid status");
        let body = response.body().expect("the first call");
        ResponseOutparam::set(out, Ok(response));

        let _ = body.write().map(|mut to| to.write_all(text.as_bytes()));
        let _ = OutgoingBody::finish(body, None);
    }
}

fn answer(path: &str) -> Result<String, Box<dyn Error>> {
    let (action, name) = path.split_once('/').unwrap_or((path, ""));
    match action {
        "count" => return Ok(increment(&open(name)?, "count", 1)?.to_string()),
        "append" => return Ok(append(&open(name)?)?.to_string()),
        "read" => return Ok(std::fs::read_to_string(format!("/{name}"))?),
        "check" => {
            check::first_draft(name)?;
            check::second_draft(name)?;
        }
        "log" => {
            log(Level::Info, "", "plain\n");
            log(Level::Critical, "db", "two\nlines");
            log(Level::Trace, "", &"ü".repeat(1 << 20));
        }
        _ => {}
    }
    Ok("ok".to_owned())
}

/// Appends a byte to a value with compare-and-swap, and returns the new length.
fn append(bucket: &Bucket) -> Result<usize, Box<dyn Error>> {
    let mut cas = Cas::new(bucket, "bytes")?;
    loop {
        let mut value = cas.current()?.unwrap_or_default();
        value.push(b'x');
        match swap(cas, &value) {
            Ok(()) => return Ok(value.len()),
            Err(CasError::CasFailed(current)) => cas = current,
            Err(CasError::StoreError(error)) => return Err(error.into()),
        }
    }
}
