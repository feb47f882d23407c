//! Reads the files that the user names, each kind with its limit.
pub mod content;
pub mod pem_file;
pub mod text_file;
pub mod token;
