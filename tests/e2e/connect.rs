//! Connecting services and their clients: networks, ports, routes, certificates and outgoing connections.
mod certificates;
mod egress;
mod isolation;
mod kept_connections;
pub(crate) mod routes;
mod standard_clients;
mod udp;
