//! Chooses the addresses of a node from the flags of `init`, `join` and `start`.
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use anyhow::{Context, bail};
use minicloud_node_base::addresses::{Addresses, DnsListen};

use super::{Family, Machine, NODE_PORT, default_dns, literal};

/// The addresses that the user has given.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flags<'a> {
    pub advertise: Option<&'a str>,
    pub listen: Option<&'a str>,
    pub ingress: Option<IpAddr>,
    pub dns: Option<DnsListen>,
}

impl Flags<'_> {
    /// Returns the addresses of a new node. `manager` is the one through which it joins.
    pub(crate) fn for_new_node(
        self,
        machine: &Machine,
        manager: Option<SocketAddr>,
    ) -> anyhow::Result<Addresses> {
        let of_manager = manager.map_or(Family::V4, |manager| Family::of(manager.ip()));
        let family = self.family().unwrap_or(of_manager);

        let listen = listen(machine, self.listen.unwrap_or(""), NODE_PORT, family)?;
        let advertise = match self.advertise {
            Some(text) => advertise(machine, text, listen.port(), family)?,
            None if listen.ip().is_unspecified() => {
                SocketAddr::new(only_address(machine, family)?, listen.port())
            }
            None => listen,
        };
        let listen = reachable_at(listen, advertise)?;

        Ok(Addresses {
            listen,
            advertise,
            ingress: self.ingress.unwrap_or(listen.ip()),
            dns: self.dns.unwrap_or_else(|| default_dns(listen)),
            port_offset: 0,
        })
    }

    /// Returns the addresses of an existing node after the change. An address without a flag changes
    /// together with one that it was equal to.
    pub(crate) fn for_existing_node(
        self,
        machine: &Machine,
        old: Addresses,
    ) -> anyhow::Result<Addresses> {
        let family = self.family().unwrap_or(Family::of(old.advertise.ip()));
        let was_advertised = old.listen.ip() == old.advertise.ip();
        let mut new = old;

        if let Some(text) = self.listen {
            new.listen = listen(machine, text, old.listen.port(), family)?;
            if new.listen.port() == 0 {
                bail!("--listen-addr needs a port other than 0, because other nodes must know it");
            }
            if old.advertise.port() == old.listen.port() {
                new.advertise.set_port(new.listen.port());
            }
            let is_single = !new.listen.ip().is_unspecified();
            let was_direct = was_advertised || old.listen.ip().is_unspecified();
            if is_single && was_direct {
                new.advertise.set_ip(new.listen.ip());
            }
        }

        if let Some(text) = self.advertise {
            new.advertise = advertise(machine, text, new.advertise.port(), family)?;
            if new.advertise.port() == 0 {
                new.advertise.set_port(new.listen.port());
            }
            if self.listen.is_none() && was_advertised && machine.has(new.advertise.ip())? {
                new.listen.set_ip(new.advertise.ip());
            }
        }
        new.listen = reachable_at(new.listen, new.advertise)?;

        if old.ingress == old.listen.ip() {
            new.ingress = new.listen.ip();
        }
        new.dns = match old.dns {
            DnsListen::IfFree(_) => default_dns(new.listen),
            DnsListen::At(dns)
                if dns.ip() == old.listen.ip() && !new.listen.ip().is_unspecified() =>
            {
                DnsListen::At(SocketAddr::new(new.listen.ip(), dns.port()))
            }
            unchanged => unchanged,
        };

        new.ingress = self.ingress.unwrap_or(new.ingress);
        new.dns = self.dns.unwrap_or(new.dns);
        Ok(new)
    }

    /// The family of the IP addresses in the flags. It selects among the addresses of an interface.
    fn family(self) -> Option<Family> {
        let texts = [self.advertise, self.listen].into_iter().flatten();
        let mut ips = texts.filter_map(|text| Some(literal(text, 0)?.ip()));
        ips.find(|ip| !ip.is_unspecified()).map(Family::of)
    }
}

fn listen(machine: &Machine, text: &str, port: u16, family: Family) -> anyhow::Result<SocketAddr> {
    let address = machine.parse(text, port, family).context("--listen-addr")?;
    if !address.ip().is_unspecified() && !machine.has(address.ip())? {
        bail!(
            "--listen-addr {address} is not an address of this machine; use one of {}",
            machine.addresses_text()?
        );
    }
    Ok(address)
}

fn advertise(
    machine: &Machine,
    text: &str,
    port: u16,
    family: Family,
) -> anyhow::Result<SocketAddr> {
    let address = machine
        .parse(text, port, family)
        .context("--advertise-addr")?;
    // A link-local IPv6 address needs the name of an interface, which differs between machines.
    let is_link_local = matches!(address.ip(), IpAddr::V6(ip) if ip.is_unicast_link_local());
    if address.ip().is_unspecified() || is_link_local {
        bail!(
            "--advertise-addr {address} does not identify a single address; use one of {}",
            machine.addresses_text()?
        );
    }
    Ok(address)
}

/// Returns the address of the machine, in `family` if it has one. Loopback addresses do not count,
/// unless there is no other one. Fails if there are several.
fn only_address(machine: &Machine, family: Family) -> anyhow::Result<IpAddr> {
    let mut addresses = machine.addresses()?;
    addresses.retain(|own| !own.ip().is_loopback());
    if addresses.iter().any(|own| own.suits_a_node()) {
        addresses.retain(|own| own.suits_a_node());
    }
    if addresses.iter().any(|own| Family::of(own.ip()) == family) {
        addresses.retain(|own| Family::of(own.ip()) == family);
    }

    match addresses.as_slice() {
        [] => Ok(Ipv4Addr::LOCALHOST.into()),
        [only] => Ok(only.ip()),
        _ => bail!(
            "this machine has several addresses; use --advertise-addr to choose the one for other nodes: {}",
            machine.addresses_text()?
        ),
    }
}

/// Returns the address to listen on, so that packets to `advertise` arrive. `[::]` includes IPv4.
fn reachable_at(listen: SocketAddr, advertise: SocketAddr) -> anyhow::Result<SocketAddr> {
    if listen.ip().is_unspecified() && advertise.is_ipv6() {
        return Ok(SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), listen.port()));
    }
    if !listen.ip().is_unspecified() && listen.is_ipv4() != advertise.is_ipv4() {
        bail!(
            "the node would listen on {listen} but advertise {advertise}; use IPv4 or IPv6 for both --listen-addr and --advertise-addr"
        );
    }
    Ok(listen)
}

#[cfg(test)]
mod tests {
    use super::super::machine::fake::{DUAL_STACK, IPV6_ONLY, OFFLINE, TWO_NETWORKS};
    use super::*;

    /// An empty text stands for a missing flag.
    fn flags<'a>(listen: &'a str, advertise: &'a str) -> Flags<'a> {
        Flags {
            listen: Some(listen).filter(|text| !text.is_empty()),
            advertise: Some(advertise).filter(|text| !text.is_empty()),
            ..Flags::default()
        }
    }

    fn show(addresses: Addresses) -> String {
        format!(
            "{} {} {}",
            addresses.listen, addresses.advertise, addresses.ingress
        )
    }

    #[test]
    fn a_new_node_listens_in_the_family_that_it_advertises() {
        let ipv6 = "[::]:2377 [fd00::1]:2377 ::";
        for (machine, listen, advertise, expected) in [
            (OFFLINE, "", "", "0.0.0.0:2377 127.0.0.1:2377 0.0.0.0"),
            (DUAL_STACK, "", "", "0.0.0.0:2377 10.0.0.1:2377 0.0.0.0"),
            (DUAL_STACK, "::", "", "[::]:2377 10.0.0.1:2377 ::"),
            (DUAL_STACK, "0.0.0.0:2377", "fd00::1", ipv6),
            (
                DUAL_STACK,
                "eth0:7",
                "fd00::1",
                "[fd00::1]:7 [fd00::1]:7 fd00::1",
            ),
            (IPV6_ONLY, "", "", ipv6),
            (IPV6_ONLY, "", "eth0", ipv6),
        ] {
            let chosen = flags(listen, advertise).for_new_node(&machine, None);
            assert_eq!(show(chosen.unwrap()), expected, "{listen} {advertise}");
        }

        let manager = "[fd00::7]:2377".parse().ok();
        let joining = Flags::default().for_new_node(&DUAL_STACK, manager);
        assert_eq!(show(joining.unwrap()), ipv6);
    }

    #[test]
    fn addresses_that_cannot_work_are_explained() {
        for (listen, advertise, expected) in [
            ("", "", "several addresses"),
            ("192.0.2.7", "", "not an address of this machine"),
            ("", "0.0.0.0", "not identify a single address"),
            ("", "fe80::1", "not identify a single address"),
            ("eth0", "fd00::1", "use IPv4 or IPv6 for both"),
        ] {
            let error = flags(listen, advertise).for_new_node(&TWO_NETWORKS, None);
            let error = error.unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn addresses_that_were_equal_change_together() {
        for (old, listen, advertise, expected) in [
            ("eth0:7", "", "eth1", "10.1.0.1:7 10.1.0.1:7 10.1.0.1"),
            ("eth0:7", "eth1:8", "", "10.1.0.1:8 10.1.0.1:8 10.1.0.1"),
            ("eth0:7", "0.0.0.0", "", "0.0.0.0:7 10.0.0.1:7 0.0.0.0"),
            (
                "eth0:7",
                "",
                "192.0.2.7:9",
                "10.0.0.1:7 192.0.2.7:9 10.0.0.1",
            ),
            (":7", "", "eth1", "0.0.0.0:7 10.1.0.1:7 0.0.0.0"),
            (":7", "eth1", "", "10.1.0.1:7 10.1.0.1:7 10.1.0.1"),
            (":7", "", "fd00::1", "[::]:7 [fd00::1]:7 ::"),
        ] {
            let old = flags(old, "eth0")
                .for_new_node(&TWO_NETWORKS, None)
                .unwrap();
            let new = flags(listen, advertise).for_existing_node(&TWO_NETWORKS, old);
            assert_eq!(show(new.unwrap()), expected, "{listen} {advertise}");
        }
    }
}
