//! The headers that a node removes, adds or changes between a client and a task.
use std::net::IpAddr;

use http::header::{
    CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, COOKIE, EXPECT, HOST, TE, TRANSFER_ENCODING, UPGRADE,
};
use http::{HeaderMap, HeaderName, HeaderValue};

pub(super) const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
pub(super) const FORWARDED_PREFIX: HeaderName = HeaderName::from_static("x-forwarded-prefix");
pub(super) const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// The cookie with the session of a visitor. No task gets a cookie whose name starts like this.
pub const GATE_COOKIE: &str = "__Host-minicloud";

/// Turns the headers of a client into those for a task.
pub(super) fn forward(headers: &mut HeaderMap, address: &HeaderValue, authority: HeaderValue) {
    let accepts_trailers = has_token(headers, &TE, "trailers");
    remove_hop_by_hop(headers);

    // This node answers `Expect` itself.
    headers.remove(EXPECT);
    remove_claims(headers);
    join_cookies(headers);
    remove_session(headers);

    if accepts_trailers {
        headers.insert(TE, HeaderValue::from_static("trailers"));
    }
    headers.insert(FORWARDED_FOR, address.clone());
    headers.insert(FORWARDED_HOST, authority);
    headers.insert(FORWARDED_PROTO, HeaderValue::from_static("https"));
}

pub(super) fn address(address: IpAddr) -> HeaderValue {
    HeaderValue::try_from(address.to_string()).expect("an address is a header value")
}

/// Removes the headers that only a node may set.
pub(super) fn remove_claims(headers: &mut HeaderMap) {
    remove_all(headers, |name| name == HOST || claims_origin(name.as_str()));
}

/// Removes the headers that concern only one connection (RFC 9110, section 7.6.1).
pub(super) fn remove_hop_by_hop(headers: &mut HeaderMap) {
    if headers.contains_key(TRANSFER_ENCODING) {
        headers.remove(CONTENT_LENGTH);
    }

    let named: Vec<HeaderName> = tokens(headers, &CONNECTION)
        .filter_map(|token| token.parse().ok())
        .collect();
    for name in named {
        headers.remove(name);
    }
    remove_all(headers, |name| {
        matches!(
            name.as_str(),
            "connection"
                | "keep-alive"
                | "proxy-connection"
                | "te"
                | "transfer-encoding"
                | "upgrade"
        )
    });
}

/// Returns the protocol to which an HTTP/1 connection is to switch. With HTTP or TLS in a tunnel, a client
/// could send requests that no node has checked.
pub(super) fn upgrade(headers: &HeaderMap) -> Option<HeaderValue> {
    let protocol = headers
        .get(UPGRADE)
        .filter(|value| value.to_str().is_ok())?;
    let carries_http = tokens(headers, &UPGRADE).any(|token| {
        let token = token.to_ascii_lowercase();
        ["h2", "http/", "tls/"]
            .iter()
            .any(|start| token.starts_with(start))
    });
    (has_token(headers, &CONNECTION, "upgrade") && !carries_http).then(|| protocol.clone())
}

pub(super) fn set_upgrade(headers: &mut HeaderMap, protocol: HeaderValue) {
    headers.insert(CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(UPGRADE, protocol);
}

/// gRPC-Web does not count, because it needs no HTTP/2.
pub(super) fn is_grpc(headers: &HeaderMap) -> bool {
    let rest = headers
        .get(CONTENT_TYPE)
        .and_then(|value| value.as_bytes().strip_prefix(b"application/grpc"));
    matches!(rest, Some([] | [b'+' | b';', ..]))
}

pub(super) fn bytes(headers: &HeaderMap) -> usize {
    headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len())
        .sum()
}

/// Servers in the style of CGI take an underscore for a hyphen.
fn claims_origin(name: &str) -> bool {
    if name.contains('_') {
        return claims_origin(&name.replace('_', "-"));
    }
    name.starts_with("x-forwarded-") || matches!(name, "forwarded" | "x-real-ip")
}

/// HTTP/2 splits this header, but applications expect one (RFC 9113, section 8.2.3).
fn join_cookies(headers: &mut HeaderMap) {
    if headers.get_all(COOKIE).iter().nth(1).is_none() {
        return;
    }

    let cookies: Vec<&[u8]> = headers
        .get_all(COOKIE)
        .iter()
        .map(HeaderValue::as_bytes)
        .collect();
    if let Ok(joined) = HeaderValue::try_from(cookies.join(&b"; "[..])) {
        headers.insert(COOKIE, joined);
    }
}

/// The cookies must be joined.
fn remove_session(headers: &mut HeaderMap) {
    let is_own = |pair: &&[u8]| pair.trim_ascii_start().starts_with(GATE_COOKIE.as_bytes());
    let Some(header) = headers.get(COOKIE) else {
        return;
    };
    let pairs = || header.as_bytes().split(|byte| *byte == b';');
    if !pairs().any(|pair| is_own(&pair)) {
        return;
    }

    let others = Vec::from_iter(pairs().filter(|pair| !is_own(pair))).join(&b';');
    match HeaderValue::from_bytes(others.trim_ascii()) {
        Ok(others) if !others.is_empty() => headers.insert(COOKIE, others),
        _ => headers.remove(COOKIE),
    };
}

/// HTTP/2 can split the header, and other cookies can contain any bytes.
pub fn cookie_values<'a>(request: &'a HeaderMap, name: &str) -> impl Iterator<Item = &'a [u8]> {
    let headers = request.get_all(COOKIE).into_iter();
    let pairs = headers.flat_map(|header| header.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(|pair| {
        pair.trim_ascii()
            .strip_prefix(name.as_bytes())?
            .strip_prefix(b"=")
    })
}

pub(super) fn remove_all(headers: &mut HeaderMap, matches: impl Fn(&HeaderName) -> bool) {
    let names: Vec<HeaderName> = headers
        .keys()
        .filter(|name| matches(name))
        .cloned()
        .collect();
    for name in names {
        headers.remove(name);
    }
}

pub(super) fn has_token(headers: &HeaderMap, name: &HeaderName, wanted: &str) -> bool {
    tokens(headers, name).any(|token| token.eq_ignore_ascii_case(wanted))
}

pub(super) fn tokens<'a>(
    headers: &'a HeaderMap,
    name: &HeaderName,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let values = headers
        .get_all(name)
        .iter()
        .filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(str::trim)
}
