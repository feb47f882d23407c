//! The responses that the host sends in place of the guest.
use std::time::Duration;

use http::header::{CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderValue, Response, StatusCode};
use minicloud_net::monitor::Cause;

use super::response_body::Content;
use crate::http::instance::Failure;

pub(super) enum Refusal {
    BadRequest,
    QueueFull,
    Timeout(Duration),
    Instance(Failure),
}

impl Refusal {
    pub(super) fn response(self) -> Response<Content> {
        let status = self.status();
        let mut response = Response::new(Content::Host(Some((self.text() + "\n").into())));
        *response.status_mut() = status;

        let headers = response.headers_mut();
        headers.insert(
            CONTENT_TYPE,
            HeaderValue::from_static("text/plain; charset=utf-8"),
        );
        if status == StatusCode::SERVICE_UNAVAILABLE {
            headers.insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }

    /// Returns `None` if the status says all that the node knows.
    pub(super) fn cause(&self) -> Option<Cause> {
        match self {
            Refusal::QueueFull => Some(Cause::QueueFull),
            Refusal::Timeout(_) => Some(Cause::Timeout),
            Refusal::Instance(Failure::NoRoom) => Some(Cause::NoInstance),
            Refusal::BadRequest | Refusal::Instance(_) => None,
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Refusal::BadRequest => StatusCode::BAD_REQUEST,
            Refusal::QueueFull | Refusal::Instance(Failure::NoRoom) => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            Refusal::Timeout(_) => StatusCode::GATEWAY_TIMEOUT,
            Refusal::Instance(_) => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    fn text(self) -> String {
        match self {
            Refusal::BadRequest => "invalid Host header".to_owned(),
            Refusal::QueueFull => "too many requests wait for this task".to_owned(),
            Refusal::Timeout(timeout) => {
                format!("the component did not respond within {timeout:?}")
            }
            Refusal::Instance(Failure::NoRoom) => {
                "the task has no room for another request; see its log".to_owned()
            }
            Refusal::Instance(Failure::Ended) => {
                "the component trapped or was blocked; see the log of its task".to_owned()
            }
            Refusal::Instance(Failure::Error(cause)) => format!("the component failed: {cause}"),
        }
    }
}
