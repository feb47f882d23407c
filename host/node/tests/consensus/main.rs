//! Tests consensus, identity and transport as in production, with real QUIC on loopback and real
//! files.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod busy_peers;
mod certificates;
mod confirming;
mod crash;
mod elections;
mod full_disk;
mod growth;
mod harness;
mod join;
mod kept_states;
mod links;
mod renewal;
mod seal;
mod storage;
