//! Parses published ports: `[IP:]PUBLISHED:TARGET[/udp]`, also with ranges of ports, and
//! `published=8000,target=80,protocol=tcp,mode=ingress`.
use std::net::IpAddr;
use std::ops::RangeInclusive;

use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};

const EXAMPLE: &str = "8000:80, 127.0.0.1:8000:80, 53:53/udp or published=8000,target=80,mode=host";

/// Stands for a published port that the cluster chooses.
const ANY_PORT: RangeInclusive<u16> = 0..=0;

/// The ports of one `--publish` flag. A range has several.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ports(pub Vec<PublishedPort>);

/// Parses a `--publish` flag in its short or long form.
pub(crate) fn publish(text: &str) -> Result<Ports, String> {
    if text.contains('=') {
        long(text)
    } else {
        short(text)
    }
}

/// Parses a `--publish-rm` flag: the target port alone, or the whole value of the `--publish` flag.
pub(crate) fn target_port(text: &str) -> Result<u16, String> {
    let invalid = || format!("invalid target port '{text}': use for example 80");
    let (port, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
    parse_protocol(protocol).ok_or_else(invalid)?;

    let port = port.rsplit_once(':').map_or(port, |(_, target)| target);
    port.parse()
        .ok()
        .filter(|port| *port > 0)
        .ok_or_else(invalid)
}

fn short(text: &str) -> Result<Ports, String> {
    let invalid = || format!("invalid port '{text}': use for example {EXAMPLE}");
    let (ports, protocol) = match text.rsplit_once('/') {
        Some((ports, protocol)) => (ports, parse_protocol(protocol).ok_or_else(invalid)?),
        None => (text, Protocol::Tcp),
    };
    let (address, ports) = split_address(ports).ok_or_else(invalid)?;

    let (published, target) = match ports.split_once(':') {
        Some(("", target)) => (None, target),
        Some((published, target)) => (Some(published), target),
        None if address.is_none() => (None, ports),
        None => return Err(invalid()),
    };
    let published = match published {
        Some(published) => range(published).ok_or_else(invalid)?,
        None => ANY_PORT,
    };
    let target = range(target).ok_or_else(invalid)?;

    let template = PublishedPort {
        published: 0,
        target: 0,
        protocol,
        mode: PublishMode::Ingress,
        address,
    };
    pair(text, published, target, template)
}

/// Splits off the address before the ports, if there is one. An IPv6 address is in brackets.
fn split_address(text: &str) -> Option<(Option<IpAddr>, &str)> {
    if let Some(rest) = text.strip_prefix('[') {
        let (address, ports) = rest.split_once("]:")?;
        return Some((Some(IpAddr::V6(address.parse().ok()?)), ports));
    }

    match text.split_once(':') {
        Some((address, ports)) if ports.contains(':') => {
            Some((Some(IpAddr::V4(address.parse().ok()?)), ports))
        }
        _ => Some((None, text)),
    }
}

fn long(text: &str) -> Result<Ports, String> {
    let invalid = |field: &str| {
        format!(
            "invalid field '{field}' in '{text}': use for example published=8000,target=80,protocol=tcp,mode=host"
        )
    };
    let mut template = PublishedPort {
        published: 0,
        target: 0,
        protocol: Protocol::Tcp,
        mode: PublishMode::Ingress,
        address: None,
    };
    let mut published = ANY_PORT;
    let mut target = None;

    for field in text.split(',') {
        let (key, value) = field.split_once('=').ok_or_else(|| invalid(field))?;
        match key.trim() {
            "published" => published = range(value).ok_or_else(|| invalid(field))?,
            "target" => target = Some(range(value).ok_or_else(|| invalid(field))?),
            "protocol" => {
                template.protocol = parse_protocol(value).ok_or_else(|| invalid(field))?
            }
            "mode" if value == "ingress" => template.mode = PublishMode::Ingress,
            "mode" if value == "host" => template.mode = PublishMode::Host,
            "address" | "host_ip" => {
                template.address = Some(value.parse().map_err(|_| invalid(field))?)
            }
            _ => return Err(invalid(field)),
        }
    }

    let target = target.ok_or_else(|| {
        format!("no target port in '{text}': use for example published=8000,target=80")
    })?;
    pair(text, published, target, template)
}

/// Pairs each published port with its target port. The other fields come from `template`.
fn pair(
    text: &str,
    published: RangeInclusive<u16>,
    target: RangeInclusive<u16>,
    template: PublishedPort,
) -> Result<Ports, String> {
    if *target.start() == 0 {
        return Err(format!(
            "invalid target port 0 in '{text}': use for example {EXAMPLE}"
        ));
    }
    if published == ANY_PORT {
        let ports = target.map(|target| PublishedPort { target, ..template });
        return Ok(Ports(ports.collect()));
    }

    if *published.start() == 0 || published.len() != target.len() {
        return Err(format!(
            "port ranges of different lengths in '{text}': use for example 8000-8002:80-82"
        ));
    }
    let mut ports = Vec::new();
    for (published, target) in published.zip(target) {
        ports.push(PublishedPort {
            published,
            target,
            ..template
        });
    }
    Ok(Ports(ports))
}

/// Parses a port, or a range `FIRST-LAST`.
fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let Some((first, last)) = text.split_once('-') else {
        let port = port(text)?;
        return Some(port..=port);
    };
    let range = port(first)?..=port(last)?;
    (!range.is_empty()).then_some(range)
}

fn port(text: &str) -> Option<u16> {
    if text.bytes().all(|c| c.is_ascii_digit()) {
        text.parse().ok()
    } else {
        None
    }
}

fn parse_protocol(text: &str) -> Option<Protocol> {
    match text.to_ascii_lowercase().as_str() {
        "tcp" => Some(Protocol::Tcp),
        "udp" => Some(Protocol::Udp),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<String> {
        let show = |port: &PublishedPort| {
            let address = port
                .address
                .map_or(String::new(), |address| format!("{address} "));
            format!(
                "{address}{}->{} {:?} {:?}",
                port.published, port.target, port.protocol, port.mode
            )
        };
        publish(text).unwrap().0.iter().map(show).collect()
    }

    #[test]
    fn short_forms() {
        assert_eq!(read("80"), ["0->80 Tcp Ingress"]);
        assert_eq!(read("8000:80"), ["8000->80 Tcp Ingress"]);
        assert_eq!(read("53:53/udp"), ["53->53 Udp Ingress"]);
        assert_eq!(
            read("127.0.0.1:8000:80"),
            ["127.0.0.1 8000->80 Tcp Ingress"]
        );
        assert_eq!(read("127.0.0.1::80"), ["127.0.0.1 0->80 Tcp Ingress"]);
        assert_eq!(read("[::1]:8000:80/tcp"), ["::1 8000->80 Tcp Ingress"]);
        assert_eq!(
            read("8000-8001:80-81"),
            ["8000->80 Tcp Ingress", "8001->81 Tcp Ingress"]
        );
    }

    #[test]
    fn long_forms() {
        assert_eq!(read("target=80"), ["0->80 Tcp Ingress"]);
        assert_eq!(
            read("published=53,target=5353,protocol=udp,mode=host"),
            ["53->5353 Udp Host"]
        );
        assert_eq!(
            read("mode=ingress,target=80,published=8000,host_ip=127.0.0.1"),
            ["127.0.0.1 8000->80 Tcp Ingress"]
        );
    }

    #[test]
    fn invalid_ports_are_explained() {
        for text in [
            "",
            "http",
            "8000:",
            "8000:80/sctp",
            "70000:80",
            "::1:8000:80",
            "localhost:8000:80",
            "8000:80:90:100",
            "[::1]",
            "8001-8000:80",
            "+80",
            "-80",
        ] {
            assert!(
                publish(text)
                    .unwrap_err()
                    .contains("use for example 8000:80"),
                "{text}"
            );
        }

        for text in [
            "published=8000",
            "target=80,mode=both",
            "target=80,colour=red",
            "target=http",
            "target=80,published",
        ] {
            assert!(
                publish(text)
                    .unwrap_err()
                    .contains("published=8000,target=80"),
                "{text}"
            );
        }

        assert!(
            publish("8000-8002:80")
                .unwrap_err()
                .contains("8000-8002:80-82")
        );
        assert!(
            publish("0:0")
                .unwrap_err()
                .contains("invalid target port 0")
        );
    }

    #[test]
    fn a_published_port_is_removed_by_its_target_port() {
        assert_eq!(target_port("80"), Ok(80));
        assert_eq!(target_port("80/udp"), Ok(80));
        assert_eq!(target_port("8000:80/tcp"), Ok(80));
        for text in ["", "0", "http", "80/sctp", "8000:"] {
            assert!(
                target_port(text).unwrap_err().contains("for example 80"),
                "{text}"
            );
        }
    }
}
