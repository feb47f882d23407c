//! The implementation of the commands, with one file for each type of value or topic.

pub mod clients;
pub mod combinations;
pub mod connection;
pub mod counters;
pub mod expiry;
pub mod hashes;
pub mod info;
pub mod introspection;
pub mod keys;
pub mod list_elements;
pub mod lists;
pub mod pubsub;
pub mod queues;
pub mod scans;
pub mod server;
pub mod set;
pub mod sets;
pub mod strings;
pub mod transactions;
pub mod zadd;
pub mod zrange;
pub mod zsets;
