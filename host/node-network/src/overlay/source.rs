//! Checks that the source address of a connection or a datagram belongs to the node that sent it.
//!
//! A node can therefore reach only the networks of its own tasks, attachable networks, published
//! ports, and the ports of HTTP routes.
use std::net::IpAddr;
use std::sync::Arc;

use minicloud_core::id::{NetworkId, NodeId, TaskId};
use minicloud_core::spec::Protocol;
use minicloud_core::state::Role;
use minicloud_core::view::NodeView;
use minicloud_net::{DatagramHeader, Passage, StreamHeader};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::warn;

use crate::limits::SOURCE_WAIT;

/// The origin that a node claims for its traffic.
#[derive(Clone, Copy)]
pub(super) struct Source {
    pub node: NodeId,
    pub network: NetworkId,
    pub address: IpAddr,
    /// `None` for the answer of a task to a client outside the cluster, and for a refusal.
    pub target: Option<Target>,
}

#[derive(Clone, Copy)]
pub(super) struct Target {
    task: TaskId,
    port: u16,
    protocol: Protocol,
}

impl Source {
    pub(super) fn of_stream(node: NodeId, header: &StreamHeader) -> Source {
        let target = Target {
            task: header.task,
            port: header.destination.port(),
            protocol: Protocol::Tcp,
        };
        Source {
            node,
            network: header.network,
            address: header.source.ip(),
            target: Some(target),
        }
    }

    pub(super) fn of_datagram(node: NodeId, header: &DatagramHeader) -> Source {
        let target = Target {
            task: header.task,
            port: header.destination.port(),
            protocol: Protocol::Udp,
        };
        let is_answer = matches!(header.passage, Passage::Outward(_) | Passage::Refusal);
        Source {
            node,
            network: header.network,
            address: header.source.ip(),
            target: (!is_answer).then_some(target),
        }
    }

    /// Whether the source is valid now, or becomes valid within [`SOURCE_WAIT`]. The other node can
    /// start a task before this node has the view that contains the task.
    pub(super) async fn becomes_valid(self, mut views: watch::Receiver<Arc<NodeView>>) -> bool {
        let valid = views.wait_for(|view| self.is_valid(view));
        if let Ok(Ok(_)) = timeout(SOURCE_WAIT, valid).await {
            return true;
        }

        warn!(node = %self.node, network = %self.network, address = %self.address, "refused a source address that does not belong to its node");
        false
    }

    pub(super) fn is_valid(self, view: &NodeView) -> bool {
        let Some(network) = view.routes.networks.get(&self.network) else {
            return false;
        };
        if network.ingress
            && let Some(target) = self.target
        {
            // Every node forwards the clients of published ports, which can have any address.
            return target.is_published(view);
        }

        let Some(node) = view.nodes.get(&self.node) else {
            return false;
        };
        let may_attach = network.attachable || node.role == Role::Manager;
        if may_attach && self.address == node.address.ip() {
            // `minicloud proxy` and `minicloud sql` use the address of their node.
            return true;
        }

        match (node.task_addresses.get(&self.network), self.address) {
            (Some(addresses), IpAddr::V4(address)) => addresses.binary_search(&address).is_ok(),
            _ => false,
        }
    }
}

impl Target {
    fn is_published(self, view: &NodeView) -> bool {
        let Some(task) = view.tasks.get(&self.task) else {
            // The task has ended. Without a wait, the other node soon tries the next one.
            return true;
        };
        let Some(service) = view.routes.services.get(&task.service) else {
            return false;
        };

        let mut routes = service.http_routes.iter();
        if self.protocol == Protocol::Tcp && routes.any(|route| route.port == self.port) {
            return true;
        }

        let mut ports = service.ports.iter();
        ports.any(|port| port.target == self.port && port.protocol == self.protocol)
    }
}
