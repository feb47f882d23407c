//! Carries the traffic of tasks to servers outside the cluster, through sockets of the operating system.
//!
//! The switch has checked the egress rules before it calls the gateway. It calls on the threads of
//! guests, but all sockets belong to the runtime of the node.
mod node_addresses;
mod relay;
mod resolver;
mod socket_budget;
mod tcp;
mod udp;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use futures::future::BoxFuture;
use minicloud_core::id::ServiceId;
use minicloud_core::view::NodeView;
use minicloud_net::{Connection, EgressPermit, FlowReceiver, FlowSender, Gateway, NetError};
use minicloud_node_base::open_files;
use rustix::io::Errno;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;
use tracing::{Instrument, debug, debug_span};

use crate::limits::EGRESS_SOCKETS_MAX;
use node_addresses::NodeAddresses;
pub use node_addresses::own_public_addresses;
use resolver::Resolver;
use socket_budget::SocketBudget;

pub struct SystemGateway {
    runtime: Handle,
    resolver: Resolver,
    sockets: Arc<SocketBudget>,
    nodes: NodeAddresses,
}

impl SystemGateway {
    /// Must be called on the runtime of the node.
    pub fn new(view: watch::Receiver<Arc<NodeView>>) -> SystemGateway {
        SystemGateway {
            runtime: Handle::current(),
            resolver: Resolver::default(),
            sockets: SocketBudget::new(open_files::for_egress().min(EGRESS_SOCKETS_MAX)),
            nodes: NodeAddresses::new(view),
        }
    }

    fn on_own_runtime<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, NetError>> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, NetError>> {
        let running = AbortOnDropHandle::new(self.runtime.spawn(work));
        Box::pin(async { running.await.unwrap_or(Err(NetError::Aborted)) })
    }
}

impl Gateway for SystemGateway {
    fn resolve(
        &self,
        service: Option<ServiceId>,
        name: String,
    ) -> BoxFuture<'static, Result<Vec<IpAddr>, NetError>> {
        self.on_own_runtime(self.resolver.resolve(service, name))
    }

    fn is_node(&self, ip: IpAddr) -> bool {
        self.nodes.contains(ip)
    }

    fn connect(
        &self,
        permit: EgressPermit,
        connection: Connection,
    ) -> BoxFuture<'static, Result<(), NetError>> {
        let slot = self.sockets.take(permit.service());
        let span = debug_span!("outgoing", task = %permit.task(), server = %permit.remote());

        let connecting = async move {
            let connected = tcp::connect(permit, connection, slot?).await;
            connected
                .inspect_err(|error| debug!(%error, "cannot connect"))
                .map_err(net_error)
        };
        self.on_own_runtime(connecting.instrument(span))
    }

    fn open_flow(
        &self,
        permit: &EgressPermit,
        receiver: FlowReceiver,
    ) -> Result<FlowSender, NetError> {
        let slot = self.sockets.take(permit.service())?;
        let _entered = self.runtime.enter();
        udp::open(permit.remote(), receiver, slot).map_err(net_error)
    }
}

fn net_error(error: io::Error) -> NetError {
    match Errno::from_io_error(&error) {
        Some(Errno::CONNREFUSED) => NetError::Refused,
        Some(Errno::CONNRESET) => NetError::Reset,
        Some(Errno::MSGSIZE) => NetError::DatagramTooLarge,
        Some(Errno::MFILE | Errno::NFILE | Errno::NOBUFS | Errno::ADDRINUSE) => {
            NetError::TooManySockets
        }
        _ if error.kind() == io::ErrorKind::TimedOut => NetError::TimedOut,
        _ => NetError::Unreachable,
    }
}
