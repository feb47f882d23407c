//! A response whose body is in memory.
use std::io::Write;

use wasip2::http::types::{Fields, OutgoingBody, OutgoingResponse, ResponseOutparam};

use crate::Result;

pub struct Response {
    status: u16,
    headers: Vec<(String, Vec<u8>)>,
    body: String,
}

impl Response {
    pub fn new(status: u16, media_type: &str, body: impl Into<String>) -> Response {
        let response = Response {
            status,
            headers: Vec::new(),
            body: body.into(),
        };
        response.with_header("content-type", &format!("{media_type}; charset=utf-8"))
    }

    pub fn with_header(mut self, name: &str, value: &str) -> Response {
        self.headers.push((name.into(), value.into()));
        self
    }

    pub fn send(self, out: ResponseOutparam) {
        if let Err(error) = self.write(out) {
            eprintln!("cannot send the response: {error}");
        }
    }

    fn write(self, out: ResponseOutparam) -> Result<()> {
        let head = OutgoingResponse::new(Fields::from_list(&self.headers)?);
        head.set_status_code(self.status)
            .map_err(|()| "invalid status")?;
        let body = head.body().map_err(|()| "no body")?;
        ResponseOutparam::set(out, Ok(head));

        body.write()
            .map_err(|()| "no stream")?
            .write_all(self.body.as_bytes())?;
        Ok(OutgoingBody::finish(body, None)?)
    }
}
