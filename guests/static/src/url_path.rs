//! Converts between the path of a URL and the name of a file in the site. Pure.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// The only name with a leading dot that is served (RFC 8615).
pub const WELL_KNOWN: &str = ".well-known";
/// The longest name of a file with its folders.
const NAME_BYTES_MAX: usize = 2048;
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Returns the name that a path refers to, such as `docs/a b.html` for `/docs/a%20b.html`.
///
/// The name has no empty parts, so it never starts or ends with a slash. Returns `None` if no
/// public file can have this path.
pub fn decode(path: &str) -> Option<String> {
    // Leave room for a suffix such as `/index.html`.
    let mut name = String::with_capacity(path.len() + 16);

    for part in path.split('/').filter(|part| !part.is_empty()) {
        let part = percent_decode_str(part).decode_utf8().ok()?;
        if is_hidden(&part) || part.bytes().any(is_forbidden) {
            return None;
        }

        if !name.is_empty() {
            name.push('/');
        }
        name.push_str(&part);
    }

    (name.len() <= NAME_BYTES_MAX).then_some(name)
}

/// Decodes a path as nginx does before it matches locations. Returns `None` if no file can have it.
pub fn normalise(path: &str) -> Option<String> {
    let decoded = percent_decode_str(path).decode_utf8().ok()?;
    let mut parts = Vec::new();
    for part in decoded.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()?),
            _ => parts.push(part),
        }
    }

    let is_folder =
        !parts.is_empty() && ["/", "/.", "/.."].iter().any(|end| decoded.ends_with(end));
    let path = format!("/{}{}", parts.join("/"), if is_folder { "/" } else { "" });
    (path.len() <= NAME_BYTES_MAX && !path.contains(char::is_control)).then_some(path)
}

/// Like [`decode`], for a path that is decoded already.
pub fn name(path: &str) -> Option<String> {
    let parts = Vec::from_iter(path.split('/').filter(|part| !part.is_empty()));
    let is_public = |part: &&str| !is_hidden(part) && !part.bytes().any(is_forbidden);
    parts.iter().all(is_public).then(|| parts.join("/"))
}

/// Returns the URL of a folder on the same host. `name` comes from [`decode`] and is not empty.
pub fn folder_url(name: &str, query: Option<&str>) -> String {
    let name = utf8_percent_encode(name, ENCODED);
    match query {
        Some(query) => format!("/{name}/?{query}"),
        None => format!("/{name}/"),
    }
}

/// Whether one part of a name is hidden. This includes `.` and `..`.
pub fn is_hidden(part: &str) -> bool {
    part.starts_with('.') && part != WELL_KNOWN
}

fn is_forbidden(byte: u8) -> bool {
    matches!(byte, b'/' | b'\\') || byte.is_ascii_control()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_decoded_once() {
        for (path, name) in [
            ("/", ""),
            ("//a///b/", "a/b"),
            ("/caf%C3%A9/a%20b+c.txt", "café/a b+c.txt"),
            ("/café", "café"),
            ("/100%.txt", "100%.txt"),
            ("/%252e%252e/a", "%2e%2e/a"),
            ("/.well-known/security.txt", ".well-known/security.txt"),
        ] {
            assert_eq!(decode(path).as_deref(), Some(name), "{path}");
        }
    }

    #[test]
    fn paths_of_hidden_or_impossible_files_have_no_name() {
        let long = "/a".repeat(NAME_BYTES_MAX);

        for path in [
            "/../a",
            "/a/%2e%2E/b",
            "/a%2f..%2fb",
            "/a%5cb",
            "/.env",
            "/.well-known/.key",
            "/a%00",
            "/a%0d%0a",
            "/%ff",
            &long,
        ] {
            assert_eq!(decode(path), None, "{path}");
        }
    }
}
