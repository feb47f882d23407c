//! HTTP routes: the names and paths at which the nodes answer for a service.
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::{RouteRules, is_host_name};
use crate::limits::{HOST_NAME_CHARS_MAX, ROUTE_PATH_BYTES_MAX};

pub(super) const STRIP_ADVICE: &str =
    "strip the path of the route or its start, as in shop.example.com/api,strip=/api";

/// A route, as in `shop.example.com/api,port=8080,protocol=h2c`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HttpRoute {
    /// In lower case. It starts with `*.` if it covers all names with one more label.
    pub host: String,
    /// Empty for all paths. Otherwise it starts with a slash, and does not end with one.
    pub path: String,
    /// The port of the task. The default is its HTTP port.
    pub port: Option<u16>,
    /// The default is HTTP/2 for gRPC, and HTTP/1.1 for other requests.
    pub protocol: Option<HttpVersion>,
    pub rules: RouteRules,
}

/// The protocol between a node and a task.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
pub enum HttpVersion {
    #[strum(serialize = "http")]
    Http1,
    #[strum(serialize = "h2c")]
    Http2,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid route '{text}': {advice}")]
pub struct ParseRouteError {
    text: String,
    advice: &'static str,
}

impl HttpRoute {
    /// Returns the host and the path, which identify the route.
    pub fn name(&self) -> String {
        format!("{}{}", self.host, self.path)
    }

    /// Whether the path of the route is `prefix`, or continues it with a slash.
    pub fn is_below(&self, prefix: &str) -> bool {
        let rest = self.path.strip_prefix(prefix);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    pub fn is_wildcard(&self) -> bool {
        self.host.starts_with("*.")
    }
}

impl FromStr for HttpRoute {
    type Err = ParseRouteError;

    fn from_str(text: &str) -> Result<HttpRoute, ParseRouteError> {
        parse(text).map_err(|advice| ParseRouteError {
            // The user may have written a password in place of its hash.
            text: (text.split(",user=").next().unwrap_or(text))
                .escape_debug()
                .take(HOST_NAME_CHARS_MAX)
                .collect(),
            advice,
        })
    }
}

/// The error says what to write instead.
fn parse(text: &str) -> Result<HttpRoute, &'static str> {
    let mut fields = text.split(',');
    let name = fields.next().unwrap_or_default();
    if name.contains("://") {
        return Err("leave out the scheme, as in shop.example.com/api");
    }

    let (host, path) = name.split_at(name.find('/').unwrap_or(name.len()));
    let mut route = HttpRoute {
        host: parse_host(host)?,
        path: parse_path(path)?,
        port: None,
        protocol: None,
        rules: RouteRules::default(),
    };

    for field in fields {
        match field.split_once('=') {
            Some(("port", port)) => {
                let port = port.parse().ok().filter(|port| *port != 0);
                route.port = Some(port.ok_or("use a port from 1 to 65535")?);
            }
            Some(("protocol", protocol)) => {
                route.protocol = Some(
                    protocol
                        .parse()
                        .map_err(|_| "use protocol=http or protocol=h2c")?,
                );
            }
            Some((option, value)) if route.rules.add(option, value)? => {}
            _ => {
                return Err(
                    "use HOST[/PATH][,port=PORT][,protocol=http|h2c][,strip=/PATH][,compress=gzip][,sticky=cookie][,redirect=HOST][,access=sso][,allow=RANGE][,user=NAME:HASH]",
                );
            }
        }
    }

    if route.rules.redirect.as_ref() == Some(&route.host) {
        return Err("redirect to another name");
    }
    if !route.is_below(&route.rules.strip) {
        return Err(STRIP_ADVICE);
    }
    Ok(route)
}

pub(super) fn parse_host(host: &str) -> Result<String, &'static str> {
    let host = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    let name = host.strip_prefix("*.").unwrap_or(&host);
    let last_label = name.rsplit('.').next().unwrap_or_default();
    let has_outer_hyphen = name
        .split('.')
        .any(|label| label.trim_matches('-') != label);

    if name.contains(':') {
        Err("to choose the port of the task, add ,port=PORT")
    } else if !name.is_ascii() {
        Err("write the name in its ASCII form, which starts with xn--")
    } else if !is_host_name(name)
        || has_outer_hyphen
        || last_label.bytes().all(|c| c.is_ascii_digit())
    {
        Err("use a name such as shop.example.com or *.example.com")
    } else {
        Ok(host)
    }
}

pub(super) fn parse_path(path: &str) -> Result<String, &'static str> {
    let path = path.strip_suffix('/').unwrap_or(path);
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"/-._~:@+=$".contains(&c);
    let mut segments = path.split('/').skip(1);

    if path.len() > ROUTE_PATH_BYTES_MAX {
        Err("use a shorter path")
    } else if !path.bytes().all(is_allowed)
        || segments.any(|segment| matches!(segment, "" | "." | ".."))
    {
        Err("use a plain path such as /api/v1; it covers all paths below it")
    } else {
        Ok(path.to_owned())
    }
}

impl fmt::Display for HttpRoute {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())?;
        if let Some(port) = self.port {
            write!(f, ",port={port}")?;
        }
        if let Some(protocol) = self.protocol {
            write!(f, ",protocol={protocol}")?;
        }
        self.rules.fmt(f)
    }
}

impl TryFrom<String> for HttpRoute {
    type Error = ParseRouteError;

    fn try_from(text: String) -> Result<HttpRoute, ParseRouteError> {
        text.parse()
    }
}

impl From<HttpRoute> for String {
    fn from(route: HttpRoute) -> String {
        route.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routes_are_written_in_one_form() {
        for (text, form) in [
            ("Shop.Example.com./", "shop.example.com"),
            ("*.example.com/API/v1/", "*.example.com/API/v1"),
            ("a/b/c,strip=/b/", "a/b/c,strip=/b"),
            (
                "a,sticky-samesite=Lax,sticky-httponly=true",
                "a,sticky=cookie,sticky-samesite=lax",
            ),
            ("a,allow=::1,compress=gzip", "a,compress=gzip,allow=::1"),
            (
                "localhost,protocol=h2c,port=81",
                "localhost,port=81,protocol=h2c",
            ),
        ] {
            assert_eq!(parse(text).unwrap().to_string(), form);
            assert_eq!(parse(text), parse(form));
        }
    }

    #[test]
    fn rules_are_written_without_dollar_signs() {
        let hash = "a".repeat(53);
        let route = parse(&format!("a,user=ops:$2y$05${hash},allow=::1,redirect=B.")).unwrap();
        let form = format!("a,redirect=b,allow=::1,user=ops:2y:05:{hash}");
        assert_eq!(route.to_string(), form);
        assert_eq!(parse(&form), Ok(route));

        assert!(parse(&format!("a,user=ops:2y:13:{hash}")).is_err());
        let error = "a,user=ops:sesame".parse::<HttpRoute>().unwrap_err();
        assert!(!error.to_string().contains("sesame"), "{error}");
    }

    #[test]
    fn a_line_of_htpasswd_works_or_gets_its_cause() {
        let hash = "a".repeat(53);
        let plain = parse(&format!("a,user=ops:$2y$05${hash}"));
        assert!(plain.is_ok());
        assert_eq!(parse(&format!("a,user=ops:$2y$05${hash}\r")), plain);

        for (line, cause) in [
            ("ops:$apr1$salt$abc".to_owned(), "MD5"),
            ("ops:{SHA}abc=".to_owned(), "SHA"),
            (format!("ops:$2y$14${hash}"), "from 4 to 12"),
            (format!("my ops:$2y$05${hash}"), "the name"),
            ("ops:$2y$05.abc".to_owned(), "$$ for each $"),
            ("ops:y5".to_owned(), "single quotes"),
            ("ops".to_owned(), "a name and a hash"),
        ] {
            let error = parse(&format!("a,user={line}")).unwrap_err();
            assert!(
                error.contains(cause) && error.contains("hash-password"),
                "{error}"
            );
        }
    }

    #[test]
    fn invalid_routes_are_rejected() {
        let hosts = [
            "",
            "*",
            "a.*.b",
            "a..",
            "-a.b",
            "10.0.0.1",
            "a:80",
            "https://a",
            "ü.de",
        ];
        let others = [
            "/api",
            "a//",
            "a/../b",
            "a/b*",
            "a/b?c",
            "a,port=0",
            "a,protocol=h3",
            "a,b",
            "a,redirect=a",
            "a,redirect=https://b",
            "a,redirect=*.b",
            "a,compress",
            "a,strip=/b",
            "a/b,strip=b",
            "a/b,strip=/",
            "a/bc,strip=/b",
            "a,compress=br",
            "a,sticky",
            "a,sticky=ip",
            "a,sticky-name=",
            "a,sticky-name=b;c",
            "a,sticky-samesite=no",
            "a,sticky-maxage=0",
            "a,sticky-maxage=1h",
            "a,sticky-httponly=no",
            "a,sticky-path=/",
            "a,allow=",
            "a,allow=10.0.0.1/8",
        ];

        for text in hosts.iter().chain(&others) {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
