//! Reads the configuration of nginx, so that the server `static` or routes can take its place.
//!
//! `syntax` parses a file, `files` finds the files that nginx would read, and `site` translates them to the rules of
//! `static`. `proxy` only gives advice. `nginx.keys` lists the directives that may occur.
mod files;
mod location;
pub(crate) mod proxy;
#[expect(unreachable_pub, reason = "the file belongs to a guest")]
#[path = "../../../guests/static/src/rules/format.rs"]
pub(crate) mod rules;
pub(crate) mod site;
mod syntax;
#[cfg(test)]
mod tests;

use minicloud_keys::Table;

pub(crate) use files::{Configuration, add_files_of_image, is_configured_alike};

pub(crate) const KEYS: Table = Table::new("nginx", include_str!("nginx/nginx.keys"));
