//! The limits and timeouts of connections between nodes. Sizes are in bytes.
use std::time::Duration;

/// The maximum size of a frame. A larger frame ends its stream.
pub const FRAME_BYTES_MAX: usize = 16 << 20;
/// A reader reserves at most so much memory for a frame before its content arrives.
pub(crate) const FRAME_RESERVED_BYTES_MAX: usize = 1 << 20;

/// The maximum size of a packet between nodes, without the headers of IP and UDP. Path MTU
/// discovery finds the size that each connection supports. quinn passes up to ten packets at once
/// to the operating system, which accepts at most 64 KiB. Larger packets would therefore be lost.
pub const PACKET_BYTES_MAX: u16 = 6_500;
/// While packets are waiting, a node reads its socket so many times before other work runs. Each time takes about 50 µs.
pub(crate) const SOCKET_READS_PER_TURN_MAX: usize = 64;
/// The maximum number of streams that a peer can have open on one connection.
pub const STREAMS_PER_LINK_MAX: u32 = 4_096;
/// The same, until the peer has opened half as many. Each allowed stream needs memory, and most connections use few.
pub(crate) const STREAMS_PER_LINK_INITIAL: u32 = 256;
/// The maximum number of connections of tasks and clients on one link. It leaves room for large
/// datagrams, and for closed streams that the peer has not confirmed yet.
pub const TASK_STREAMS_PER_LINK_MAX: usize = 3_072;
/// The maximum number of links to one peer for such connections. A task can fill at most 6 of them,
/// and all clients of published ports at most 11.
pub const TASK_LINKS_MAX: u16 = 128;
/// The maximum number of datagrams per peer that wait for a connection. Further ones are dropped.
pub const DATAGRAMS_WAITING_MAX: usize = 64;
/// How long a request waits for a new connection. The attempt to open it can continue.
pub const CONNECT_TIMEOUT: Duration = Duration::from_millis(2_000);
/// Both sides wait for a handshake of QUIC for so long per node of the cluster, if that is more than
/// [`CONNECT_TIMEOUT`] for the client or [`HELLO_TIMEOUT`] for the server.
pub(crate) const HANDSHAKE_WAIT_PER_NODE: Duration = Duration::from_millis(50);
/// The longest such wait. Also the timeout for the first frame of a connection between nodes.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for opening a stream to a peer.
pub const OPEN_TIMEOUT: Duration = Duration::from_millis(3_000);
/// The delay after the first failed connection. It doubles with each further failure. Until it has
/// passed, new requests for the connection fail at once.
pub const RECONNECT_DELAY_FIRST: Duration = Duration::from_millis(50);
/// The longest delay after a failed connection.
pub const RECONNECT_DELAY_MAX: Duration = Duration::from_millis(1_000);
/// Timeout for the handshake of an accepted connection, and for the first frame of a session.
pub const HELLO_TIMEOUT: Duration = Duration::from_millis(3_000);
/// How long a refused peer has to read the reason before the connection is closed.
pub const REFUSAL_LINGER: Duration = Duration::from_millis(500);
/// Timeout for the first byte of a stream, which contains its kind.
pub const STREAM_KIND_TIMEOUT: Duration = Duration::from_millis(5_000);
/// While this many handshakes are in progress, new clients must first prove their address.
pub const HANDSHAKES_MAX: usize = 256;
/// The maximum number of handshakes with clients that have proved their address. See `client_limit`.
pub const HANDSHAKES_VALIDATED_MAX: usize = 1_024;
/// If a handshake takes longer than this, the node checks the MTU of the path.
pub(crate) const HANDSHAKE_SLOW: Duration = Duration::from_secs(1);
/// The number of small and of large packets with which it does so.
pub(crate) const PATH_PROBE_ROUNDS: u32 = 10;
/// The probe ends after so many of them if there is no answer at all.
pub(crate) const PATH_PROBE_SILENT_ROUNDS: u32 = 5;
/// The interval between these packets.
pub(crate) const PATH_PROBE_INTERVAL: Duration = Duration::from_millis(150);
/// The minimum time between two probes of a path.
pub(crate) const PATH_PROBE_PAUSE: Duration = Duration::from_secs(5);
/// A node reports a wrong clock or a small MTU for this long after it has last noticed it.
pub(crate) const CONNECTION_PROBLEM_KEPT: Duration = Duration::from_secs(20);

/// A connection between managers is closed after this time without a packet.
pub const MANAGER_IDLE: Duration = Duration::from_secs(3);
/// The interval at which an idle connection between managers sends a packet.
pub const MANAGER_KEEP_ALIVE: Duration = Duration::from_secs(1);
/// Any other connection between nodes is closed after this time without a packet.
pub const WORKER_IDLE: Duration = Duration::from_secs(10);
/// The interval at which such a connection sends a packet while it is idle.
pub const WORKER_KEEP_ALIVE: Duration = Duration::from_secs(3);
/// The assumed round-trip time of a connection before the first measurement.
pub const INITIAL_RTT: Duration = Duration::from_millis(20);

/// A link may send at this rate in spite of losses, as long as they stay below [`LOSS_TOLERATED_PERCENT`].
pub(crate) const LOSSY_PATH_BYTES_PER_SECOND: u64 = 4_000_000;
/// If a link loses this share of its bytes, its path counts as congested.
pub(crate) const LOSS_TOLERATED_PERCENT: u64 = 3;
/// The share is that of about so many of the latest bytes.
pub(crate) const LOSS_MEMORY_BYTES: u64 = 2 << 20;
/// The validity of a node's certificate.
pub const CERTIFICATE_LIFE: Duration = Duration::from_secs(90 * 24 * 3600);
/// The validity of the cluster's certificate authority.
pub const AUTHORITY_LIFE: Duration = Duration::from_secs(20 * 365 * 24 * 3600);
/// Certificates are valid from this long before they are created, because clocks differ.
pub const CERTIFICATE_BACKDATE: Duration = Duration::from_secs(3600);
/// The link of a node with an invalid certificate is closed after this time.
pub(crate) const RENEWAL_LINK_LIFE: Duration = Duration::from_secs(5);
/// The maximum size of a certificate signing request.
pub const CSR_BYTES_MAX: usize = 16 << 10;
/// The maximum number of connections from nodes without a certificate. See `client_limit`.
pub const JOIN_CONNECTIONS_MAX: usize = 128;
/// The maximum number of bytes that a manager buffers from the streams of one node without a
/// certificate.
pub const JOIN_WINDOW_BYTES: u32 = 64 << 10;
/// The maximum number of bytes of datagrams that a node buffers for a connection that it accepted.
pub const ACCEPTED_DATAGRAM_BYTES_MAX: usize = 256 << 10;
/// Timeout for the request of a node without a certificate.
pub const JOIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// Timeout for the answer of a node to a question about itself.
pub const QUERY_TIMEOUT: Duration = Duration::from_millis(1_500);

/// How long a node tries only the known address of a peer that has named another one.
pub(crate) const KNOWN_ADDRESS_HEAD_START: Duration = Duration::from_millis(300);

/// The maximum number of requests that one connection of a user can have open.
pub const USER_STREAMS_MAX: u32 = 256;
/// The maximum number of bytes that a manager buffers from one connection of a user.
pub const USER_WINDOW_BYTES: u32 = 2 << 20;
/// The assumed round-trip time between a user and a manager before the first measurement.
pub(crate) const USER_INITIAL_RTT: Duration = Duration::from_millis(100);
/// How long a manager waits for the report that the port of a silent leader is closed.
pub(crate) const PORT_PROBE_TIMEOUT: Duration = Duration::from_millis(100);

/// The delay after an error while accepting a connection. Usually the process has too many open
/// files.
pub const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
