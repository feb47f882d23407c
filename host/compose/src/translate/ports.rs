//! Translates the published ports of a service.
use std::net::IpAddr;

use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};

use super::egress::has_no_network;
use crate::canonical::range;
use crate::model::{At, ModeValue, PortModel, ProtocolValue, ServiceModel};
use crate::place::{Error, Result};
use crate::project::specific;

pub(super) fn ports(model: &ServiceModel) -> Result<Vec<PublishedPort>> {
    if has_no_network(model) {
        return Ok(Vec::new());
    }
    model.ports.iter().map(port).collect()
}

fn port(port: &At<PortModel>) -> Result<PublishedPort> {
    let At { value: port, at } = port;
    if port.target == 0 {
        return Err(Error::at(
            at,
            "the port has no target: set the port of the task, for example 'target: 80'",
        ));
    }

    let published = match port.published.as_deref() {
        None | Some("" | "0") => 0,
        Some(text) => {
            let (first, _) = range(text).ok_or_else(|| {
                Error::at(
                    at,
                    format!("invalid published port '{text}': use for example 8000"),
                )
            })?;
            first
        }
    };

    let address = match port.host_ip.as_deref() {
        None | Some("") => None,
        Some(text) => {
            let address: IpAddr = text.parse().map_err(|_| {
                Error::at(
                    at,
                    format!("invalid IP address '{text}': use for example 127.0.0.1"),
                )
            })?;
            specific(address)
        }
    };

    Ok(PublishedPort {
        published,
        target: port.target,
        protocol: match port.protocol {
            Some(ProtocolValue::Udp) => Protocol::Udp,
            Some(ProtocolValue::Tcp) | None => Protocol::Tcp,
        },
        mode: match port.mode {
            Some(ModeValue::Host) => PublishMode::Host,
            Some(ModeValue::Ingress) | None => PublishMode::Ingress,
        },
        address,
    })
}
