//! Tests the API of real nodes on loopback, through their Unix sockets. The tasks send back all
//! data that they receive.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod executor;
mod world;

mod errors;
mod files;
mod health;
mod jobs;
mod multi_node;
mod nodes;
mod openapi;
mod ownership;
mod quorum;
mod roles;
mod services;
mod standby;
mod streams;
mod updates;
