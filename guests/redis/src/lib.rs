//! `redis`: a Redis server.
//!
//! The command engine is pure and is tested natively. The modules for sockets, files and clocks
//! need WASI 0.3.

pub mod arguments;
pub mod blocking;
pub mod combination;
pub mod command;
pub mod commands;
pub mod config;
pub mod dump;
pub mod engine;
pub mod error;
pub mod eviction;
pub mod foreign_data;
pub mod glob;
pub mod interval;
pub mod journal;
pub mod keyspace;
pub mod limits;
pub mod memory;
pub mod notify;
pub mod number;
pub mod refusals;
pub mod reply;
pub mod request;
pub mod resources;
pub mod session;
pub mod table;
pub mod unauthenticated;
pub mod unsaved;
pub mod value;
pub mod zset;

#[cfg(target_family = "wasm")]
mod aof_file;
#[cfg(target_family = "wasm")]
mod aof_rewrite;
#[cfg(target_family = "wasm")]
mod aof_task;
#[cfg(target_family = "wasm")]
mod client;
#[cfg(target_family = "wasm")]
mod run;
#[cfg(target_family = "wasm")]
mod server;

#[cfg(test)]
mod scripts;
