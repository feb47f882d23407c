//! Refuses the command lines of versions that are too old.
//!
//! Such a command line drops the fields that it does not know, and would for example make a private route public.
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, HOST, TE, USER_AGENT};
use axum::http::{HeaderMap, Method};
use minicloud_core::version::is_too_old;

use crate::api::error::ApiError;

pub(super) fn check(method: &Method, headers: &HeaderMap) -> Result<(), ApiError> {
    let agent = headers
        .get(USER_AGENT)
        .and_then(|agent| agent.to_str().ok());
    let is_old = match agent {
        Some(agent) => agent.strip_prefix("minicloud/").is_some_and(is_too_old),
        // Without `TE`, the client can also be a script that writes its requests by hand.
        None => {
            has_only_headers_of_0_3(headers) && (headers.contains_key(TE) || method != Method::GET)
        }
    };

    match is_old {
        true => Err(ApiError::invalid(concat!(
            "this command line is too old for the node; install minicloud ",
            env!("CARGO_PKG_VERSION"),
            " (another client must send a User-Agent)"
        ))),
        false => Ok(()),
    }
}

/// Up to this version, the command line did not name itself.
fn has_only_headers_of_0_3(headers: &HeaderMap) -> bool {
    let sent = [HOST, CONTENT_TYPE, CONTENT_LENGTH, TE];
    headers.get(HOST).is_some_and(|host| host == "minicloud")
        && headers.keys().all(|name| sent.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_command_lines_are_refused() {
        for (method, header, is_accepted) in [
            (Method::GET, "user-agent: minicloud/0.4.0", false),
            (Method::GET, "te: trailers", false),
            (Method::POST, "content-length: 2", false),
            (Method::GET, "content-length: 0", true),
            (Method::POST, "user-agent: minicloud/0.5.0", true),
            (Method::POST, "user-agent: curl/0.1.0", true),
            (Method::POST, "accept: */*", true),
        ] {
            let (name, value) = header.split_once(": ").unwrap();
            let mut headers = HeaderMap::from_iter([(HOST, "minicloud".parse().unwrap())]);
            headers.insert(name, value.parse().unwrap());
            assert_eq!(
                check(&method, &headers).is_ok(),
                is_accepted,
                "{method} {header}"
            );
        }
    }
}
