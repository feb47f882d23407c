//! The limits and timeouts of a node. Sizes are in bytes.
mod addresses;
mod https;

use std::time::Duration;

#[doc(hidden)]
pub use crate::v0_2::limits::*;

pub(crate) use addresses::*;
pub use https::*;

/// How long a starting node waits until a killed process has released the data directory.
pub const DATA_DIR_LOCK_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval at which the node checks whether this process has ended.
pub const DATA_DIR_LOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The maximum size of a frame. A larger frame ends its stream.
pub const FRAME_BYTES_MAX: usize = 16 << 20;

/// The maximum size of a packet between nodes, without the headers of IP and UDP. Path MTU
/// discovery finds the size that each connection supports. quinn passes up to ten packets at once
/// to the operating system, which accepts at most 64 KiB. Larger packets would therefore be lost.
pub const PACKET_BYTES_MAX: u16 = 6_500;
/// The maximum number of streams that a peer can have open on one connection.
pub const STREAMS_PER_LINK_MAX: u32 = 4_096;
/// The maximum number of connections of tasks and clients on one link. It leaves room for large
/// datagrams, and for closed streams that the peer has not confirmed yet.
pub const TASK_STREAMS_PER_LINK_MAX: usize = 3_072;
/// The maximum number of links to one peer for such connections. A task can fill at most 6 of them,
/// and all clients of published ports at most 11.
pub const TASK_LINKS_MAX: u16 = 128;
/// The maximum number of datagrams per peer that wait for a connection. Further ones are dropped.
pub const DATAGRAMS_WAITING_MAX: usize = 64;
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
/// Timeout for opening a connection, including its first frame.
pub const CONNECT_TIMEOUT: Duration = Duration::from_millis(2_000);
/// Timeout for opening a stream to a peer.
pub const OPEN_TIMEOUT: Duration = Duration::from_millis(3_000);
/// The delay after the first failed connection. It doubles with each further failure. Until it has
/// passed, new requests for the connection fail at once.
pub const RECONNECT_DELAY_FIRST: Duration = Duration::from_millis(50);
/// The longest delay after a failed connection.
pub const RECONNECT_DELAY_MAX: Duration = Duration::from_millis(1_000);
/// Timeout for the first frame of an accepted connection.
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

/// The interval at which the leader sends heartbeats to the other managers.
pub const RAFT_HEARTBEAT: Duration = Duration::from_millis(130);
/// The maximum number of streams with Raft's messages that a manager serves for each peer. Further
/// ones are refused.
pub const RAFT_STREAMS_PER_PEER_MAX: usize = 32;
/// How long the leader waits for the answer to an append without entries, before it sends the next.
pub(crate) const RAFT_HEARTBEAT_TIMEOUT: Duration = ELECTION_TIMEOUT_MIN;
/// Unused. Programs for version 0.3 may name it.
#[doc(hidden)]
pub const RAFT_TICK: Duration = Duration::from_millis(66);
/// Unused. Programs for version 0.3 may name it.
#[doc(hidden)]
pub const RAFT_WAIT_EXACT: Duration = Duration::from_millis(1);
/// The shortest time without a heartbeat after which a manager starts an election.
pub const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(300);
/// The longest time without a heartbeat after which a manager starts an election. It is also the
/// duration of the leader's lease.
pub const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(400);
/// How long a candidate waits for another answer before it concludes that the votes are split.
pub const SPLIT_VOTE_WAIT: Duration = Duration::from_millis(25);
/// The maximum number of votes that a candidate has received but not yet counted.
pub const BALLOTS_QUEUED_MAX: usize = 64;
/// The number of log entries between two snapshots.
pub const SNAPSHOT_ENTRIES: u64 = 5_000;
/// The number of log entries before a snapshot that are kept for followers that are slightly
/// behind.
pub const LOG_ENTRIES_KEPT: u64 = 1_000;
/// The maximum number of entries in one append to a follower.
pub const APPEND_ENTRIES_MAX: u64 = 256;
/// The maximum total size of the entries in one append to a follower. A single entry can be larger.
pub const APPEND_BYTES_MAX: usize = 4 << 20;
/// The maximum size of a command. Larger ones are rejected.
pub const COMMAND_BYTES_MAX: usize = 8 << 20;
/// The maximum total size of the changes that the leader proposes as one command. A larger plan
/// becomes several commands.
pub const PLAN_BYTES_MAX: usize = 4 << 20;
/// The maximum size of a single change. It leaves some space for the other parts of the command.
pub const CHANGE_BYTES_MAX: usize = COMMAND_BYTES_MAX - (64 << 10);
/// The maximum number of operations in one commit of the log.
pub const LOG_BATCH_OPS_MAX: usize = 512;
/// The maximum number of operations that wait for the writer of the log.
pub const LOG_QUEUE_OPS_MAX: usize = 4_096;
/// The maximum total size of the recent log entries that are kept in memory.
pub const LOG_CACHE_BYTES_MAX: usize = 32 << 20;
/// The largest size of the reserve that a manager keeps on its disk for the log and the state.
pub const DISK_RESERVE_BYTES_MAX: u64 = 16 << 20;
/// If the disk of the leader has less free space, the leader transfers leadership, or refuses new
/// data.
pub const DISK_FREE_BYTES_MIN: u64 = 64 << 20;
/// On small disks, each of these two limits is the size of the disk divided by this number.
pub const DISK_SHARE: u64 = 16;
/// The interval at which the state is written to disk while it changes.
pub const CHECKPOINT_INTERVAL: Duration = Duration::from_millis(1_500);
/// The size of the buffer through which a snapshot is sent or received.
pub const SNAPSHOT_FRAME_BYTES: usize = 1 << 20;
/// Timeout for sending a snapshot.
pub const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a proposal is retried while there is no leader.
pub const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay between two attempts to propose a command.
pub const PROPOSE_RETRY_DELAY: Duration = Duration::from_millis(20);
/// The interval at which a request that waits for the cluster checks that it has a quorum.
pub(crate) const QUORUM_CHECK: Duration = Duration::from_secs(1);
/// The request fails after so many failed checks in a row. Each takes [`PROPOSE_TIMEOUT`].
pub(crate) const QUORUM_FAILURES_MAX: u32 = 2;
/// Timeout for a new manager to catch up with the log before it gets a vote.
pub const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// A new manager gets a vote when it lacks at most this many entries of the log.
pub const CAUGHT_UP_ENTRIES_MAX: u64 = 100;
/// How long a request to promote a node waits until the node has a vote. The node is promoted
/// either way.
pub const PROMOTION_WAIT: Duration = Duration::from_secs(20);
/// The delay before a node checks its role again if its view does not show the new role yet. After
/// the first failed role change or certificate renewal the delay is twice as long. It doubles with
/// each further failure, up to [`ROLE_RETRY_DELAY_MAX`].
pub const ROLE_RETRY_DELAY: Duration = Duration::from_millis(200);
/// See [`ROLE_RETRY_DELAY`].
pub const ROLE_RETRY_DELAY_MAX: Duration = Duration::from_secs(5);
/// How long a leader waits until another manager has taken over the leadership.
pub const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);
/// A manager counts as reachable for this long after its last answer to the leader.
pub const REACHABLE_WINDOW: Duration = Duration::from_secs(2);

/// The validity of a node's certificate.
pub const CERTIFICATE_LIFE: Duration = Duration::from_secs(90 * 24 * 3600);
/// The validity of the cluster's certificate authority.
pub const AUTHORITY_LIFE: Duration = Duration::from_secs(20 * 365 * 24 * 3600);
/// Certificates are valid from this long before they are created, because clocks differ.
pub const CERTIFICATE_BACKDATE: Duration = Duration::from_secs(3600);
/// The interval at which a node checks whether its certificate is due for renewal.
pub const RENEWAL_CHECK: Duration = Duration::from_secs(60);
/// The interval at which a node checks whether a change of its clock has made its certificate invalid.
pub(crate) const CLOCK_CHECK: Duration = Duration::from_secs(2);
/// The link of a node with an invalid certificate is closed after this time.
pub(crate) const RENEWAL_LINK_LIFE: Duration = Duration::from_secs(5);
/// The maximum size of a certificate signing request.
pub const CSR_BYTES_MAX: usize = 16 << 10;
/// The maximum number of connections from nodes without a certificate. See `client_limit`.
pub const JOIN_CONNECTIONS_MAX: usize = 128;
/// The maximum number of nodes with a valid token that a manager admits at a time. The others wait.
pub const JOINS_MAX: usize = 32;
/// How long a manager waits before it refuses a token. The token may be newer than its state.
pub const JOIN_TOKEN_WAIT: Duration = Duration::from_secs(1);
/// The maximum number of bytes that a manager buffers from the streams of one node without a
/// certificate.
pub const JOIN_WINDOW_BYTES: u32 = 64 << 10;
/// The maximum number of bytes of datagrams that a node buffers for a connection that it accepted.
pub const ACCEPTED_DATAGRAM_BYTES_MAX: usize = 256 << 10;
/// The maximum size of a request to join.
pub const JOIN_REQUEST_BYTES_MAX: usize = 32 << 10;
/// Timeout for the request of a node without a certificate.
pub const JOIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a joining node waits for the answer of one manager, and how long the manager works on
/// it.
pub const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of keys for sealing secrets that a manager keeps while the cluster has not
/// chosen one.
pub const SEAL_KEYS_MAX: usize = 16;
/// Timeout for a manager to return or to store the key that seals secrets.
pub const SEAL_KEY_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay before a manager without the key that seals secrets asks for it again.
pub const SEAL_KEY_RETRY_DELAY: Duration = Duration::from_millis(1_000);

/// Timeout for a manager to return the secrets and configs of a task.
pub const FILES_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a manager waits until its state is as recent as the view of the node that requests
/// files.
pub const FILE_CATCH_UP_MAX: Duration = Duration::from_secs(2);
/// The delay before a node asks the managers for files again.
pub const FILES_RETRY_DELAY: Duration = Duration::from_millis(200);
/// How long a task waits for its secrets and configs before it fails.
pub const FILES_WAIT_MAX: Duration = Duration::from_secs(30);

/// The maximum size of a request for the certificates of routes.
pub const CERTIFICATE_REQUEST_BYTES_MAX: usize = 128 << 10;
/// The maximum number of certificates in one answer of a manager.
pub const CERTIFICATES_PER_ANSWER_MAX: usize = 64;
/// The longest delay before a node asks for its certificates again.
pub const CERTIFICATE_FETCH_DELAY_MAX: Duration = Duration::from_secs(5);
/// The delay after the leader could not store a certificate.
pub const CERTIFICATE_WRITE_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The longest sleep before a renewal. Timers do not notice a suspended machine or a corrected clock.
pub const CERTIFICATE_SLEEP_MAX: Duration = Duration::from_secs(10);
/// How far in the future the life of an added certificate may begin.
pub const CERTIFICATE_CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);
/// The maximum number of ACME orders that the leader works on.
pub const ACME_ORDERS_AT_ONCE_MAX: usize = 4;
/// The timeout of one request to the ACME server.
pub const ACME_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of one attempt. The next attempt resumes the order.
pub const ACME_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(180);
/// The first and the longest delay between requests for the status of an order.
pub const ACME_POLL_DELAY_FIRST: Duration = Duration::from_millis(250);
pub const ACME_POLL_DELAY_MAX: Duration = Duration::from_secs(5);
/// How long an order waits until all live nodes have its challenge.
pub const ACME_CHALLENGE_WAIT_MAX: Duration = Duration::from_secs(30);
/// The delay after a rate limit without `Retry-After`.
pub const ACME_RETRY_AFTER_DEFAULT: Duration = Duration::from_secs(3600);
/// The maximum size of an answer of the ACME server.
pub const ACME_ANSWER_BYTES_MAX: usize = 256 << 10;
/// The maximum length of the token of a challenge, which all nodes get.
pub const ACME_TOKEN_BYTES_MAX: usize = 256;
/// The maximum length of the contact address, and of each URL of the ACME server.
pub const ACME_SETTING_BYTES_MAX: usize = 1024;

/// The maximum number of components that are fetched at a time.
pub const FETCHES_MAX: usize = 4;
/// How long a task may take to end after its grace period, and again after it is killed.
pub const KILL_WAIT: Duration = Duration::from_secs(1);
/// The longest grace period of a task while its node stops, so that stopping a node does not take
/// too long.
pub const HALT_GRACE_MAX: Duration = Duration::from_secs(3);
/// The longest interval between two health checks of a starting task, even if its service sets a
/// longer one.
pub const HEALTH_START_INTERVAL_MAX: Duration = Duration::from_millis(250);
/// The longest grace period of an unhealthy task, even if its service sets a longer one, because
/// its replacement waits for it.
pub const UNHEALTHY_GRACE_MAX: Duration = Duration::from_secs(2);
/// The maximum size of the message in a task's status. Longer ones are truncated.
pub const STATUS_MESSAGE_BYTES_MAX: usize = 4 << 10;
/// The maximum size of the backtrace in a task's status. Longer ones are truncated.
pub const STATUS_BACKTRACE_BYTES_MAX: usize = 16 << 10;
/// How long a node waits before it reports a state that precedes `running`. If the state changes in
/// the meantime, only the latest one is reported, so a quick start is a single log entry.
pub const STATUS_DEBOUNCE: Duration = Duration::from_millis(20);
/// The maximum number of statuses in one report.
pub const STATUS_BATCH_TASKS_MAX: usize = 1_000;
/// The maximum total size of the statuses in one report.
pub const STATUS_BATCH_BYTES_MAX: usize = 1 << 20;
/// The maximum number of statuses of one node that wait to be proposed. The leader disconnects a
/// node that sends more.
pub const STATUSES_WAITING_MAX: usize = 50_000;
/// The approximate size of the rows in one frame of a view. A larger view is sent in several
/// frames.
pub const VIEW_FRAME_BYTES: usize = 1 << 20;
/// A node looks for another leader after this time without a message from the current one.
pub const SESSION_IDLE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The delay before a node tries the next manager. It doubles with each failure up to
/// [`SESSION_RETRY_DELAY_MAX`], with jitter.
pub const SESSION_RETRY_DELAY_FIRST: Duration = Duration::from_millis(50);
/// See [`SESSION_RETRY_DELAY_FIRST`].
pub const SESSION_RETRY_DELAY_MAX: Duration = Duration::from_millis(1_000);
/// Timeout for connecting to one manager. The node then tries the next one.
pub const SESSION_CONNECT_TIMEOUT: Duration = Duration::from_millis(1_000);
/// How long the only manager of a recovered cluster waits for the first heartbeat of a node. Workers
/// ask each lost manager first, for up to [`SESSION_CONNECT_TIMEOUT`] in each round.
pub const HEARTBEAT_GRACE_AFTER_RECOVERY: Duration = Duration::from_secs(30);
/// The maximum number of redirects between managers that a node follows without a delay.
pub const SESSION_REDIRECTS_MAX: u32 = 3;
/// How long a new session waits until the state of the leader is as recent as the view of the node.
pub const SESSION_CATCH_UP_MAX: Duration = Duration::from_millis(2_000);
/// The size of the buffer in each direction between a leader and its own node.
pub const LOCAL_STREAM_BYTES: usize = 256 << 10;
/// The delay after a plan that could not be applied. It doubles with each further one, up to
/// [`PLAN_RETRY_DELAY_MAX`].
pub const PLAN_RETRY_DELAY_FIRST: Duration = Duration::from_millis(20);
/// See [`PLAN_RETRY_DELAY_FIRST`].
pub const PLAN_RETRY_DELAY_MAX: Duration = Duration::from_millis(1_000);
/// The minimum delay before the next plan if the last one contained no changes.
pub const PLAN_WAIT_MIN: Duration = Duration::from_millis(5);
/// The number of plans that the leader applies one after the other before it pauses briefly.
pub const PLANS_IN_A_ROW_MAX: u32 = 64;
/// The leader and the dispatcher pause between two rounds for as long as the last round took, but
/// never longer than this.
pub const ROUND_PAUSE_MAX: Duration = Duration::from_millis(50);
/// If the pause between two rounds would be shorter than this, it is skipped.
pub const ROUND_PAUSE_MIN: Duration = Duration::from_millis(2);

/// The delay before a node tries again to remove the data of a volume.
pub const VOLUME_RETRY_DELAY: Duration = Duration::from_secs(5);
/// How long a request to remove a volume waits until the data is removed. The volume is removed
/// either way.
pub const VOLUME_REMOVAL_WAIT: Duration = Duration::from_secs(5);

/// An unused component is kept for this long after its last use.
pub const IMAGE_GRACE: Duration = Duration::from_secs(3600);
/// The interval at which a node looks for unused components.
pub const IMAGE_SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum total size of unused components. If it is exceeded, the least recently used ones are
/// removed early.
pub const IMAGES_UNUSED_BYTES_MAX: u64 = 2 << 30;

/// The maximum size of a component.
pub const IMAGE_BYTES_MAX: u64 = 256 << 20;
/// Timeout for the next bytes of a component that is sent between nodes.
pub const IMAGE_READ_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for copying a component that a user uploaded to another manager.
pub const IMAGE_REPLICATION_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number of peers that are asked for a component before it counts as missing.
pub const IMAGE_PEERS_ASKED_MAX: usize = 64;

/// The maximum size of a line in a task's log. A longer one is split.
pub const LOG_LINE_BYTES_MAX: usize = 16 << 10;
/// The maximum total size of the lines of one task that wait to be written. If a task writes
/// faster, further lines are dropped, and the log contains their number.
pub const LOG_BUFFER_BYTES_MAX: usize = 1 << 20;
/// The pause between two writes of the logs, in which further lines collect.
pub const LOG_BATCH_PAUSE: Duration = Duration::from_millis(10);
/// The pause ends early if the waiting lines of a task reach this size.
pub const LOG_BATCH_BYTES: usize = LOG_BUFFER_BYTES_MAX / 16;
/// The maximum size of a task's log file before it is rotated. One rotated file is kept.
pub const LOG_FILE_BYTES_MAX: u64 = 4 << 20;
/// The maximum total size of the log files on a node. The files that were not written to for the
/// longest time are removed first.
pub const LOG_TOTAL_BYTES_MAX: u64 = 1 << 30;
/// The maximum number of log files on a node. The files that were not written to for the longest
/// time are removed first.
pub const LOG_FILES_MAX: usize = 50_000;
/// The maximum number of events that wait between a log and its reader.
pub const LOG_EVENTS_WAITING_MAX: usize = 256;
/// The maximum number of tasks in one request for logs or resource usage.
pub const QUERY_TASKS_MAX: usize = 100_000;
/// Timeout for the answer of a node to a question about itself.
pub const QUERY_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The delay before an interrupted log is requested again.
pub const LOG_RETRY_DELAY: Duration = Duration::from_millis(1_000);
/// If the log of a finished task neither ends nor has new lines for this long, its files are read
/// once more.
pub const LOG_END_WAIT: Duration = Duration::from_secs(2);

/// How long the console of a task waits for its client. The task then continues without one.
pub const CONSOLE_CLIENT_WAIT: Duration = Duration::from_secs(10);
/// The size of each buffer between a console and its client.
pub const CONSOLE_BUFFER_BYTES: usize = 64 << 10;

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
/// The delay after an error while accepting a connection. Usually the process has too many open
/// files.
pub const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// The interval of TCP keep-alive probes to an idle client of a published port. A client that
/// answers them is never disconnected.
pub const CLIENT_KEEP_ALIVE: Duration = Duration::from_secs(60);
/// How often an HTTP task checks whether a client has left whose data it has not read.
pub const CLIENT_END_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Up to this size, a copy and `send` cost less than `writev`, which passes the kernel's layer for files.
pub const CLIENT_SMALL_WRITE_BYTES: usize = 1024;

/// The maximum size of the body of an API request, except for images.
pub const API_BODY_BYTES_MAX: usize = 4 << 20;
/// The maximum number of connections to the API. Further ones wait.
pub const API_CONNECTIONS_MAX: usize = 1_024;
/// A new connection to the API is closed if the client sends nothing for this long.
pub const API_FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long running requests may take to finish after the node begins to stop.
pub const API_DRAIN_MAX: Duration = Duration::from_millis(500);
/// How many times the API tries to apply a change that other changes keep making outdated.
pub const API_STALE_TRIES_MAX: usize = 5;

/// The minimum time between two lines about the progress of a service. Thousands of tasks can
/// change at once, and one line covers all of them.
pub const PROGRESS_INTERVAL_MIN: Duration = Duration::from_millis(10);

/// The clocks of two managers usually differ by less than this.
pub const CLOCK_DIFFERENCE_MAX: Duration = Duration::from_secs(60);

/// A DNS connection over TCP is closed if one request and its answer take longer than this.
pub const DNS_TCP_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of DNS connections over TCP. See `client_limit`.
pub const DNS_TCP_CONNECTIONS_MAX: usize = 32;
/// The maximum size of a DNS request, and of an answer over UDP.
pub const DNS_PACKET_BYTES_MAX: u16 = 1_232;

/// Timeout for connecting to a registry.
pub const REGISTRY_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for the next bytes of an answer from a registry.
pub const REGISTRY_READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for asking a registry for the current digest of an image that this node already has.
pub const REGISTRY_PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The size of the pieces in which a component is pushed.
pub const REGISTRY_PIECE_BYTES: usize = 32 << 10;
/// The lowest speed at which the buffers between a node and a registry are assumed to pass on an
/// upload. The node cannot observe this, so it waits that much longer for the answer.
pub(crate) const REGISTRY_DRAIN_BYTES_PER_S: u32 = 8 << 10;
/// The longest such wait.
pub(crate) const REGISTRY_DRAIN_TIMEOUT: Duration = Duration::from_secs(300);
/// How often a request to a registry is sent if it fails temporarily.
pub(crate) const REGISTRY_TRIES_MAX: u32 = 5;
/// The pause after the first attempt. Each further one is twice as long.
pub(crate) const REGISTRY_RETRY_DELAY: Duration = Duration::from_millis(500);
/// The maximum sum of the pauses between the attempts of one request.
pub(crate) const REGISTRY_PAUSES_MAX: Duration = Duration::from_secs(60);
/// The same within [`REGISTRY_PROBE_TIMEOUT`].
pub(crate) const REGISTRY_PROBE_PAUSES_MAX: Duration = Duration::from_secs(1);
/// The shortest pause that is reported to the user.
pub(crate) const REGISTRY_PAUSE_REPORTED_MIN: Duration = Duration::from_secs(5);
/// The maximum number of redirects of one request to a registry.
pub(crate) const REGISTRY_REDIRECTS_MAX: usize = 10;
/// The maximum size of a manifest, a token, an error or another JSON document from a registry.
pub(crate) const REGISTRY_DOCUMENT_BYTES_MAX: u64 = 4 << 20;
/// The maximum number of manifests that are read to find the component of one image.
pub(crate) const REGISTRY_MANIFESTS_MAX: usize = 8;
/// The maximum length of a registry's text in a message.
pub(crate) const REGISTRY_MESSAGE_CHARS_MAX: usize = 300;
/// The maximum size of Docker's `config.json`.
pub(crate) const DOCKER_CONFIG_BYTES_MAX: u64 = 4 << 20;
/// Timeout for the answer of a Docker credential helper, which may ask its user.
pub const CREDENTIAL_HELPER_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum size of the answer of a credential helper.
pub const CREDENTIAL_HELPER_BYTES_MAX: u64 = 64 << 10;
/// The interval between two lines about the progress of a transfer.
pub const TRANSFER_INTERVAL: Duration = Duration::from_millis(100);

/// The number of cluster events that a manager keeps. A reader that falls further behind misses
/// some events, and is sent their number.
pub const EVENTS_KEPT_MAX: usize = 8_192;
/// The maximum size of the detail text of an event. Longer ones are truncated.
pub const EVENT_DETAIL_BYTES_MAX: usize = 512;

/// The maximum depth of the folders of a volume in a backup. Each entry of the archive contains its
/// whole path, so the size of the archive grows with the square of the depth.
pub const BACKUP_FOLDER_DEPTH_MAX: usize = 256;
/// The maximum memory for the names of the files with hard links, while a volume is copied.
pub const BACKUP_LINK_BYTES_MAX: usize = 64 << 20;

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
/// How often a node checks whether the cluster knows its public addresses.
pub const PUBLIC_ADDRESSES_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum time between two reports of a task's refused connections, because each is a log entry.
pub const REFUSAL_REPORT_INTERVAL: Duration = Duration::from_secs(2);
