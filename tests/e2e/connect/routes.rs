//! HTTP routes with real clients: curl, h2load, and the Python programs in `routes/clients`.
//!
//! The guest `test_streams` is an HTTP component, and `test_server` listens on sockets.
mod balancing;
mod compression;
mod constants;
mod faults;
mod handshakes;
mod headers;
mod inside;
mod limits;
mod matching;
mod ports;
mod proxies;
mod rules;
pub(crate) mod site;
mod sticky;
mod streams;
mod strip;
mod updates;
