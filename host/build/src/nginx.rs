//! Reads the configuration of nginx, so that the server `static` or routes can take its place.
//!
//! `syntax` parses a file, `files` finds the files that nginx would read, and `site` translates them to the rules of
//! `static`. `proxy` only gives advice. `nginx.keys` lists the directives that may occur.
mod files;
mod location;
pub mod proxy;
#[path = "../../../guests/static/src/rules/format.rs"]
pub mod rules;
pub mod site;
mod syntax;
#[cfg(test)]
mod tests;

use minicloud_keys::Table;

pub use files::{Configuration, add_files_of_image, is_configured_alike};

pub const KEYS: Table = Table::new("nginx", include_str!("nginx/nginx.keys"));
