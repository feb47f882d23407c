//! What the nodes do with the requests of a route: redirect them, admit only some addresses or users,
//! shorten their path, keep a visitor at one task, or compress the responses.
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use super::http_route::{STRIP_ADVICE, parse_host, parse_path};
use super::{AddressRange, StickyCookie};
use crate::limits::{ROUTE_PASSWORD_COST_MAX, ROUTE_RULES_MAX, ROUTE_USER_BYTES_MAX};

/// The characters of the salt and the hash of bcrypt.
const BCRYPT_CHARS: usize = 53;
const BCRYPT_COST_MIN: u8 = 4;

/// The options `redirect`, `strip`, `compress`, `sticky`, `access`, `allow` and `user` of a route.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RouteRules {
    /// The host to which clients are sent, with the same path and query.
    pub redirect: Option<String>,
    /// Empty for all clients.
    pub allow: Vec<AddressRange>,
    /// Empty if no password is needed.
    pub users: Vec<RouteUser>,
    /// Whether the nodes compress responses with gzip.
    pub compress: bool,
    /// The start of the path of the route, which the task does not get.
    pub strip: String,
    /// The cookie that keeps a visitor at one task.
    pub sticky: Option<StickyCookie>,
    /// Who a manager must admit first.
    pub access: Option<RouteAccess>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum RouteAccess {
    /// The people who have signed in, and whom a rule gives the route.
    Sso,
    /// Also those who have the link of the preview.
    Preview,
}

/// A name with the bcrypt hash of its password.
///
/// Its text has colons in place of the dollar signs of bcrypt, which shells and compose files would expand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteUser {
    pub name: String,
    /// As bcrypt writes it.
    pub hash: String,
}

impl RouteRules {
    /// The option that sets [`RouteRules::compress`]. Each node that cannot accept it has it in its error.
    pub const COMPRESS: &str = "compress=gzip";

    pub fn is_empty(&self) -> bool {
        *self == RouteRules::default()
    }

    /// Whether only some clients get a response.
    pub fn is_private(&self) -> bool {
        !self.allow.is_empty() || !self.users.is_empty() || self.access.is_some()
    }

    /// Whether the node may answer a request in place of a task.
    pub fn can_answer(&self) -> bool {
        self.is_private() || self.redirect.is_some()
    }

    pub fn admits(&self, client: IpAddr) -> bool {
        self.allow.is_empty() || super::route_clients::contains(&self.allow, client)
    }

    /// Returns `false` if the option is none of these. The error says what to write instead.
    pub(super) fn add(&mut self, option: &str, value: &str) -> Result<bool, &'static str> {
        match option {
            "redirect" => {
                let host = parse_host(value).ok().filter(|host| !host.contains('*'));
                self.redirect = Some(host.ok_or("redirect to a name, as in redirect=example.com")?);
            }
            "allow" => self.allow.push(value.parse().map_err(
                |_| "allow an address or the start of a range, as in allow=192.0.2.0/24",
            )?),
            "compress" if value == "gzip" => self.compress = true,
            "compress" => return Err("use compress=gzip, or leave the option out"),
            "strip" => {
                let path = parse_path(value).ok().filter(|path| path.starts_with('/'));
                self.strip = path.ok_or(STRIP_ADVICE)?;
            }
            "access" => {
                self.access = Some(
                    value
                        .parse()
                        .map_err(|_| "use access=sso, or leave the option out")?,
                )
            }
            "user" => self.users.push(value.parse()?),
            "sticky" if value == "cookie" => {
                self.sticky.get_or_insert_default();
            }
            "sticky" => return Err("use sticky=cookie, or leave the option out"),
            _ => match option.strip_prefix("sticky-") {
                Some(setting) => self.sticky.get_or_insert_default().set(setting, value)?,
                None => return Ok(false),
            },
        }

        if self.allow.len() + self.users.len() > ROUTE_RULES_MAX {
            return Err("use fewer addresses and users");
        }
        Ok(true)
    }
}

impl RouteUser {
    /// Basic authentication forbids colons, and routes end an option at a comma.
    pub fn is_name(name: &str) -> bool {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.@+".contains(c);
        (1..=ROUTE_USER_BYTES_MAX).contains(&name.len()) && name.chars().all(is_allowed)
    }
}

impl FromStr for RouteUser {
    type Err = &'static str;

    /// Also accepts a line of `htpasswd -B`, with or without its end.
    fn from_str(text: &str) -> Result<RouteUser, &'static str> {
        macro_rules! because {
            ($cause:literal) => {
                concat!(
                    $cause,
                    "; get the option user= from 'minicloud hash-password NAME'"
                )
            };
        }
        const _: () = assert!(ROUTE_PASSWORD_COST_MAX == 12 && ROUTE_USER_BYTES_MAX == 64);

        let pair = text.trim_ascii_end().split_once(':');
        let (name, hash) = pair.ok_or(because!("a user needs a name and a hash"))?;
        if !RouteUser::is_name(name) {
            return Err(because!(
                "the name of a user has 1 to 64 letters, digits or signs of -_.@+"
            ));
        }

        let parts = hash.strip_prefix('$').unwrap_or(hash).split(['$', ':']);
        let is_digit = |c: u8| c.is_ascii_alphanumeric() || b"./".contains(&c);
        match Vec::from_iter(parts)[..] {
            [version @ ("2a" | "2b" | "2y"), cost, rest]
                if rest.len() == BCRYPT_CHARS && rest.bytes().all(is_digit) =>
            {
                match cost.parse() {
                    Ok(cost @ BCRYPT_COST_MIN..=ROUTE_PASSWORD_COST_MAX) => Ok(RouteUser {
                        name: name.to_owned(),
                        hash: format!("${version}${cost:02}${rest}"),
                    }),
                    _ => Err(because!("the cost of bcrypt must be from 4 to 12")),
                }
            }
            ["apr1" | "1", _, _] => Err(because!(
                "the hash is MD5, but only bcrypt works, as from 'htpasswd -B'"
            )),
            [first, ..] if matches!(first, "5" | "6") || first.starts_with("{SHA}") => Err(
                because!("the hash is SHA, but only bcrypt works, as from 'htpasswd -B'"),
            ),
            _ => Err(because!(
                "this is no complete hash of bcrypt: a shell needs single quotes around it, and a compose file needs $$ for each $"
            )),
        }
    }
}

impl fmt::Display for RouteUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.name, self.hash.replace('$', ":"))
    }
}

/// The options, each after a comma.
impl fmt::Display for RouteRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(host) = &self.redirect {
            write!(f, ",redirect={host}")?;
        }
        if !self.strip.is_empty() {
            write!(f, ",strip={}", self.strip)?;
        }
        // An error quotes a route only up to its users.
        if self.compress {
            write!(f, ",{}", RouteRules::COMPRESS)?;
        }
        if let Some(cookie) = &self.sticky {
            cookie.fmt(f)?;
        }
        if let Some(access) = self.access {
            write!(f, ",access={access}")?;
        }
        for range in &self.allow {
            write!(f, ",allow={range}")?;
        }
        for user in &self.users {
            write!(f, ",user={user}")?;
        }
        Ok(())
    }
}
