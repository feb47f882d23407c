//! Networking for tasks: the overlay between nodes, published ports, outgoing connections, and DNS.
pub mod dns;
pub mod gateway;
pub mod ingress;
pub mod overlay;
