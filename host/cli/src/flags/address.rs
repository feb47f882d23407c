//! Parses the addresses that users type: `192.0.2.7`, `192.0.2.7:7777`, `[::1]:2377`, `eth1`,
//! `eth1:7777`, `:2400`. `choice` turns the flags of a node into its addresses.
#[cfg(has_node)]
mod choice;
mod machine;

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use anyhow::{Context, bail};
use minicloud_node_base::addresses::{DnsListen, MetricsListen};

#[cfg(has_node)]
pub(crate) use choice::Flags;
pub(crate) use machine::Machine;

/// Default port for the traffic between nodes.
pub(crate) const NODE_PORT: u16 = 2377;

/// Default port of the DNS server. Port 53 would need root.
const DNS_PORT: u16 = 5300;

/// The version of IP that is preferred if there is a choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Family {
    V4,
    V6,
}

impl Family {
    fn of(ip: IpAddr) -> Family {
        if ip.is_ipv4() { Family::V4 } else { Family::V6 }
    }
}

impl Machine {
    /// Parses an IP address or the name of a network interface, with or without a port.
    fn parse(&self, text: &str, default_port: u16, family: Family) -> anyhow::Result<SocketAddr> {
        if let Some(address) = literal(text, default_port) {
            return Ok(address);
        }

        let (name, port) = match text.rsplit_once(':') {
            Some((name, port)) => {
                let port = port
                    .parse()
                    .with_context(|| format!("invalid port '{port}' in '{text}'"))?;
                (name, port)
            }
            None => (text, default_port),
        };

        let ip = match name {
            "" => Ipv4Addr::UNSPECIFIED.into(),
            "localhost" => Ipv4Addr::LOCALHOST.into(),
            _ => self.interface_address(name, family)?,
        };
        Ok(SocketAddr::new(ip, port))
    }

    /// Parses the address of a manager: an IP address or a host name, with or without a port.
    pub(crate) fn remote(&self, text: &str) -> anyhow::Result<SocketAddr> {
        let address = match literal(text, NODE_PORT) {
            Some(address) => address,
            None => self.host_address(text)?,
        };
        if address.ip().is_unspecified() || address.port() == 0 {
            bail!(
                "'{text}' does not identify a single address: use for example 192.0.2.7:{NODE_PORT}"
            );
        }
        Ok(address)
    }

    /// Managers listen on IPv4 by default, so that is preferred if this machine has it.
    fn host_address(&self, text: &str) -> anyhow::Result<SocketAddr> {
        let host = if text.contains(':') {
            text.to_owned()
        } else {
            format!("{text}:{NODE_PORT}")
        };
        let addresses = (self.resolve)(&host).with_context(|| {
            format!("cannot resolve '{text}'; use an address of a manager, for example 192.0.2.7:{NODE_PORT}")
        })?;

        let own = self.addresses().unwrap_or_default();
        let has_ipv4 = own
            .iter()
            .any(|own| own.suits_a_node() && own.ip().is_ipv4());
        let is_preferred = |ip: IpAddr| ip.is_ipv4() == (has_ipv4 || ip.is_loopback());
        addresses
            .into_iter()
            .min_by_key(|address| !is_preferred(address.ip()))
            .with_context(|| format!("the host '{text}' has no address"))
    }

    fn interface_address(&self, name: &str, family: Family) -> anyhow::Result<IpAddr> {
        let all = self.addresses()?;
        let best = all
            .iter()
            .filter(|address| address.interface == name)
            .min_by_key(|address| (!address.suits_a_node(), Family::of(address.ip()) != family));

        best.map(|address| address.ip()).with_context(|| {
            let names: BTreeSet<&str> = all.iter().map(|own| own.interface.as_str()).collect();
            let names = Vec::from_iter(names).join(", ");
            format!("'{name}' is neither an address nor an interface of this machine ({names})")
        })
    }
}

fn literal(text: &str, default_port: u16) -> Option<SocketAddr> {
    if let Ok(address) = text.parse() {
        return Some(address);
    }
    let ip = text.trim_start_matches('[').trim_end_matches(']');
    Some(SocketAddr::new(ip.parse().ok()?, default_port))
}

/// Parses an address of this machine with a port, for clap.
pub(crate) fn local<const DEFAULT_PORT: u16>(text: &str) -> Result<SocketAddr, String> {
    let parsed = Machine::REAL.parse(text, DEFAULT_PORT, Family::V4);
    parsed.map_err(|error| format!("{error:#}"))
}

/// Like [`local`], but an empty text, such as an unset variable, does not stand for all addresses.
pub(crate) fn explicit<const DEFAULT_PORT: u16>(text: &str) -> Result<SocketAddr, String> {
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        let port = if text.is_empty() { "PORT" } else { text };
        return Err(format!("give an address, such as 127.0.0.1:{port}"));
    }
    local::<DEFAULT_PORT>(text)
}

/// Parses an address of this machine, for clap. A port is accepted, but has no effect.
pub(crate) fn local_ip(text: &str) -> Result<IpAddr, String> {
    local::<0>(text).map(|address| address.ip())
}

/// Parses the address of the DNS server, or `off`, for clap.
pub(crate) fn dns(text: &str) -> Result<DnsListen, String> {
    if text == "off" {
        Ok(DnsListen::Off)
    } else {
        local::<53>(text).map(DnsListen::At)
    }
}

/// Parses the address for metrics, or `off`, for clap.
pub(crate) fn metrics(text: &str) -> Result<MetricsListen, String> {
    if text == "off" {
        Ok(MetricsListen::Off)
    } else {
        explicit::<{ MetricsListen::PORT }>(text).map(MetricsListen::At)
    }
}

/// The default address of the DNS server, which serves only programs on this machine. It is the
/// loopback address that the node listens on, so that several nodes can run on one machine.
pub(crate) fn default_dns(listen: SocketAddr) -> DnsListen {
    let ip = if listen.ip().is_loopback() {
        listen.ip()
    } else {
        Ipv4Addr::LOCALHOST.into()
    };
    DnsListen::IfFree(SocketAddr::new(ip, DNS_PORT))
}

#[cfg(test)]
mod tests {
    use super::machine::fake::{DUAL_STACK, IPV6_ONLY};
    use super::*;

    #[test]
    fn addresses_and_interfaces_may_have_a_port() {
        let read = |text| {
            DUAL_STACK
                .parse(text, 2377, Family::V4)
                .unwrap()
                .to_string()
        };
        assert_eq!(read("192.0.2.7"), "192.0.2.7:2377");
        assert_eq!(read("192.0.2.7:7777"), "192.0.2.7:7777");
        assert_eq!(read("::1"), "[::1]:2377");
        assert_eq!(read("[::1]:7777"), "[::1]:7777");
        assert_eq!(read(":2400"), "0.0.0.0:2400");
        assert_eq!(read("lo:7777"), "127.0.0.1:7777");
        assert_eq!(read("eth0"), "10.0.0.1:2377");
    }

    #[test]
    fn managers_have_an_address_or_a_host_name() {
        let read = |text| DUAL_STACK.remote(text).unwrap().to_string();
        assert_eq!(read("192.0.2.7"), "192.0.2.7:2377");
        assert_eq!(read("192.0.2.7:7777"), "192.0.2.7:7777");
        assert_eq!(read("::1"), "[::1]:2377");
        assert_eq!(read("manager"), "10.0.0.7:2377");

        let without_ipv4 = IPV6_ONLY.remote("manager:7777").unwrap();
        assert_eq!(without_ipv4.to_string(), "[fd00::7]:7777");

        for text in ["0.0.0.0", "192.0.2.7:0", "", "unknown", "192.0.2.7:port"] {
            let error = format!("{:#}", DUAL_STACK.remote(text).unwrap_err());
            assert!(error.contains("192.0.2.7:2377"), "{text}");
        }
    }

    #[test]
    fn invalid_addresses_are_explained() {
        for (text, expected) in [
            ("eth99:7777", "neither an address nor an interface"),
            ("192.0.2.7:port", "invalid port 'port'"),
        ] {
            let error = DUAL_STACK.parse(text, 2377, Family::V4).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
