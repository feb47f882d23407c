//! The client of a connection.
//!
//! WASI has no field for its address, so each request gets it in the header that proxies use.
use std::net::IpAddr;
use std::sync::Arc;

use http::uri::Scheme;
use http::{HeaderMap, HeaderName, HeaderValue};
use minicloud_net::monitor::{Meter, Point};
use minicloud_net::{Accepted, TaskNet};

/// The origin of a request: the addresses that the client claims, followed by its real address.
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

pub(super) struct Client {
    address: IpAddr,
    /// Whether the peer is a node that forwards the requests of a route.
    pub is_route: bool,
    /// The address, formatted once for all requests.
    text: HeaderValue,
    /// `None` for a health check.
    pub measured: Option<(Arc<Meter>, Point)>,
}

impl Client {
    pub(super) fn new(connection: &Accepted, net: &TaskNet) -> Client {
        let address = connection.remote().ip().to_canonical();
        let text = HeaderValue::try_from(address.to_string());
        Client {
            address,
            is_route: connection.routed().is_some(),
            text: text.expect("an address is a header value"),
            measured: net.measure_served(connection),
        }
    }

    pub(super) fn scheme(&self) -> Scheme {
        if self.is_route {
            Scheme::HTTPS
        } else {
            Scheme::HTTP
        }
    }

    /// Returns the address from which a request came, and makes sure that its headers name it.
    pub(super) fn identify(&self, headers: &mut HeaderMap) -> IpAddr {
        if !self.is_route {
            self.append_to(headers);
            return self.address;
        }

        let forwarded = headers
            .get(FORWARDED_FOR)
            .and_then(|value| value.to_str().ok()?.parse().ok());
        forwarded.unwrap_or(self.address)
    }

    fn append_to(&self, headers: &mut HeaderMap) {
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
