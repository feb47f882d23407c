//! The buckets of `wasi:keyvalue`, and the Redis servers that store them.
//!
//! No error repeats its input, which may contain a password.
use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::FileReference;
use crate::limits::BUCKET_TEXT_BYTES_MAX;

const REDIS_PORT: u16 = 6379;

/// A bucket that the tasks of a service can open.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Bucket {
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub spec: BucketSpec,
    /// The secret that the spec names. Its target is empty, because the task cannot read it.
    #[serde(default)]
    pub password: Option<FileReference>,
}

/// `NAME=redis://[USER@]HOST[:PORT][/DB][,password-secret=SECRET][,prefix=TEXT]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct BucketSpec {
    pub name: String,
    pub server: RedisUrl,
    pub password_secret: Option<String>,
    /// The text that precedes each key on the server.
    pub prefix: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RedisUrl {
    pub tls: bool,
    pub user: Option<String>,
    /// A name or an address, without brackets.
    pub host: String,
    pub port: u16,
    pub database: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseBucketError {
    #[error(
        "invalid name of a key-value bucket: use NAME=URL, such as default=redis://redis, with letters, digits and -_./ in the name"
    )]
    Name,
    #[error(
        "invalid URL of a key-value bucket: use redis://[USER@]HOST[:PORT][/DB], or rediss:// for TLS"
    )]
    Url,
    #[error("invalid option of a key-value bucket: use password-secret=SECRET or prefix=TEXT")]
    Option,
    #[error(
        "the URL of a key-value bucket cannot contain a password, because 'service inspect' shows the URL: store the password in a secret, and append ,password-secret=SECRET"
    )]
    Password,
    #[error("the user of a key-value bucket has no password: append ,password-secret=SECRET")]
    UserWithoutPassword,
    #[error(
        "a part of a key-value bucket is too long: the maximum is {BUCKET_TEXT_BYTES_MAX} bytes"
    )]
    TooLong,
}

impl FromStr for BucketSpec {
    type Err = ParseBucketError;

    fn from_str(text: &str) -> Result<Self, ParseBucketError> {
        // A password can contain any separator, so it can cause any error.
        match parse_spec(text) {
            Err(_) if has_password(text) => Err(ParseBucketError::Password),
            result => result,
        }
    }
}

fn parse_spec(text: &str) -> Result<BucketSpec, ParseBucketError> {
    let (name, rest) = text
        .split_once('=')
        .filter(|(name, _)| is_word(name, "-_./"))
        .ok_or(ParseBucketError::Name)?;
    let mut parts = rest.split(',');
    let server = parts.next().and_then(parse_url);
    let server = server.ok_or(ParseBucketError::Url)?;

    let (mut secret, mut prefix) = (None, "");
    for option in parts {
        match option.split_once('=') {
            Some(("password-secret", name)) if is_word(name, "-_.") => secret = Some(name),
            Some(("prefix", text)) if !text.contains(char::is_control) => prefix = text,
            _ => return Err(ParseBucketError::Option),
        }
    }

    if server.user.is_some() && secret.is_none() {
        return Err(ParseBucketError::UserWithoutPassword);
    }
    let user = server.user.as_deref().unwrap_or_default();
    let texts = [name, user, &server.host, secret.unwrap_or_default(), prefix];
    if texts.iter().any(|text| text.len() > BUCKET_TEXT_BYTES_MAX) {
        return Err(ParseBucketError::TooLong);
    }

    Ok(BucketSpec {
        name: name.to_owned(),
        server,
        password_secret: secret.map(str::to_owned),
        prefix: prefix.to_owned(),
    })
}

fn parse_url(text: &str) -> Option<RedisUrl> {
    let (tls, rest) = match text.split_once("://")? {
        ("redis", rest) => (false, rest),
        ("rediss", rest) => (true, rest),
        _ => return None,
    };
    let (user, rest) = match rest.rsplit_once('@') {
        Some((user, rest)) if is_word(user, "-_.@+") => (Some(user.to_owned()), rest),
        Some(_) => return None,
        None => (None, rest),
    };
    let (address, database) = match rest.split_once('/').unwrap_or((rest, "")) {
        (address, "") => (address, 0),
        (address, database) => (address, database.parse().ok()?),
    };

    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if !address.ends_with(']') => (host, port.parse().ok()?),
        _ => (address, REDIS_PORT),
    };
    let host = match host.strip_prefix('[') {
        Some(rest) => Ipv6Addr::from_str(rest.strip_suffix(']')?)
            .ok()?
            .to_string(),
        None if is_word(host, "-_.") => host.to_owned(),
        None => return None,
    };

    (port != 0).then_some(RedisUrl {
        tls,
        user,
        host,
        port,
        database,
    })
}

fn has_password(text: &str) -> bool {
    let rest = text.split_once("://").map_or(text, |(_, rest)| rest);
    let login = rest.rsplit_once('@').map_or("", |(login, _)| login);
    login.contains(':') || rest.contains("password=")
}

fn is_word(text: &str, punctuation: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || punctuation.contains(c);
    !text.is_empty() && text.chars().all(is_allowed)
}

impl fmt::Display for BucketSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name, self.server)?;
        if let Some(secret) = &self.password_secret {
            write!(f, ",password-secret={secret}")?;
        }
        if !self.prefix.is_empty() {
            write!(f, ",prefix={}", self.prefix)?;
        }
        Ok(())
    }
}

impl fmt::Display for RedisUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.tls { "rediss://" } else { "redis://" })?;
        if let Some(user) = &self.user {
            write!(f, "{user}@")?;
        }

        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)?;
        } else {
            write!(f, "{}:{}", self.host, self.port)?;
        }
        if self.database != 0 {
            write!(f, "/{}", self.database)?;
        }
        Ok(())
    }
}

impl TryFrom<String> for BucketSpec {
    type Error = ParseBucketError;

    fn try_from(text: String) -> Result<Self, ParseBucketError> {
        text.parse()
    }
}

impl From<BucketSpec> for String {
    fn from(spec: BucketSpec) -> String {
        spec.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_is_read_as_it_is_written() {
        let full = "a/b=rediss://me@db.example.com:1/2,password-secret=pw,prefix=x=@:";
        for (text, written) in [
            ("a=redis://redis", "a=redis://redis:6379"),
            ("a=redis://[::1]/", "a=redis://[::1]:6379"),
            (full, full),
        ] {
            let spec: BucketSpec = text.parse().unwrap();
            assert_eq!(spec.to_string(), written);
            assert_eq!(written.parse(), Ok(spec));
        }
    }

    #[test]
    fn an_invalid_bucket_is_rejected() {
        let long = format!("a=redis://{}", "h".repeat(BUCKET_TEXT_BYTES_MAX + 1));
        for (text, error) in [
            ("redis://h", ParseBucketError::Name),
            ("a=nats://h", ParseBucketError::Url),
            ("a=redis://h:0", ParseBucketError::Url),
            ("a=redis://h/x", ParseBucketError::Url),
            ("a=redis://h,db=1", ParseBucketError::Option),
            ("a=redis://:pw@h", ParseBucketError::Password),
            ("a=redis://me:1,/=@@h", ParseBucketError::Password),
            ("a=redis://h?password=pw", ParseBucketError::Password),
            ("a=redis://pw@h", ParseBucketError::UserWithoutPassword),
            (&long, ParseBucketError::TooLong),
        ] {
            assert_eq!(text.parse::<BucketSpec>(), Err(error), "{text}");
        }
    }
}
