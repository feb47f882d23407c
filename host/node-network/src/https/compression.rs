//! Compresses the responses of routes that have the option `compress`.
//!
//! Whenever the task pauses, the client gets all data so far, so a stream is not delayed. The memory of the encoder
//! counts against the connection of the client.
use std::io::{self, Write};
use std::task::{Context, Poll};

use bytes::Bytes;
use flate2::write::GzEncoder;
use http::header::{
    ACCEPT_ENCODING, ACCEPT_RANGES, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG,
    IF_NONE_MATCH, RANGE, VARY,
};
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use http_body::Frame;

use super::caching::has_directive;
use super::headers::{has_token, tokens};
use super::response_body::{Content, Download};
use super::source::Polled;
use crate::limits::{HTTPS_COMPRESSED_BYTES_MIN, HTTPS_COMPRESSION_LEVEL};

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
pub enum Coding {
    /// The route does not compress.
    Off,
    /// The route compresses, but not for this request.
    Identity,
    Gzip {
        /// Whether the client revalidates a response with a weak `ETag`, as compressed ones have.
        has_weak_tag: bool,
    },
}

/// The body of a task's response, while it is compressed.
pub struct Compressed {
    download: Download,
    /// `None` after the last data.
    encoder: Option<GzEncoder<Vec<u8>>>,
    needs_flush: bool,
    trailers: Option<Frame<Bytes>>,
}

impl Coding {
    /// For a request to a route that compresses. A range refers to the bytes of the task.
    pub fn of(request: &HeaderMap) -> Coding {
        if !accepts_gzip(request)
            || request.contains_key(RANGE)
            || has_directive(request, "no-transform")
        {
            return Coding::Identity;
        }
        let has_weak_tag = tokens(request, &IF_NONE_MATCH).any(|tag| tag.starts_with("W/"));
        Coding::Gzip { has_weak_tag }
    }

    pub fn apply(self, response: Response<Content>) -> Response<Content> {
        if self == Coding::Off {
            return response;
        }

        let (mut head, mut content) = response.into_parts();
        if self.change_headers(head.status, &mut head.headers) {
            content = match content {
                Content::Task(download) => Content::Compressed(Box::new(Compressed::new(download))),
                Content::Text(text) => Content::Text(at_once(&text)),
                Content::Dashboard(_) | Content::Compressed(_) => {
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

impl Compressed {
    fn new(download: Download) -> Compressed {
        Compressed {
            download,
            encoder: Some(encoder()),
            needs_flush: false,
            trailers: None,
        }
    }

    /// If the task breaks off, the client gets an error and not the end of gzip.
    pub fn poll_frame(&mut self, cx: &mut Context<'_>) -> Polled<Bytes> {
        while let Some(encoder) = &mut self.encoder {
            let mut has_ended = false;
            match self.download.source.poll_frame(cx)? {
                Poll::Ready(Some(frame)) => match frame.into_data() {
                    Ok(data) => {
                        encoder.write_all(&data)?;
                        self.needs_flush = true;
                    }
                    Err(trailers) => (self.trailers, has_ended) = (Some(trailers), true),
                },
                Poll::Ready(None) => has_ended = true,
                Poll::Pending if std::mem::take(&mut self.needs_flush) => encoder.flush()?,
                Poll::Pending => return Poll::Pending,
            }

            has_ended |= self.download.source.is_complete();
            if has_ended {
                encoder.try_finish()?;
            }
            let output = std::mem::take(encoder.get_mut());
            self.encoder.take_if(|_| has_ended);
            if !output.is_empty() {
                return Poll::Ready(Some(Ok(Frame::data(output.into()))));
            }
        }
        Poll::Ready(self.trailers.take().map(Ok))
    }

    pub fn is_complete(&self) -> bool {
        self.encoder.is_none() && self.trailers.is_none()
    }
}

fn encoder() -> GzEncoder<Vec<u8>> {
    GzEncoder::new(
        Vec::new(),
        flate2::Compression::new(HTTPS_COMPRESSION_LEVEL),
    )
}

fn at_once(text: &[u8]) -> Bytes {
    let mut encoder = encoder();
    let written: io::Result<_> = encoder.write_all(text).and_then(|()| encoder.finish());
    written.expect("a vector takes all bytes").into()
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
