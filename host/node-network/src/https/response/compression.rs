//! Decides which responses of a route with the option `compress` are compressed, and changes their headers.
use http::header::{
    ACCEPT_ENCODING, ACCEPT_RANGES, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG,
    IF_NONE_MATCH, RANGE, VARY,
};
use http::{HeaderMap, HeaderValue, Response, StatusCode};

use super::body::Content;
use super::caching::has_directive;
use super::gzip::{Compressed, at_once};
use crate::https::headers::{has_token, tokens};
use crate::limits::HTTPS_COMPRESSED_BYTES_MIN;

/// A response with one of these headers describes its exact bytes.
const EXACT: [&str; 6] = [
    "content-encoding",
    "content-range",
    "content-digest",
    "repr-digest",
    "digest",
    "content-md5",
];
/// The types that are worth it, apart from `text/*`, `*+json` and `*+xml`.
const TYPES: [&str; 9] = [
    "application/json",
    "application/x-ndjson",
    "application/javascript",
    "application/x-javascript",
    "application/xml",
    "application/yaml",
    "application/wasm",
    "font/ttf",
    "font/otf",
];

/// What the node does with the response to one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Coding {
    /// The route does not compress.
    Off,
    /// The route compresses, but not for this request.
    Identity,
    Gzip {
        /// Whether the client revalidates a response with a weak `ETag`, as compressed ones have.
        has_weak_tag: bool,
    },
}

impl Coding {
    /// For a request to a route that compresses. A range refers to the bytes of the task.
    pub(crate) fn of(request: &HeaderMap) -> Coding {
        if !accepts_gzip(request)
            || request.contains_key(RANGE)
            || has_directive(request, "no-transform")
        {
            return Coding::Identity;
        }
        let has_weak_tag = tokens(request, &IF_NONE_MATCH).any(|tag| tag.starts_with("W/"));
        Coding::Gzip { has_weak_tag }
    }

    pub(crate) fn apply(self, response: Response<Content>) -> Response<Content> {
        if self == Coding::Off {
            return response;
        }

        let (mut head, mut content) = response.into_parts();
        if self.change_headers(head.status, &mut head.headers) {
            content = match content {
                Content::Task(download) => Content::Compressed(Box::new(Compressed::new(download))),
                Content::Text(text) => Content::Text(at_once(&text)),
                Content::Dashboard(_) | Content::Guarded(..) | Content::Compressed(_) => {
                    unreachable!("only the responses of tasks are compressed, and only once")
                }
            };
        }
        Response::from_parts(head, content)
    }

    /// Returns whether the body must be compressed.
    fn change_headers(self, status: StatusCode, headers: &mut HeaderMap) -> bool {
        // This status has no type, and must repeat the headers of the response that the client has.
        let is_unmodified = status == StatusCode::NOT_MODIFIED;
        if has_directive(headers, "no-transform")
            || !(is_unmodified || is_suitable(status, headers))
        {
            return false;
        }
        if !has_token(headers, &VARY, "accept-encoding") && !has_token(headers, &VARY, "*") {
            headers.append(VARY, HeaderValue::from_static("accept-encoding"));
        }

        let Coding::Gzip { has_weak_tag } = self else {
            return false;
        };
        if has_weak_tag || !is_unmodified {
            weaken_tag(headers);
        }
        if is_unmodified {
            return false;
        }

        headers.remove(CONTENT_LENGTH);
        headers.remove(ACCEPT_RANGES);
        headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        true
    }
}

/// The entry for gzip comes before `*`, and the weight 0 refuses it (RFC 9110, section 12.5.3).
fn accepts_gzip(request: &HeaderMap) -> bool {
    let allows = |wanted: &str| {
        tokens(request, &ACCEPT_ENCODING).find_map(|entry| {
            let (name, weight) = entry.split_once(';').unwrap_or((entry, "q=1"));
            let weight = weight
                .split_once('=')
                .and_then(|(_, number)| number.trim().parse::<f32>().ok());
            name.trim()
                .eq_ignore_ascii_case(wanted)
                .then_some(weight > Some(0.0))
        })
    };
    allows("gzip").or_else(|| allows("*")).unwrap_or(false)
}

/// A stream of events stays open for long, and would hold an encoder all that time.
fn is_suitable(status: StatusCode, headers: &HeaderMap) -> bool {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let length = text(CONTENT_LENGTH).and_then(|length| length.parse::<u64>().ok());
    if matches!(status.as_u16(), ..200 | 204..=206)
        || length.is_some_and(|length| length < HTTPS_COMPRESSED_BYTES_MIN)
        || EXACT.iter().any(|name| headers.contains_key(*name))
    {
        return false;
    }

    let kind = text(CONTENT_TYPE).and_then(|kind| kind.split(';').next());
    let kind = kind.unwrap_or_default().trim().to_ascii_lowercase();
    if kind == "text/event-stream" || kind.starts_with("application/grpc") {
        return false;
    }
    kind.starts_with("text/")
        || kind.ends_with("+json")
        || kind.ends_with("+xml")
        || TYPES.contains(&kind.as_str())
}

/// A strong tag promises the same bytes (RFC 9110, section 8.8.1).
fn weaken_tag(headers: &mut HeaderMap) {
    if let Some(tag) = headers.get_mut(ETAG)
        && !tag.as_bytes().starts_with(b"W/")
    {
        let weak = HeaderValue::try_from([b"W/", tag.as_bytes()].concat());
        *tag = weak.expect("it was a header value");
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderName;

    use super::*;

    fn headers(text: &str) -> HeaderMap {
        let pairs = text.split('|').filter_map(|line| line.split_once(": "));
        let pair = |(name, value): (&str, &str)| -> (HeaderName, HeaderValue) {
            (name.parse().unwrap(), value.parse().unwrap())
        };
        pairs.map(pair).collect()
    }

    /// Returns the headers that the client gets.
    fn sent(request: &str, status: u16, response: &str) -> HeaderMap {
        let (mut response, status) = (headers(response), StatusCode::from_u16(status).unwrap());
        Coding::of(&headers(request)).change_headers(status, &mut response);
        response
    }

    const GZIP: &str = "accept-encoding: br, GZIP;q=0.5";
    const PAGE: &str = r#"content-type: Text/HTML; charset=utf-8|content-length: 5000|etag: "a"|accept-ranges: bytes"#;

    #[test]
    fn a_compressed_response_promises_no_exact_bytes() {
        let compressed = r#"content-type: Text/HTML; charset=utf-8|etag: W/"a"|vary: accept-encoding|content-encoding: gzip"#;
        assert_eq!(sent(GZIP, 200, PAGE), headers(compressed));
        assert_eq!(sent("accept-encoding: *", 404, PAGE), headers(compressed));

        for tag in [r#"W/"a""#, r#""a""#] {
            assert_eq!(
                sent(&format!("{GZIP}|if-none-match: {tag}"), 304, r#"etag: "a""#),
                headers(&format!("etag: {tag}|vary: accept-encoding"))
            );
        }
    }

    #[test]
    fn a_client_that_wants_the_plain_bytes_gets_them_and_caches_know_the_difference() {
        for request in [
            "",
            "accept-encoding: br",
            "accept-encoding: *, gzip; q=0.0",
            "accept-encoding: gzip;q=x",
            "accept-encoding: gzip|range: bytes=0-",
            "accept-encoding: gzip|cache-control: no-transform",
        ] {
            let plain = headers(&format!("{PAGE}|vary: accept-encoding"));
            assert_eq!(sent(request, 200, PAGE), plain, "{request}");
        }
    }

    #[test]
    fn other_responses_stay_as_they_are() {
        for (status, response) in [
            (206, PAGE),
            (204, "content-type: text/plain"),
            (101, "content-type: text/plain"),
            (200, ""),
            (200, "content-type: image/png"),
            (200, "content-type: text/event-stream"),
            (200, "content-type: application/grpc-web+json"),
            (200, "content-type: text/plain|content-length: 10"),
            (200, "content-type: text/plain|content-encoding: br"),
            (200, "content-type: text/plain|content-digest: sha-256=:a:"),
            (
                200,
                "content-type: text/plain|cache-control: max-age=1, no-transform",
            ),
        ] {
            assert_eq!(
                sent(GZIP, status, response),
                headers(response),
                "{response}"
            );
        }
    }
}
