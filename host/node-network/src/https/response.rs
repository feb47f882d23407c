//! The response to a client: its body, its compression, and the responses that the node keeps or makes itself.
pub(super) mod body;
pub(super) mod caching;
pub(super) mod compression;
pub(super) mod constants;
pub(super) mod early_response;
pub(super) mod gzip;
pub(super) mod own;
