//! The database server of the image `sqlite`, without its HTTP layer. See decision 38.
//!
//! All requests run in one thread. A call of SQLite runs to its end, and requests take turns between
//! such calls. From top to bottom:
//!
//! ```text
//! pipeline, cursor, transfer    the endpoints: bytes in, bytes out
//! server                        batons, and the expiry of streams
//! stream, query                 one client's connection; waiting for the write lock
//! database                      the pool of connections; one fsync for many commits
//! connection, statement, policy SQLite's C interface
//! vfs                           files, locks and the WAL index
//! platform                      WASI, or a simulation of it for tests
//! ```

pub mod budget;
pub mod cursor;
pub mod error;
pub mod limits;
pub mod pipeline;
pub mod platform;
pub mod server;
pub mod settings;
pub mod transfer;

mod connection;
mod database;
mod gathering;
mod keyword;
mod output;
mod policy;
mod protocol;
mod query;
mod regexp;
mod statement;
mod stream;
mod value;
mod vfs;
mod volume;
mod writers;

#[cfg(test)]
mod tests;
