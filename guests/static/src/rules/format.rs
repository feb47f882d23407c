//! The rules that `minicloud build` derives from a configuration of nginx. The build and the server both compile this
//! file, and an image has both the rules and the server, so the format needs no version.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Its path in the site. It is hidden, so no client can get it.
pub const FILE: &str = ".minicloud-rules.json";

#[derive(Debug, Default, Deserialize, Serialize)]
pub struct Rules {
    /// In the order of the configuration.
    pub locations: Vec<Location>,
    /// The environment variables whose values are a part of the locations.
    pub variables: BTreeMap<String, String>,
    /// The compressed files of the site itself. The build adds others, which would bypass the location of their original.
    pub own_copies: BTreeSet<String>,
}

/// A `location`, with all that it inherits.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Location {
    pub pattern: Pattern,
    /// Whether its root is that of the site. Any other one is empty.
    pub has_files: bool,
    pub is_internal: bool,
    pub is_denied: bool,
    pub reply: Option<Reply>,
    /// The content type of the reply, unless the path has a known extension.
    pub reply_type: String,
    /// The paths of `try_files`, in which `$uri` stands for that of the request.
    pub attempts: Vec<String>,
    /// The last argument of `try_files`.
    pub fallback: Option<Target>,
    pub index: Vec<String>,
    pub error_pages: Vec<ErrorPage>,
    pub headers: Vec<Header>,
    /// What `expires` means.
    pub cache_control: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum Pattern {
    Exact(String),
    Prefix(String),
    /// A prefix that takes precedence over expressions.
    FinalPrefix(String),
    Expression(String),
    Named(String),
}

/// Where a request goes on.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub enum Target {
    Path(String),
    Named(String),
    Status(u16),
}

/// A `return`.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Reply {
    pub status: u16,
    /// The body, or the address of a redirect.
    pub text: Option<String>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ErrorPage {
    pub error: u16,
    /// With `None`, the page has its own status.
    pub status: Option<u16>,
    pub page: Target,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Header {
    /// In lower case.
    pub name: String,
    pub value: String,
    /// Whether responses with an error status have it too.
    pub is_for_errors: bool,
}

impl Default for Pattern {
    fn default() -> Self {
        Self::Prefix("/".to_owned())
    }
}

/// Whether the build could have added a file with this name.
pub fn is_compressed(name: &str) -> bool {
    name.ends_with(".br") || name.ends_with(".gz")
}
