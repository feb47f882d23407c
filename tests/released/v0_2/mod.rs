//! Programs for version 0.2.0, commit 7196198.
pub mod client;
mod compose;
mod paths;
