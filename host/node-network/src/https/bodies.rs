//! The bodies that arrive from clients and tasks.
pub(super) mod source;
pub(super) mod upload;
