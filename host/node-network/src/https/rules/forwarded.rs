//! Reads what a balancer or CDN reports about its client in the headers of a request.
use std::net::{IpAddr, SocketAddr};

use http::HeaderMap;
use minicloud_core::spec::RouteClients;

use crate::https::headers::{FORWARDED_FOR, FORWARDED_PROTO};
use crate::limits::HTTPS_PROXY_HOPS_MAX;

/// Returns the address of the client behind `proxy`, which must be trusted.
///
/// Each proxy appends the address of its peer. The client can write anything before that, so the last
/// address that is not a trusted proxy counts.
pub(crate) fn client(headers: &HeaderMap, proxy: IpAddr, settings: &RouteClients) -> IpAddr {
    let values = headers.get_all(FORWARDED_FOR).into_iter().rev();
    let hops = values.flat_map(|value| value.as_bytes().rsplit(|byte| *byte == b','));

    let mut client = proxy;
    for hop in hops.take(HTTPS_PROXY_HOPS_MAX) {
        let Some(address) = address(hop) else { break };
        client = address.to_canonical();
        if !settings.trusts(client) {
            break;
        }
    }
    client
}

/// Whether the client has used TLS to reach the first proxy. Returns `None` if the headers do not say.
pub(crate) fn is_https(headers: &HeaderMap) -> Option<bool> {
    let schemes = headers.get(FORWARDED_PROTO)?.to_str().ok()?;
    let scheme = schemes.split(',').next()?.trim();

    let is_one_of = |names: [&str; 2]| names.iter().any(|name| scheme.eq_ignore_ascii_case(name));
    if is_one_of(["https", "wss"]) {
        Some(true)
    } else {
        is_one_of(["http", "ws"]).then_some(false)
    }
}

/// Some balancers add the port, or brackets.
fn address(hop: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(hop).ok()?.trim();
    match text.parse::<SocketAddr>() {
        Ok(address) => Some(address.ip()),
        Err(_) => text.trim_matches(['[', ']']).parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue};

    use super::*;

    fn headers(name: HeaderName, values: &[&str]) -> HeaderMap {
        let value = |text: &&str| HeaderValue::from_bytes(text.as_bytes()).unwrap();
        let values = values.iter().map(|text| (name.clone(), value(text)));
        values.collect()
    }

    #[test]
    fn the_client_is_the_last_address_that_is_not_a_trusted_proxy() {
        let settings = RouteClients {
            trusted_proxies: vec!["10.0.0.0/8".parse().unwrap()],
            ..RouteClients::default()
        };

        for (values, expected) in [
            (&["192.0.2.1"][..], "192.0.2.1"),
            (&["198.51.100.1, 192.0.2.1, 10.0.0.2"], "192.0.2.1"),
            (&["10.0.0.3", "192.0.2.1", "10.0.0.2"], "192.0.2.1"),
            (&["förged, 192.0.2.1"], "192.0.2.1"),
            (&["192.0.2.1:4711"], "192.0.2.1"),
            (&["::ffff:192.0.2.1"], "192.0.2.1"),
            (&["[2001:db8::1]:4711"], "2001:db8::1"),
            (&["[2001:db8::1]"], "2001:db8::1"),
            (&["10.0.0.3, 10.0.0.2"], "10.0.0.3"),
            (&["192.0.2.1, unknown, 10.0.0.2"], "10.0.0.2"),
            (&["192.0.2.1,"], "10.0.0.1"),
            (&[], "10.0.0.1"),
        ] {
            let headers = headers(FORWARDED_FOR, values);
            let found = client(&headers, [10, 0, 0, 1].into(), &settings);
            assert_eq!(found.to_string(), expected, "{values:?}");
        }
    }

    #[test]
    fn the_scheme_is_that_of_the_first_proxy() {
        for (values, expected) in [
            (&["HTTPS"][..], Some(true)),
            (&["wss"], Some(true)),
            (&["https, http"], Some(true)),
            (&["http", "https"], Some(false)),
            (&["gopher"], None),
            (&[], None),
        ] {
            let found = is_https(&headers(FORWARDED_PROTO, values));
            assert_eq!(found, expected, "{values:?}");
        }
    }
}
