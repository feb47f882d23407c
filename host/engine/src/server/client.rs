//! The client of a connection.
//!
//! WASI has no field for its address, so each request gets it in the header that proxies use.
use std::net::{IpAddr, SocketAddr};

use http::{HeaderMap, HeaderName, HeaderValue};

/// The origin of a request: the addresses that the client claims, followed by its real address.
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

pub struct Client {
    pub address: IpAddr,
    /// The address, formatted once for all requests.
    text: HeaderValue,
}

impl Client {
    pub fn new(remote: SocketAddr) -> Client {
        let address = remote.ip().to_canonical();
        let text = HeaderValue::try_from(address.to_string());
        Client {
            address,
            text: text.expect("an address is a header value"),
        }
    }

    pub fn append_to(&self, headers: &mut HeaderMap) {
        let mut addresses = Vec::new();
        for claimed in headers.get_all(FORWARDED_FOR) {
            addresses.extend_from_slice(claimed.as_bytes());
            addresses.extend_from_slice(b", ");
        }
        if addresses.is_empty() {
            headers.insert(FORWARDED_FOR, self.text.clone());
            return;
        }

        addresses.extend_from_slice(self.text.as_bytes());
        let addresses = HeaderValue::try_from(addresses)
            .expect("header values and an address make a header value");
        headers.insert(FORWARDED_FOR, addresses);
    }
}
