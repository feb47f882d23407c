//! What a client needs to reach a cluster over the network. The command line implements it with QUIC.
use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Instant;

use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite};

use crate::ClientError;

/// The header of a response that lists the addresses of all managers, with commas between them.
pub const MANAGERS_HEADER: &str = "minicloud-managers";
/// The header of a response that lists further addresses of the managers, which users may reach if they cannot reach
/// the others. Each is an IP address or a host name, with or without a port.
pub const PUBLIC_ADDRESSES_HEADER: &str = "minicloud-public-addresses";
/// The label of a node with its part of that list.
pub const PUBLIC_ADDRESS_LABEL: &str = "minicloud.public-address";
/// Further addresses in that label are ignored.
pub const PUBLIC_ADDRESSES_PER_NODE_MAX: usize = 3;
/// The header of a response that says: this manager has done nothing, and another one may work.
pub const TRY_ANOTHER_HEADER: &str = "minicloud-try-another";

pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Connects to any manager of one cluster.
pub trait Connector: Debug + Send + Sync {
    /// Opens a stream for one request.
    fn open(&self) -> BoxFuture<'_, Result<Box<dyn Stream>, ClientError>>;

    /// Gives up the manager that a request has used from this time on. Returns whether there is another one.
    fn fail_over(&self, began: Instant) -> bool;

    fn learn_managers(&self, managers: Vec<SocketAddr>);

    /// Gets the content of [`PUBLIC_ADDRESSES_HEADER`].
    fn learn_public_addresses(&self, _addresses: Vec<String>) {}
}
