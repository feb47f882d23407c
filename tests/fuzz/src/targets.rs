//! One module for each fuzz target. Each has a folder with the same name in `corpus`.
pub mod components;
pub mod compose;
pub mod frames;
pub mod http;
pub mod join;
pub mod manifests;
pub mod resp;
