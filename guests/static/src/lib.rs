//! `static`: a web server for the files in `/app`.
//!
//! [`site::Site`] decides on the answer to a request, and [`folder::Folder`] reads plain files for
//! it. Both are tested natively. Only `handler` uses WASI.

pub mod answer;
pub mod cache;
pub mod conditions;
pub mod encoding;
pub mod file_name;
pub mod folder;
pub mod rules;
pub mod settings;
pub mod site;
pub mod url_path;

#[cfg(target_family = "wasm")]
mod handler;
