//! Translates a command line of `curl` or `wget` to the request that it makes.
//!
//! The node sends a GET with headers. `curl.keys` and `wget.keys` list the options that this covers.
use std::collections::BTreeMap;

use minicloud_keys::{Obstacle, Table};

use super::{Probe, is_localhost, valid_port};

pub(super) struct Program {
    keys: Table,
    /// Each short option with its long name, as `LETTER=NAME`.
    short: &'static str,
    /// The options that take a value, which follows in the same word or in the next one.
    with_value: &'static str,
}

pub(super) const CURL: Program = Program {
    keys: Table::new("curl", include_str!("curl.keys")),
    short: "4=ipv4 6=ipv6 A=user-agent b=cookie c=cookie-jar d=data D=dump-header e=referer f=fail F=form g=globoff H=header \
        i=include I=head k=insecure K=config L=location m=max-time N=no-buffer o=output q=disable r=range s=silent \
        S=show-error T=upload-file u=user v=verbose w=write-out x=proxy X=request #=progress-bar",
    with_value: "cacert config connect-timeout cookie cookie-jar data data-binary data-raw data-urlencode dump-header form \
        header json keepalive-time max-redirs max-time noproxy output proxy range referer request resolve retry retry-delay \
        retry-max-time stderr unix-socket upload-file url user user-agent write-out",
};

/// The `wget` of GNU and that of BusyBox.
pub(super) const WGET: Program = Program {
    keys: Table::new("wget", include_str!("wget.keys")),
    short: "4=inet4-only 6=inet6-only a=append-output i=input-file o=output-file O=output-document P=directory-prefix q=quiet \
        s=spider S=server-response t=tries T=timeout U=user-agent v=verbose w=wait Y=proxy",
    with_value: "append-output body-data body-file connect-timeout directory-prefix dns-timeout header http-password \
        http-user input-file max-redirect method output-document output-file password post-data post-file proxy \
        read-timeout referer timeout tries user user-agent wait waitretry",
};

impl Program {
    pub(super) fn probe(&self, words: &[&str], refused: &mut Vec<Obstacle>) -> Option<Probe> {
        let (mut urls, mut headers) = (Vec::new(), BTreeMap::new());
        let mut add_header = |name: &str, value: &str| {
            headers.insert(name.trim().to_ascii_lowercase(), value.trim().to_owned());
        };

        for (name, value) in self.options(words)? {
            refused.extend(self.keys.check(name).err());
            match name {
                "url" => urls.push(value),
                "header" => value
                    .split_once(':')
                    .map(|(name, value)| add_header(name, value))?,
                "referer" | "user-agent" => add_header(name, value),
                // Without `=`, the value names a file.
                "cookie" => value.contains('=').then(|| add_header(name, value))?,
                "method" | "request"
                    if !["GET", "HEAD"].contains(&value.to_ascii_uppercase().as_str()) =>
                {
                    return None;
                }
                _ => {}
            }
        }

        match urls[..] {
            [url] => request(url, headers),
            _ => None,
        }
    }

    /// Returns the long name and the value of each option. A word that is no option has the name `url`.
    fn options<'a>(&self, words: &[&'a str]) -> Option<Vec<(&'a str, &'a str)>> {
        let takes_value = |name: &str| self.with_value.split_whitespace().any(|it| it == name);
        let (mut options, mut words) = (Vec::new(), words.iter().copied());

        while let Some(word) = words.next() {
            let word = if word == "-nv" { "--no-verbose" } else { word };
            if let Some(long) = word.strip_prefix("--") {
                options.push(match long.split_once('=') {
                    Some(pair) => pair,
                    None if takes_value(long) => (long, words.next()?),
                    None => (long, ""),
                });
            } else if let Some(mut letters) = word.strip_prefix('-') {
                // Short options can share a word, as in `-fso`.
                while let Some(first) = letters.chars().next() {
                    let (letter, rest) = letters.split_at(first.len_utf8());
                    let name = self.long_name(letter).unwrap_or(letter);
                    let (value, others) = match rest {
                        "" if takes_value(name) => (words.next()?, ""),
                        _ if takes_value(name) => (rest, ""),
                        _ => ("", rest),
                    };
                    options.push((name, value));
                    letters = others;
                }
            } else {
                options.push(("url", word));
            }
        }
        Some(options)
    }

    fn long_name(&self, letter: &str) -> Option<&'static str> {
        let mut pairs = self
            .short
            .split_whitespace()
            .filter_map(|pair| pair.split_once('='));
        pairs
            .find(|(short, _)| *short == letter)
            .map(|(_, long)| long)
    }
}

fn request(url: &str, headers: BTreeMap<String, String>) -> Option<Probe> {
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
        headers,
        path: format!("/{}", path.strip_prefix('/').unwrap_or(path)),
    })
}
