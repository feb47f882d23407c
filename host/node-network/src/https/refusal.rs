//! Why the node answers a request in place of a task. Strangers read the reasons, so they name no service.
use std::time::Duration;

use http::StatusCode;
use minicloud_net::monitor::Cause;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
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
    /// Only a manager can admit the visitor.
    NoManager,
    TaskFailed,
}

impl Refusal {
    /// Returns the cause and the detail for the monitor, unless the status of the response says all.
    pub(super) fn cause(self) -> Option<(Cause, &'static str)> {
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
            | Refusal::NoManager
            | Refusal::TaskFailed => return None,
        })
    }

    pub(super) fn status_and_reason(self) -> (StatusCode, &'static str) {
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
            Refusal::NoManager => (
                StatusCode::SERVICE_UNAVAILABLE,
                "the cluster cannot check your access at the moment",
            ),
            Refusal::TaskFailed => (
                StatusCode::BAD_GATEWAY,
                "the task sent no valid HTTP response",
            ),
        }
    }
}
