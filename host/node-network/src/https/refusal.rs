//! The responses that the node sends in place of a task. Strangers read them, so they name no service.
use std::time::Duration;

use http::header::{CONTENT_TYPE, LOCATION, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};
use minicloud_net::monitor::Cause;

use super::response_body::Content;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    InvalidHost,
    InvalidPath,
    HeadTooLarge,
    BodyTooLarge,
    Connect,
    NoRoute,
    NotAllowed,
    NoPassword,
    /// The client may send its next request after this time.
    TooManyRequests(Duration),
    NoTask,
    TaskFailed,
}

impl Refusal {
    /// Returns the cause and the detail for the monitor, unless the status of the response says all.
    pub fn cause(self) -> Option<(Cause, &'static str)> {
        Some(match self {
            Refusal::InvalidHost
            | Refusal::InvalidPath
            | Refusal::HeadTooLarge
            | Refusal::BodyTooLarge
            | Refusal::Connect => (Cause::BadRequest, self.status_and_reason().1),
            Refusal::NotAllowed => (Cause::NotAllowed, ""),
            Refusal::NoPassword => (Cause::Password, ""),
            // The first two are counted where their host is known.
            Refusal::TooManyRequests(_)
            | Refusal::NoRoute
            | Refusal::NoTask
            | Refusal::TaskFailed => return None,
        })
    }

    fn status_and_reason(self) -> (StatusCode, &'static str) {
        match self {
            Refusal::InvalidHost => (StatusCode::BAD_REQUEST, "invalid Host header"),
            Refusal::InvalidPath => (StatusCode::BAD_REQUEST, "invalid path"),
            Refusal::HeadTooLarge => (
                StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
                "the headers are too large",
            ),
            Refusal::BodyTooLarge => (StatusCode::PAYLOAD_TOO_LARGE, "the body is too large"),
            Refusal::Connect => (StatusCode::METHOD_NOT_ALLOWED, "CONNECT is not supported"),
            Refusal::NoRoute => (StatusCode::NOT_FOUND, "no such route"),
            Refusal::NotAllowed => (StatusCode::FORBIDDEN, "your address is not allowed"),
            Refusal::NoPassword => (
                StatusCode::UNAUTHORIZED,
                "a name and a password are required",
            ),
            Refusal::TooManyRequests(_) => (StatusCode::TOO_MANY_REQUESTS, "too many requests"),
            Refusal::NoTask => (
                StatusCode::SERVICE_UNAVAILABLE,
                "no task accepts connections for this route",
            ),
            Refusal::TaskFailed => (
                StatusCode::BAD_GATEWAY,
                "the task sent no valid HTTP response",
            ),
        }
    }

    pub fn response(self) -> Response<Content> {
        let (status, reason) = self.status_and_reason();
        let mut response = text(status, format!("{reason}\n"));
        if self == Refusal::NoPassword {
            let challenge = HeaderValue::from_static(r#"Basic realm="private", charset="UTF-8""#);
            response.headers_mut().insert(WWW_AUTHENTICATE, challenge);
        }

        let retry_after_s = match self {
            Refusal::NoTask => 1,
            Refusal::TooManyRequests(delay) => delay.as_secs_f64().ceil() as u64,
            _ => return response,
        };
        response
            .headers_mut()
            .insert(RETRY_AFTER, retry_after_s.into());
        response
    }
}

pub fn redirect(url: String) -> Result<Response<Content>, Refusal> {
    let mut response = text(StatusCode::PERMANENT_REDIRECT, String::new());
    let location = url.try_into().map_err(|_| Refusal::InvalidPath)?;
    response.headers_mut().insert(LOCATION, location);
    Ok(response)
}

pub fn text(status: StatusCode, text: String) -> Response<Content> {
    let mut response = Response::new(Content::Text(text.into()));
    *response.status_mut() = status;

    let plain_text = HeaderValue::from_static("text/plain; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, plain_text);
    response
}
