//! Networking for tasks: the overlay between nodes, published ports, HTTP routes, outgoing connections, and DNS.
pub mod certificates;
pub mod dns;
pub mod gateway;
pub mod https;
pub mod ingress;
mod lazy_runtime;
pub mod limits;
pub mod overlay;

#[cfg(test)]
mod test_routes;
