//! The interface to servers outside the cluster. The switch calls it only for what the egress rules of
//! a task allow.
use std::net::IpAddr;

use futures::future::BoxFuture;
use minicloud_core::id::ServiceId;

use crate::connection::Connection;
use crate::egress::{EgressPermit, FlowReceiver};
use crate::error::NetError;

/// Sends a datagram to one peer, and never waits. Dropping it closes the flow.
pub type FlowSender = Box<dyn Fn(&[u8]) -> Result<(), NetError> + Send + Sync>;

/// Owns the sockets of the operating system. Dropping one of its futures cancels the call.
pub trait Gateway: Send + Sync + 'static {
    /// Asks the resolver of the node on behalf of a task of `service`.
    fn resolve(
        &self,
        service: Option<ServiceId>,
        name: String,
    ) -> BoxFuture<'static, Result<Vec<IpAddr>, NetError>>;

    /// Whether a public address belongs to this node or to another one.
    fn is_node(&self, ip: IpAddr) -> bool;

    /// Opens a TCP connection. Afterwards, copies data between it and `connection` until the permit ends.
    fn connect(
        &self,
        permit: EgressPermit,
        connection: Connection,
    ) -> BoxFuture<'static, Result<(), NetError>>;

    /// Opens a flow of UDP datagrams to and from one peer.
    fn open_flow(
        &self,
        permit: &EgressPermit,
        receiver: FlowReceiver,
    ) -> Result<FlowSender, NetError>;
}
