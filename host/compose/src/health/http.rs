//! Translates a command line of `curl` or `wget` to the request that it makes.
//!
//! The node sends a plain GET. A command that needs more, such as a body or a login, has no translation.
use super::{Probe, is_localhost, valid_port};

/// The options of a program. Those that are not listed take no value, and do not change the request.
pub(super) struct Program {
    /// Short options that take a value, which follows in the same word or in the next one.
    short: &'static str,
    /// Long options that take a value, after `=` or in the next word.
    long: &'static [&'static str],
    /// Options that choose the method.
    method: &'static [&'static str],
    /// Options that make another request than the node can.
    unsupported: &'static [&'static str],
}

pub(super) const CURL: Program = Program {
    short: "AbcCDeHmorwXyYz",
    long: &[
        "cacert",
        "connect-timeout",
        "cookie",
        "cookie-jar",
        "dump-header",
        "header",
        "keepalive-time",
        "limit-rate",
        "max-filesize",
        "max-redirs",
        "max-time",
        "noproxy",
        "output",
        "range",
        "referer",
        "request",
        "retry",
        "retry-delay",
        "retry-max-time",
        "speed-limit",
        "speed-time",
        "stderr",
        "url",
        "user-agent",
        "write-out",
    ],
    method: &["X", "request"],
    unsupported: &[
        "d",
        "F",
        "K",
        "T",
        "u",
        "x",
        "abstract-unix-socket",
        "config",
        "data",
        "data-binary",
        "data-raw",
        "data-urlencode",
        "form",
        "json",
        "proxy",
        "unix-socket",
        "upload-file",
        "user",
    ],
};

/// The `wget` of GNU and that of BusyBox. `-n` takes a value, because `-nv` is one option.
pub(super) const WGET: Program = Program {
    short: "anoOPtTUwY",
    long: &[
        "append-output",
        "connect-timeout",
        "directory-prefix",
        "dns-timeout",
        "header",
        "max-redirect",
        "method",
        "output-document",
        "output-file",
        "read-timeout",
        "referer",
        "timeout",
        "tries",
        "user-agent",
        "wait",
        "waitretry",
    ],
    method: &["method"],
    unsupported: &[
        "i",
        "body-data",
        "body-file",
        "http-password",
        "http-user",
        "input-file",
        "password",
        "post-data",
        "post-file",
        "user",
    ],
};

impl Program {
    pub(super) fn probe(&self, words: &[&str]) -> Option<Probe> {
        let mut urls = Vec::new();
        let mut words = words.iter().copied();

        while let Some(word) = words.next() {
            if !word.starts_with('-') {
                urls.push(word);
                continue;
            }
            let Some((name, joined)) = self.option_with_value(word) else {
                continue;
            };

            let value = joined.or_else(|| words.next())?;
            let is_other_method = self.method.contains(&name)
                && !["GET", "HEAD"].contains(&value.to_ascii_uppercase().as_str());
            if is_other_method || self.unsupported.contains(&name) {
                return None;
            }
            if name == "url" {
                urls.push(value);
            }
        }

        match urls[..] {
            [url] => request(url),
            _ => None,
        }
    }

    /// Returns the option in `word` that takes a value, and the value if it is in the same word.
    fn option_with_value<'a>(&self, word: &'a str) -> Option<(&'a str, Option<&'a str>)> {
        if let Some(long) = word.strip_prefix("--") {
            if let Some((name, value)) = long.split_once('=') {
                return Some((name, Some(value)));
            }
            return (self.long.contains(&long) || self.unsupported.contains(&long))
                .then_some((long, None));
        }

        // Short options can share a word, as in `-fso`.
        for (at, letter) in word.char_indices() {
            let (name, rest) = word[at..].split_at(letter.len_utf8());
            if self.short.contains(letter) || self.unsupported.contains(&name) {
                return Some((name, Some(rest).filter(|rest| !rest.is_empty())));
            }
        }
        None
    }
}

fn request(url: &str) -> Option<Probe> {
    // The fragment is not sent.
    let url = url.split('#').next()?;
    let rest = match url.split_once("://") {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => rest,
        Some((scheme, _)) if !scheme.contains(['/', '?']) => return None,
        _ => url,
    };

    let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let (host, port) = match authority.rsplit_once(':') {
        // In `[::1]`, the last colon is part of the address.
        Some((host, port)) if !port.ends_with(']') => (host, valid_port(port)?),
        _ => (authority, 80),
    };
    is_localhost(host).then(|| Probe::Http {
        port: Some(port),
        path: format!("/{}", path.strip_prefix('/').unwrap_or(path)),
    })
}
