//! The responses that the node sends in place of a task.
use http::header::{CONTENT_TYPE, LOCATION, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};

use super::body::Content;
use crate::https::refusal::Refusal;

impl Refusal {
    pub(crate) fn response(self) -> Response<Content> {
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

pub(crate) fn redirect(url: String) -> Result<Response<Content>, Refusal> {
    let mut response = text(StatusCode::PERMANENT_REDIRECT, String::new());
    let location = url.try_into().map_err(|_| Refusal::InvalidPath)?;
    response.headers_mut().insert(LOCATION, location);
    Ok(response)
}

pub(crate) fn text(status: StatusCode, text: String) -> Response<Content> {
    let mut response = Response::new(Content::Text(text.into()));
    *response.status_mut() = status;

    let plain_text = HeaderValue::from_static("text/plain; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, plain_text);
    response
}
