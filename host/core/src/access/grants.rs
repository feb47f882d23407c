//! The role of a user, and the names and ports that belong to a deployer.
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::names::is_named_after;
use crate::limits::{GRANTS_MAX, NAME_CHARS_MAX};
use crate::spec::HttpRoute;

/// After the name of a stack, these grant only its previews.
pub(crate) const WITHOUT_DATA: &str = ":previews";
pub(crate) const WITH_DATA: &str = ":previews+data";

/// Each role may do what the roles before it may.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum UserRole {
    /// Sees states and figures.
    #[default]
    Viewer,
    /// Also owns the objects of some stacks.
    Deployer,
    #[strum(to_string = "administrator", serialize = "admin")]
    Administrator,
}

/// What a user may do. Only a deployer has stacks, hosts and ports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Grants {
    pub role: UserRole,
    /// The user owns the objects of these stacks, and can create objects with the names `STACK_*`.
    /// `STACK:previews` means only the previews of a stack, and `STACK:previews+data` also those with its data.
    pub stacks: Vec<String>,
    /// The names for routes. `*.example.com` includes all names with one more label.
    pub hosts: Vec<String>,
    /// The ports that the user may publish, such as `8000` or `9000-9099`.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub ports: Vec<PortRange>,
}

/// One port, or all from the first to the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PortRange {
    first: u16,
    last: u16,
}

impl Grants {
    pub fn of(role: UserRole) -> Grants {
        Grants {
            role,
            ..Grants::default()
        }
    }

    fn has_previews(&self) -> bool {
        self.stacks.iter().any(|entry| previewed(entry).is_some())
    }

    pub(crate) fn lists(&self, stack: &str) -> bool {
        self.stacks.iter().any(|listed| listed == stack)
    }

    pub fn is_administrator(&self) -> bool {
        self.role == UserRole::Administrator
    }

    /// Whether the name has the form `STACK_*` for a stack of the user.
    ///
    /// A stack with a longer name can have such names too. [`Grants::owns_object`] decides access.
    pub fn owns(&self, name: &str) -> bool {
        let is_in = |stack: &String| is_named_after(name, stack);
        self.is_administrator() || self.stacks.iter().any(is_in)
    }

    /// Like [`Grants::owns`]. The error is the message for the user.
    pub fn check_owns(&self, noun: &str, name: &str) -> Result<(), String> {
        if self.owns(name) {
            return Ok(());
        }

        let whole = self
            .stacks
            .iter()
            .filter(|stack| previewed(stack).is_none());
        let patterns = Vec::from_iter(whole.map(|stack| format!("{stack}_*")));
        if patterns.is_empty() && self.has_previews() {
            return Err(format!(
                "{noun} '{name:.100}' is not in your stacks; you have only previews, from 'minicloud deploy --preview NAME'"
            ));
        }
        Err(format!(
            "{noun} '{name:.100}' is not in your stacks; use a name such as {}",
            patterns.join(" or ")
        ))
    }

    /// Checks the values, and writes the hosts as routes do.
    pub fn normalised(mut self) -> Result<Grants, String> {
        let count = self.stacks.len() + self.hosts.len() + self.ports.len();
        if count > GRANTS_MAX {
            return Err(format!(
                "too many stacks, hosts and ports: the maximum is {GRANTS_MAX} in total"
            ));
        }
        if self.role != UserRole::Deployer && count > 0 {
            return Err(
                "only a deployer has stacks, hosts and ports; use --role deployer".to_owned(),
            );
        }
        if self.role == UserRole::Deployer && self.stacks.is_empty() {
            return Err("a deployer needs a stack; add --stack NAME".to_owned());
        }

        for stack in &self.stacks {
            check_stack(previewed(stack).unwrap_or(stack))?;
        }
        for host in &mut self.hosts {
            *host = parse_host(host)?;
        }
        Ok(self)
    }
}

pub(crate) fn check_stack(name: &str) -> Result<(), String> {
    if is_stack(name) {
        return Ok(());
    }
    Err(format!(
        "invalid stack name '{:.100}': use lower-case letters, digits, '-' and '_'",
        name.escape_debug().to_string()
    ))
}

pub(crate) fn is_stack(name: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || b"-_".contains(&c);
    (1..NAME_CHARS_MAX).contains(&name.len()) && name.bytes().all(is_allowed)
}

fn parse_host(text: &str) -> Result<String, String> {
    match text.parse::<HttpRoute>() {
        Ok(route) if !text.contains(['/', ',']) => Ok(route.host),
        _ => Err(format!(
            "invalid host '{:.100}': use a name such as shop.example.com or *.example.com",
            text.escape_debug().to_string()
        )),
    }
}

impl PortRange {
    pub fn contains(self, port: u16) -> bool {
        (self.first..=self.last).contains(&port)
    }
}

impl FromStr for PortRange {
    type Err = String;

    fn from_str(text: &str) -> Result<PortRange, String> {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        match (first.parse(), last.parse()) {
            (Ok(first @ 1..), Ok(last)) if first <= last => Ok(PortRange { first, last }),
            _ => Err(format!(
                "invalid port '{text:.100}': use for example 8000 or 9000-9099"
            )),
        }
    }
}

impl fmt::Display for PortRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.first == self.last {
            write!(f, "{}", self.first)
        } else {
            write!(f, "{}-{}", self.first, self.last)
        }
    }
}

impl TryFrom<String> for PortRange {
    type Error = String;

    fn try_from(text: String) -> Result<PortRange, String> {
        text.parse()
    }
}

impl From<PortRange> for String {
    fn from(range: PortRange) -> String {
        range.to_string()
    }
}

/// Returns the original, if this entry of the stacks of a user is one for previews.
fn previewed(entry: &str) -> Option<&str> {
    entry
        .strip_suffix(WITHOUT_DATA)
        .or(entry.strip_suffix(WITH_DATA))
}
