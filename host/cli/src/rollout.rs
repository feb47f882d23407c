//! Follows a change of a service until its tasks run and its ports and routes answer.
pub mod ports;
pub mod progress;
