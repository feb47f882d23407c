//! Reads the files that the user names, each kind with its limit, and finds the user's folders.
pub mod content;
pub mod home;
pub mod pem_file;
pub mod program;
pub mod space;
pub mod token;
