//! Every limit of the virtual network, with its unit.
use std::ops::RangeInclusive;
use std::time::Duration;

pub use minicloud_core::limits::CONNECT_READY_WAIT;

/// Maximum number of unread bytes in one direction of a connection within a node.
pub const PIPE_BYTES_DEFAULT: usize = 256 << 10;
/// The same for a connection between nodes, which needs more because of the round-trip time.
pub const PIPE_BYTES_MAX: usize = 1 << 20;
/// Number of unread bytes that one direction can always hold, however many connections a task has.
pub const PIPE_BYTES_MIN: usize = 4 << 10;
/// The connections of a task share its memory limit divided by this number, in each direction. See
/// `allowance`.
pub const PIPES_SHARE: usize = 32;
/// Number of bytes that the connections of all clients outside the cluster share in the same way.
pub const EXTERNAL_PIPES_BYTES: usize = 16 << 20;
/// A task is under pressure if its network buffers exceed its memory limit divided by this number.
pub const BUFFERS_SHARE: usize = 4;
/// Writes of fewer bytes than this are copied into the last chunk instead of becoming a chunk of
/// their own.
pub const COALESCE_BELOW_BYTES: usize = 4 << 10;
/// Maximum size of a chunk that small writes are copied into.
pub const COALESCED_CHUNK_BYTES_MAX: usize = 16 << 10;
/// Maximum number of bytes that one write copies. A large write becomes several chunks, so that
/// memory is freed in pieces as the reader advances.
pub const WRITE_BYTES_MAX: usize = 64 << 10;
/// An empty queue keeps memory for at most this many chunks. A larger allocation is freed.
pub const IDLE_QUEUE_CHUNKS_MAX: usize = 32;

/// Maximum number of bytes that can be sent together with the request to open a connection. Every
/// pipe has room for them.
pub const FIRST_BYTES_MAX: usize = PIPE_BYTES_MIN;

/// Maximum number of open connections of one task: incoming, outgoing, and waiting to be accepted.
pub const CONNECTIONS_PER_TASK_MAX: usize = 16_384;
/// A task can have one connection for this many bytes of its memory limit.
pub const MEMORY_BYTES_PER_CONNECTION: usize = 16 << 10;
/// Maximum number of ports that one task can bind at a time, TCP and UDP together.
pub const BOUND_PORTS_PER_TASK_MAX: usize = 16_384;
/// Ports for sockets that do not name one.
pub const EPHEMERAL_PORTS: RangeInclusive<u16> = 49_152..=65_535;

/// Maximum number of connections that wait to be accepted, unless the socket sets a backlog.
pub const BACKLOG_DEFAULT: usize = 128;
/// Maximum backlog that a socket can set.
pub const BACKLOG_MAX: usize = 4_096;

/// Timeout for connecting to the address of a task on another node.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for connecting to one backend of a service while there are others to try.
pub const BACKEND_TIMEOUT: Duration = Duration::from_millis(500);
/// How long connections wait after a service has lost its last task, as in a move or a restart.
pub const REPLACEMENT_WAIT: Duration = Duration::from_secs(10);
/// A connection that waits for a ready backend tries again after this long, even if nothing changed
/// on this node.
pub const READY_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Minimum time between two rounds of attempts, however much changes on this node: each round may
/// send packets to other nodes.
pub const ROUND_INTERVAL_MIN: Duration = Duration::from_millis(2);
/// Maximum number of backends that each later round tries. The first round tries all of them.
pub const BACKENDS_PER_RETRY_MAX: usize = 4;

/// Maximum number of bytes in a datagram: the limit of UDP over IPv4.
pub const DATAGRAM_BYTES_MAX: usize = 65_507;
/// Maximum number of datagrams that wait at one socket. Further ones are dropped.
pub const DATAGRAMS_QUEUED_MAX: usize = 256;
/// Maximum total size of the datagrams that wait at one socket. Further ones are dropped.
pub const DATAGRAM_BYTES_QUEUED_MAX: usize = 512 << 10;
/// A socket without waiting datagrams accepts one of this size even if its task is under pressure.
pub const DATAGRAM_BYTES_GUARANTEED: usize = 2 << 10;
/// Maximum number of virtual addresses for which one UDP socket remembers the backend.
pub const STICKY_BACKENDS_MAX: usize = 256;

/// Maximum number of external clients that one published UDP port, or one socket behind it,
/// remembers.
pub const EXTERNAL_CLIENTS_MAX: usize = 16_384;
/// An external client that is silent for this long is forgotten. It may then get another task, and
/// late answers no longer reach it.
pub const EXTERNAL_CLIENT_IDLE_MAX: Duration = Duration::from_secs(120);

/// Maximum number of addresses that one look-up outside the cluster returns.
pub const LOOK_UP_ADDRESSES_MAX: usize = 32;
/// Maximum number of outside addresses for which a task remembers the names that it has looked up.
pub const LOOKED_UP_ADDRESSES_MAX: usize = 1_024;
/// Maximum number of such names for one address.
pub const NAMES_PER_ADDRESS_MAX: usize = 8;
/// Time after which the next address of a name is tried in addition (RFC 8305).
pub const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);
/// Time in which the last data of a closed connection can still leave the cluster.
pub const EGRESS_LINGER: Duration = Duration::from_secs(60);
/// Maximum number of outside peers whose answers one UDP socket receives.
pub const FLOWS_PER_SOCKET_MAX: usize = 64;
/// Maximum number of refused destinations that are reported for one task in [`REFUSALS_PERIOD`].
pub const REFUSALS_MAX: usize = 32;
/// Maximum number of existing rules that the line about a refusal repeats.
pub const REFUSAL_RULES_MAX: usize = 4;
/// Each refused destination is reported only once in this time.
pub const REFUSALS_PERIOD: Duration = Duration::from_secs(600);

/// Maximum number of wakers that a shared queue keeps. When another async task starts to wait, the
/// one that has waited longest is woken to make room.
pub const WAKERS_MAX: usize = 16;

/// The CPU time that a node needs for each byte that a task sends or receives. These three figures
/// were measured between two nodes, in a release build.
pub const CPU_NS_PER_BYTE: u64 = 2;
/// The additional CPU time for each datagram that a task sends.
pub const CPU_NS_PER_DATAGRAM: u64 = 5_000;
/// The additional CPU time for each connection that a task opens.
pub const CPU_NS_PER_CONNECTION: u64 = 50_000;

/// The maximum number of services and pairs of services whose requests a node counts. It ignores further ones.
pub const FLOWS_MAX: usize = 50_000;
/// The maximum number of requests that wait for `tap`, the access log or the collector. Further ones are left out.
pub const RECORDS_QUEUED_MAX: usize = 8_192;
/// The part of a method, a host or a path that `tap`, the access log and traces show, in bytes.
pub const RECORD_TEXT_BYTES_MAX: usize = 256;
/// How long a node remembers what it has refused to a task or to a client, for `why`.
pub const REFUSAL_MEMORY: Duration = Duration::from_secs(24 * 3600);
/// For each service and cause, it remembers this many different cases, such as names.
pub const REFUSAL_DETAILS_MAX: usize = 3;
/// The maximum length of such a case.
pub const REFUSAL_DETAIL_BYTES_MAX: usize = 512;

/// The status of a task names at most this many databases and folders of uploads that are on no volume.
pub const UNSAVED_REPORTED_MAX: usize = 4;
