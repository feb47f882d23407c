//! The limits for the clients of HTTP routes.
use std::time::Duration;

/// The memory that all clients share. See `https/fairness/budget.rs`.
pub const HTTPS_MEMORY_BYTES_MAX: usize = 512 << 20;
/// A node checks this limit whenever the connections have grown by the limit divided by this number.
pub const HTTPS_MEMORY_CHECKS: usize = 64;
/// Above the limit, a node closes connections until the others use this part of it.
pub const HTTPS_MEMORY_KEPT_PERCENT: usize = 75;
/// How often a node checks whether those connections have freed their memory.
pub const HTTPS_FULL_CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// How long the memory of an ended connection counts at most.
pub const HTTPS_FREE_TIMEOUT: Duration = Duration::from_secs(5);
/// The minimum time between two warnings about the limit, about proxies, or about tasks that do not respond.
pub const HTTPS_WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// The maximum size of a body that a node keeps if its task has declared it constant.
pub(crate) const HTTPS_CONSTANT_BYTES_MAX: u64 = 64 << 10;
/// The memory for all such responses.
pub(crate) const HTTPS_CONSTANTS_BYTES_MAX: usize = 16 << 20;

/// A route does not compress a response whose length is known to be below this.
pub(crate) const HTTPS_COMPRESSED_BYTES_MIN: u64 = 1 << 10;
/// The level of gzip, from 1 to 9. Higher ones need much more time, and save little.
pub(crate) const HTTPS_COMPRESSION_LEVEL: u32 = 3;

/// The time on each thread that a busy client gets in each round. See `https/fairness/turns.rs`.
pub(crate) const HTTPS_TURN: Duration = Duration::from_millis(2);
/// The maximum number of steps on each thread in such a turn.
pub(crate) const HTTPS_TURN_STEPS_MAX: usize = 128;
/// A client must take turns if it uses this much of each thread in one round.
pub(crate) const HTTPS_BURST_MAX: Duration = Duration::from_millis(10);
/// A round continues while more steps than this wait for any thread.
pub(crate) const HTTPS_ROUND_BACKLOG_MAX: usize = 32;
/// It continues for at most this long.
pub(crate) const HTTPS_ROUND_MAX: Duration = Duration::from_millis(20);

/// The maximum number of clients that a rate limit remembers. They need about 5 MiB.
pub(crate) const HTTPS_RATE_CLIENTS_MAX: usize = 100_000;
/// The passwords for routes that one client may try on one node. One that was right before does not count.
pub(crate) const HTTPS_PASSWORD_CHECKS_PER_MINUTE_MAX: u32 = 10;
/// How long a request waits while the passwords of others are checked.
pub(crate) const HTTPS_PASSWORD_WAIT_MAX: Duration = Duration::from_secs(5);
/// The maximum number of right passwords that a node remembers.
pub(crate) const HTTPS_PASSWORDS_KNOWN_MAX: usize = 4_096;
/// With a rate limit, a client gets this many TLS handshakes for each request that it may send.
pub(crate) const HTTPS_HANDSHAKES_PER_REQUEST_MAX: u32 = 2;
/// It gets at least this many in each second.
pub(crate) const HTTPS_HANDSHAKES_PER_SECOND_MIN: u32 = 100;
/// The maximum number of addresses in `X-Forwarded-For` that a node reads.
pub(crate) const HTTPS_PROXY_HOPS_MAX: usize = 16;
/// The maximum size of a header of the PROXY protocol.
pub(crate) const HTTPS_PROXY_HEADER_BYTES_MAX: usize = 4 << 10;

/// How often a node forgets ended connections, and closes unused connections to tasks.
pub const HTTPS_SWEEP_INTERVAL: Duration = Duration::from_millis(250);
/// The maximum size of the head of a request. A larger one gets the status 431.
pub const HTTPS_HEAD_BYTES_MAX: usize = 32 << 10;
/// The maximum size of the head of a response, and of each buffer for a body.
pub const HTTPS_BUFFER_BYTES_MAX: usize = 64 << 10;
/// The maximum number of open requests on one HTTP/2 connection.
pub const HTTPS_STREAMS_MAX: u32 = 128;
/// The same for `wasi:http`, where a task has only one connection for each host.
pub const HTTPS_TASK_STREAMS_MAX: u32 = 1_024;
/// The maximum number of unread bytes of one HTTP/2 stream.
pub const HTTPS_STREAM_WINDOW_BYTES: u32 = 256 << 10;
/// The same for a connection. It is large, so that waiting streams do not block others. h2 also derives
/// from it how many small unread frames it accepts.
pub const HTTPS_CONNECTION_WINDOW_BYTES: u32 = 128 << 20;

/// The time for the TLS handshake and the head of the first request.
pub const HTTPS_FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// A connection is closed if it has no open request for this long.
pub const HTTPS_IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// How long a closing connection waits for its client.
pub const HTTPS_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a node reads the rest of an HTTP/2 upload that no task wants.
pub const HTTPS_DISCARD_TIMEOUT: Duration = Duration::from_secs(30);
/// The end of an early response waits for its upload, unless the upload pauses for this long.
pub const HTTPS_UPLOAD_PAUSE_MAX: Duration = Duration::from_secs(2);
/// The time in which another node must accept the TLS connection of a task.
pub const HTTPS_RELAY_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a node keeps an unused connection to a task. Common servers keep theirs for 2 s or more, so
/// they do not close one while a request is on its way.
pub const HTTPS_POOL_IDLE_MAX: Duration = Duration::from_secs(1);
/// The maximum number of unused connections to one task.
pub const HTTPS_POOL_LINKS_MAX: usize = 256;
/// A client with more requests that wait for a response lets other clients take those connections first.
pub(crate) const HTTPS_POOL_BUSY_REQUESTS: usize = 64;
/// How long such another client waits for one, before it opens a new connection. A busy task
/// answers in batches.
pub(crate) const HTTPS_POOL_WAIT_MAX: Duration = Duration::from_secs(1);
/// How often it looks during this time.
pub(crate) const HTTPS_POOL_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The maximum number of requests that wait in this way for one task.
pub(crate) const HTTPS_POOL_WAITERS_MAX: usize = 64;
/// The maximum number of recent requests of such a client that wait for each task. Further ones wait in the node.
pub(crate) const HTTPS_WINDOW_REQUESTS_MAX: u32 = 256;
/// How long a request counts as recent. Afterwards, it may be waiting for something other than its turn.
pub(crate) const HTTPS_WINDOW_TIME_MAX: Duration = Duration::from_secs(1);
/// That window grows with the tasks of a service, up to this number of them.
pub(crate) const HTTPS_WINDOW_TASKS_MAX: u32 = 64;
/// The maximum number of connections that are tried for one request.
pub const HTTPS_ATTEMPTS_MAX: usize = 4;
/// A node looks at this many cookies with the name of the one for sticky sessions.
pub const HTTPS_STICKY_COOKIES_MAX: usize = 4;
/// The maximum number of connections that a node opens to one port of a service at the same time.
pub const HTTPS_CONNECTING_MAX: usize = 64;
/// The same for the requests of one client.
pub(crate) const HTTPS_CONNECTING_PER_CLIENT_MAX: usize = 32;

/// How long a request waits for a task before its node is probed, and the pause between two probes.
pub(crate) const HTTPS_PROBE_INTERVAL: Duration = Duration::from_millis(200);
/// A node that does not answer within this time is silent. See `https/upstream/liveness.rs`.
pub(crate) const HTTPS_PROBE_TIMEOUT: Duration = Duration::from_millis(700);
/// This time is measured in so many parts.
pub(crate) const HTTPS_PROBE_TIMEOUT_PARTS: u32 = 7;
/// How long a silent node is probed and avoided after the last request has waited for it.
pub(crate) const HTTPS_SILENCE_MAX: Duration = Duration::from_secs(30);
/// A request goes to another task after at most this many silent nodes.
pub(crate) const HTTPS_SILENT_NODES_MAX: usize = 3;

/// The maximum size of the body of a request to the dashboard.
pub const DASHBOARD_BODY_BYTES_MAX: usize = 64 << 10;
/// A node asks a manager again about a visitor of a route with `access=` after this time.
pub const GATE_PASS_LIFE: Duration = Duration::from_secs(2);
/// While no manager can answer, a visitor keeps its access for this long.
pub const GATE_PASS_OUTAGE_MAX: Duration = Duration::from_secs(60);
/// The timeout for the answer of a manager about a visitor.
pub const GATE_TIMEOUT: Duration = Duration::from_secs(5);
/// The most visitors that a node remembers. It asks about the others for each request.
pub const GATE_PASSES_MAX: usize = 20_000;
/// A longer cookie is no session.
pub const GATE_TOKEN_BYTES_MAX: usize = 64;
