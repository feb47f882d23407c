//! Tests the virtual network through its public API, as guests' sockets, the overlay and the ingress
//! use it.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod support;

mod arbitrary_input;
mod connections;
mod datagrams;
mod detach;
mod egress;
mod exchanges;
mod isolation;
mod listeners;
mod names;
mod nodes;
mod pipes;
mod services;
mod sleep;
mod sockets;
mod udp_peers;
mod udp_ports;
