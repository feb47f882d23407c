//! Gets an image onto the node: from a file, from source code or from a registry.
pub mod argument;
pub mod build;
pub mod data_paths;
pub mod transfer;
