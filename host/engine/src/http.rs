//! Runs HTTP components: `server` reads the requests of a task, `admission` limits how many it handles
//! at a time, and `instance` passes them to the guest.
//!
//! The requests that a guest sends are in `guest/capability/http.rs`.
pub(crate) mod admission;
pub(crate) mod instance;
pub(crate) mod server;
