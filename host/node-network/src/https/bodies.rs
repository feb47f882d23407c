//! The bodies that arrive from clients and tasks.
pub mod source;
pub mod upload;
