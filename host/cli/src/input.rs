//! Reads the files that the user names, each kind with its limit, and finds the user's folders.
pub(crate) mod content;
pub(crate) mod home;
pub(crate) mod pem_file;
pub(crate) mod program;
pub(crate) mod space;
pub(crate) mod token;
