//! Requests between tasks on one node. Their heads are passed as values, so nobody writes or parses HTTP.
//!
//! The switch opens a connection for each request, as it does for any other. Its pipes carry only the bytes
//! of the bodies. Limits, byte counts, balancing and resets therefore need no code of their own.
//!
//! `guest/capability/http/local.rs` sends such requests, and `http/server/local.rs` answers them.
mod body;

use futures::channel::oneshot;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri};
use minicloud_heap::Account;
use wasmtime_wasi_http::Error;

pub(crate) use body::{BodyWriter, PipeBody, content_length};

/// hyper accepts no more headers than this.
pub(crate) const HEADERS_MAX: usize = 100;
/// About the size of a request line or a status line, without the path.
const FIRST_LINE_BYTES: usize = 17;
/// The size of a colon, a space and a line break.
const HEADER_SYNTAX_BYTES: usize = 4;

pub(crate) struct RequestHead {
    pub method: Method,
    /// Only the path and the query.
    pub uri: Uri,
    pub headers: HeaderMap,
    pub has_body: bool,
    /// The network buffers of the client. They pay for the head of the response.
    pub account: Account,
    pub answer: oneshot::Sender<Result<ResponseHead, Error>>,
}

pub(crate) struct ResponseHead {
    pub status: StatusCode,
    pub headers: HeaderMap,
}

/// Returns about the size that a head without its path would have in HTTP/1.
pub(crate) fn head_bytes(headers: &HeaderMap) -> usize {
    let mut bytes = FIRST_LINE_BYTES;
    for (name, value) in headers {
        bytes += name.as_str().len() + value.len() + HEADER_SYNTAX_BYTES;
    }
    bytes
}

/// Copies headers into new memory. A clone would share the memory of their sender, so the receiver could
/// keep it and make the sender exceed its limit.
pub(crate) fn copy_headers(headers: &HeaderMap) -> HeaderMap {
    let mut copy = HeaderMap::with_capacity(headers.keys_len() + 2);
    for (name, value) in headers {
        let name = HeaderName::from_bytes(name.as_ref());
        if let (Ok(name), Ok(value)) = (name, HeaderValue::from_bytes(value.as_bytes())) {
            copy.append(name, value);
        }
    }
    copy
}
