//! A test HTTP service for the host on WASI 0.3. Its paths:
//!
//! - `/` returns the method, the path, the host name and the number of requests to this instance
//! - `/get?url=http://name/path` sends a request to this URL and returns its response
//! - `/slow?ms=100` responds after a delay, `/body` returns the request body, `/trap` traps
//! - `/headers` returns the request headers, `/status?code=418` responds with that status
//! - `/scheme` returns the scheme of the request

#[cfg(target_family = "wasm")]
mod handler;
#[cfg(target_family = "wasm")]
mod proxy;
