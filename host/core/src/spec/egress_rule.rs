//! One value of `--egress`, and its text. `crate::egress` decides what a list of rules allows.
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::{IpNet, Ipv4Net};
use serde::{Deserialize, Serialize};

use crate::limits::{HOST_NAME_CHARS_MAX, NAME_CHARS_MAX};

/// A rule without a port covers all ports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum EgressRule {
    None,
    /// The rules of the cluster.
    Default,
    /// All public addresses.
    Public,
    /// The public addresses of a name, or of all names below it if `pattern` starts with `*.`.
    Name {
        pattern: String,
        port: Option<u16>,
    },
    /// These addresses, even if they are not public.
    Range {
        range: IpNet,
        port: Option<u16>,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid egress rule '{text}': {advice}")]
pub struct ParseEgressRuleError {
    text: String,
    advice: String,
}

const FORMS: &str = "use none, public, default, a name such as api.example.com:443 or *.example.com, or addresses such as 10.1.0.0/16:5432";

impl EgressRule {
    /// Whether the rule names addresses of this subnet.
    pub fn overlaps(&self, subnet: Ipv4Net) -> bool {
        let subnet = IpNet::V4(subnet);
        match self {
            EgressRule::Range { range, .. } => range.contains(&subnet) || subnet.contains(range),
            _ => false,
        }
    }
}

/// Whether this is the name of a host, without a trailing dot.
pub fn is_host_name(name: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"-_".contains(&c);
    let is_label =
        |label: &str| (1..=NAME_CHARS_MAX).contains(&label.len()) && label.bytes().all(is_allowed);
    name.len() <= HOST_NAME_CHARS_MAX && name.split('.').all(is_label)
}

impl FromStr for EgressRule {
    type Err = ParseEgressRuleError;

    fn from_str(text: &str) -> Result<Self, ParseEgressRuleError> {
        parse(text).map_err(|advice| ParseEgressRuleError {
            text: text.escape_debug().take(HOST_NAME_CHARS_MAX).collect(),
            advice,
        })
    }
}

/// The error says what to write instead.
fn parse(text: &str) -> Result<EgressRule, String> {
    match text {
        "none" => return Ok(EgressRule::None),
        "default" => return Ok(EgressRule::Default),
        "public" => return Ok(EgressRule::Public),
        _ if text.contains("://") => {
            return Err("use the host and port of the URL, such as api.example.com:443".to_owned());
        }
        _ => {}
    }

    let (host, port) = split_port(text)?;
    if let Some(range) = parse_range(host) {
        if range.addr() != range.addr().to_canonical() {
            return Err("write an IPv4 address in IPv4 form".to_owned());
        }
        if range != range.trunc() {
            let (all, one) = (range.trunc(), range.addr());
            return Err(format!("use {all} for the range, or {one} for one address"));
        }
        return Ok(EgressRule::Range { range, port });
    }

    // Without these checks, the typing errors `pubilc` and `10.1.0` would be names.
    let pattern = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    let (_, last_label) = pattern.rsplit_once('.').ok_or(FORMS)?;
    let name = pattern.strip_prefix("*.").unwrap_or(&pattern);
    if !is_host_name(name) || !last_label.starts_with(|c: char| c.is_ascii_alphabetic()) {
        return Err(FORMS.to_owned());
    }
    Ok(EgressRule::Name { pattern, port })
}

fn split_port(text: &str) -> Result<(&str, Option<u16>), String> {
    match text.rsplit_once(':') {
        Some((host, port)) if parse_range(text).is_none() => match port.parse() {
            Ok(0) | Err(_) => Err("use a port from 1 to 65535 after the colon".to_owned()),
            Ok(port) => Ok((host, Some(port))),
        },
        _ => Ok((text, None)),
    }
}

fn parse_range(text: &str) -> Option<IpNet> {
    let in_brackets = text
        .strip_prefix('[')
        .and_then(|rest| rest.strip_suffix(']'));
    let text = in_brackets.unwrap_or(text);
    match text.parse::<IpAddr>() {
        Ok(ip) => Some(ip.into()),
        Err(_) => text.parse().ok(),
    }
}

impl fmt::Display for EgressRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (host, port) = match self {
            EgressRule::None => return f.write_str("none"),
            EgressRule::Default => return f.write_str("default"),
            EgressRule::Public => return f.write_str("public"),
            EgressRule::Name { pattern, port } => (pattern.clone(), port),
            EgressRule::Range { range, port } if range.prefix_len() == range.max_prefix_len() => {
                (range.addr().to_string(), port)
            }
            EgressRule::Range { range, port } => (range.to_string(), port),
        };

        match port {
            Some(port) if host.contains(':') => write!(f, "[{host}]:{port}"),
            Some(port) => write!(f, "{host}:{port}"),
            None => f.write_str(&host),
        }
    }
}

impl TryFrom<String> for EgressRule {
    type Error = ParseEgressRuleError;

    fn try_from(text: String) -> Result<Self, ParseEgressRuleError> {
        text.parse()
    }
}

impl From<EgressRule> for String {
    fn from(rule: EgressRule) -> String {
        rule.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_written_in_a_form_that_reads_the_same() {
        for (text, written) in [
            ("none", "none"),
            ("API.Example.com.:443", "api.example.com:443"),
            ("*.example.com", "*.example.com"),
            ("10.1.0.0/16:5432", "10.1.0.0/16:5432"),
            ("10.1.2.3/32", "10.1.2.3"),
            ("fd00::1:80", "fd00::1:80"),
            ("[fd00::1]:80", "[fd00::1]:80"),
            ("fd00::/8:80", "[fd00::/8]:80"),
        ] {
            let rule: EgressRule = text.parse().unwrap();
            assert_eq!(rule.to_string(), written);
            assert_eq!(written.parse(), Ok(rule));
        }
    }

    #[test]
    fn an_invalid_rule_is_explained() {
        for (text, advice) in [
            ("", FORMS),
            ("pubilc", FORMS),
            ("*", FORMS),
            ("a.*.com", FORMS),
            ("10.1.0", FORMS),
            ("10.0.0.0/33", FORMS),
            ("a.com:0", "a port from 1"),
            ("https://a.com", "host and port of the URL"),
            ("10.1.2.3/16", "use 10.1.0.0/16 for the range"),
            ("::ffff:10.0.0.1", "in IPv4 form"),
        ] {
            let error = text.parse::<EgressRule>().unwrap_err().to_string();
            assert!(error.contains(advice), "{error}");
        }
    }
}
