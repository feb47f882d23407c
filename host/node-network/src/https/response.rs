//! The response to a client: its body, its compression, and the responses that the node keeps or makes itself.
pub mod body;
pub mod caching;
pub mod compression;
pub mod constants;
pub mod early_response;
pub mod gzip;
pub mod own;
