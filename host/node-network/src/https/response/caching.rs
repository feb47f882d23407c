//! Reads `Cache-Control`, and keeps shared caches from storing the responses of private routes.
use http::header::CACHE_CONTROL;
use http::{HeaderMap, HeaderName, HeaderValue};

use crate::https::headers::remove_all;

/// Whatever the task has declared, a cache in front of the node must not give this response to others
/// (RFC 9111, section 3.5).
pub(crate) fn mark_private(headers: &mut HeaderMap) {
    let mut kept: Vec<&[u8]> = vec![b"private"];
    kept.extend(directives(headers).filter(|directive| {
        let shared = ["public", "private", "s-maxage"];
        !shared.iter().any(|name| is_named(directive, name))
    }));

    let value = HeaderValue::try_from(kept.join(&b", "[..]));
    headers.insert(
        CACHE_CONTROL,
        value.expect("parts of header values form a header value"),
    );
    remove_all(headers, overrides_cache_control);
}

pub(crate) fn has_directive(headers: &HeaderMap, name: &str) -> bool {
    directives(headers).any(|directive| is_named(directive, name))
}

/// CDNs and nginx obey these headers first. RFC 9213 has those that end with `-cache-control`.
fn overrides_cache_control(name: &HeaderName) -> bool {
    let name = name.as_str();
    name.ends_with("-cache-control")
        || matches!(
            name,
            "surrogate-control" | "edge-control" | "x-accel-expires"
        )
}

/// A comma in quotes ends no directive.
fn directives(headers: &HeaderMap) -> impl Iterator<Item = &[u8]> {
    let parts = headers
        .get_all(CACHE_CONTROL)
        .into_iter()
        .flat_map(|value| {
            let mut is_quoted = false;
            value.as_bytes().split(move |byte| {
                is_quoted ^= *byte == b'"';
                *byte == b',' && !is_quoted
            })
        });
    parts
        .map(<[u8]>::trim_ascii)
        .filter(|part| !part.is_empty())
}

fn is_named(directive: &[u8], name: &str) -> bool {
    let own = directive.split(|byte| *byte == b'=').next();
    own.is_some_and(|own| own.trim_ascii().eq_ignore_ascii_case(name.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_private_response_keeps_only_what_concerns_its_browser() {
        for (declared, sent) in [
            (&[][..], "private"),
            (
                &["public, max-age=9, immutable"],
                "private, max-age=9, immutable",
            ),
            (&["S-MaxAge=60,PUBLIC", "no-store"], "private, no-store"),
            (
                &[r#"private="a, b", no-cache="c, public""#],
                r#"private, no-cache="c, public""#,
            ),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("cdn-cache-control", HeaderValue::from_static("max-age=9"));
            for value in declared {
                headers.append(CACHE_CONTROL, HeaderValue::from_static(value));
            }

            mark_private(&mut headers);
            assert_eq!(headers.len(), 1);
            assert_eq!(headers[CACHE_CONTROL], sent);
        }
    }
}
