//! Follows a change of a service until its tasks run and its ports and routes answer.
pub(crate) mod ports;
pub(crate) mod progress;
