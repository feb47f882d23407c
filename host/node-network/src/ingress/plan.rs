//! Decides which ports a node has to listen on.
use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::spec::{Protocol, PublishMode, PublishedPort};
use minicloud_core::task::TaskState;
use minicloud_core::view::NodeView;

/// An address and protocol to listen on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Listen {
    pub address: SocketAddr,
    pub protocol: Protocol,
}

impl fmt::Display for Listen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let protocol = match self.protocol {
            Protocol::Tcp => "tcp",
            Protocol::Udp => "udp",
        };
        write!(f, "{}/{protocol}", self.address)
    }
}

/// The target of the connections and datagrams that arrive at a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Target {
    pub service: ServiceId,
    /// The only task that the port leads to, or `None` for any task of the service.
    pub task: Option<TaskId>,
    pub port: u16,
}

/// Returns the ports that a node with this view has to listen on, with their targets.
pub(super) fn ports(
    view: &NodeView,
    address: IpAddr,
    port_offset: u16,
) -> BTreeMap<Listen, Target> {
    let mut wanted = BTreeMap::new();
    let mut add = |port: &PublishedPort, target: Target| {
        // The number is 0 until the cluster has chosen one.
        if port.published == 0 {
            return;
        }
        if let Some(number) = port.published.checked_add(port_offset) {
            let listen = Listen {
                address: SocketAddr::new(port.address.unwrap_or(address), number),
                protocol: port.protocol,
            };
            wanted.insert(listen, target);
        }
    };

    for service in view.routes.services.values() {
        for port in &service.ports {
            if port.mode == PublishMode::Ingress {
                let target = Target {
                    service: service.id,
                    task: None,
                    port: port.target,
                };
                add(port, target);
            }
        }
    }

    for task in view.tasks.values() {
        if task.desired >= TaskState::Shutdown {
            continue;
        }
        for port in &task.host_ports {
            let target = Target {
                service: task.service,
                task: Some(task.id),
                port: port.target,
            };
            add(port, target);
        }
    }
    wanted
}

/// Returns the ports that a node with this view also opens on loopback, if they are free there.
pub(super) fn on_loopback(
    view: &NodeView,
    address: IpAddr,
    port_offset: u16,
) -> BTreeMap<Listen, Target> {
    if address.is_loopback() || address.is_unspecified() {
        return BTreeMap::new();
    }

    let mut wanted = ports(view, Ipv4Addr::LOCALHOST.into(), port_offset);
    if address.is_ipv6() {
        wanted.extend(ports(view, Ipv6Addr::LOCALHOST.into(), port_offset));
    }

    // A port that names its address is open only there.
    let own = ports(view, address, port_offset);
    wanted.retain(|listen, _| !own.contains_key(listen));
    wanted
}
