//! The limits and timeouts for the traffic of tasks and their clients. Sizes are in bytes.
mod https;

use std::time::Duration;

pub use minicloud_node_transport::limits::ACCEPT_RETRY_DELAY;

pub use https::*;

/// The size of a datagram that fits every connection between nodes. While there is no connection,
/// larger datagrams are sent on streams of their own.
pub const DATAGRAM_BYTES_SAFE: usize = 1_100;
/// The maximum number of datagrams that are being sent on streams of their own, because they are
/// too large for the connection. Further ones are dropped.
pub const LARGE_DATAGRAMS_MAX: usize = 64;
/// The maximum size of a datagram between nodes, including its header.
pub const LARGE_DATAGRAM_BYTES_MAX: usize = 66 << 10;
/// How long a connection or a datagram from another node waits for a view that contains its source
/// address. It is refused afterwards.
pub const SOURCE_WAIT: Duration = Duration::from_secs(3);
/// The maximum number of datagrams that wait for such a view. Further ones are dropped.
pub const DATAGRAMS_UNVERIFIED_MAX: usize = 256;

/// The maximum number of connections through the published ports of one node. A low limit of open
/// files reduces it. See `client_limit` for what happens to further ones.
pub const INGRESS_CONNECTIONS_MAX: usize = 32_768;
/// The maximum number of connections that wait to be accepted on one published port.
pub const INGRESS_BACKLOG: u32 = 1_024;
/// The size of the buffer that a published UDP port reads into. It has room for the largest
/// datagram.
pub const INGRESS_UDP_READ_BYTES: usize = 64 << 10;
/// The requested size of the operating system's receive buffer for a published UDP port.
pub const INGRESS_UDP_QUEUE_BYTES: usize = 1 << 20;
/// The delay before a node tries again to bind a published port.
pub const INGRESS_RETRY_DELAY: Duration = Duration::from_millis(1_000);
/// The interval of TCP keep-alive probes to an idle client of a published port. A client that
/// answers them is never disconnected.
pub const CLIENT_KEEP_ALIVE: Duration = Duration::from_secs(60);
/// How often an HTTP task checks whether a client has left whose data it has not read.
pub const CLIENT_END_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Up to this size, a copy and `send` cost less than `writev`, which passes the kernel's layer for files.
pub const CLIENT_SMALL_WRITE_BYTES: usize = 1024;

/// A DNS connection over TCP is closed if one request and its answer take longer than this.
pub const DNS_TCP_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of DNS connections over TCP. See `client_limit`.
pub const DNS_TCP_CONNECTIONS_MAX: usize = 32;
/// The maximum size of a DNS request, and of an answer over UDP.
pub const DNS_PACKET_BYTES_MAX: u16 = 1_232;

/// Maximum number of sockets for the outgoing traffic of all tasks. Each needs a port of the machine.
pub const EGRESS_SOCKETS_MAX: usize = 16_384;
/// Timeout for connecting to one address outside the cluster.
pub const EGRESS_CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Minimum size of each buffer that the kernel has for an outgoing connection, in bytes.
pub const EGRESS_BUFFER_BYTES_MIN: usize = 16 << 10;
/// Maximum number of bytes that are read from a server after its task has stopped reading.
pub const EGRESS_DISCARDED_BYTES_MAX: usize = 1 << 20;
/// How often a closed connection is checked until the server has acknowledged all data.
pub const EGRESS_CLOSE_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// A UDP socket is not read for this long if its task has no room for more datagrams.
pub const EGRESS_FLOW_PAUSE: Duration = Duration::from_millis(20);
/// Maximum number of look-ups that the resolver of the machine runs at a time. Each needs a thread.
pub const LOOK_UPS_MAX: usize = 128;
/// The same for the tasks of one service. Further look-ups wait.
pub const LOOK_UPS_PER_SERVICE_MAX: usize = 8;
/// Timeout of a look-up, including the wait for a thread.
pub const LOOK_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// The list of this machine's addresses is read again if it is older than this.
pub const OWN_ADDRESSES_AGE_MAX: Duration = Duration::from_millis(50);

/// How long a node leaves a loopback port free for the node that has asked for it.
pub(crate) const LOOPBACK_RETURN_PAUSE: Duration = Duration::from_secs(5);
