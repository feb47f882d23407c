//! Gets an image onto the node: from a file, from source code or from a registry.
pub(crate) mod argument;
pub(crate) mod build;
pub(crate) mod data_paths;
pub(crate) mod transfer;
