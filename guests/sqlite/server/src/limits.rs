//! The fixed limits of the server. `settings` has those that users can change.

use std::time::Duration;

pub const REQUEST_BYTES_MAX: usize = 16 << 20;
/// The size of the response to a pipeline, and of one row of a cursor.
pub const RESPONSE_BYTES_MAX: usize = 16 << 20;
/// All requests, responses and stored SQL texts together.
pub const BUFFERED_BYTES_MAX: usize = 64 << 20;
/// The requests of a pipeline and the steps of its batches together.
pub const STEPS_MAX: usize = 65_536;
/// Messages of SQLite quote the statement, so longer ones are cut.
pub const MESSAGE_BYTES_MAX: usize = 500;
/// The size of the parts in which a cursor or an export is sent.
pub const CHUNK_BYTES: usize = 64 << 10;

/// SQLite recurses for each wildcard of `LIKE` or `GLOB`. Its own limit would overflow the stack of a task.
pub const PATTERN_BYTES_MAX: i32 = 2000;
/// The size of a compiled pattern of `REGEXP`, and the depth of its parentheses.
pub const REGEXP_BYTES_MAX: usize = 4 << 20;
pub const REGEXP_DEPTH_MAX: u32 = 50;

pub const STREAMS_MAX: usize = 512;
/// The SQL texts that one stream has stored.
pub const STORED_MAX: usize = 1024;
pub const STORED_BYTES_MAX: usize = 1 << 20;

/// The connections that are kept for later streams.
pub const IDLE_CONNECTIONS_MAX: usize = 16;
/// The prepared statements that one connection keeps, and the length of each.
pub const CACHED_STATEMENTS_MAX: usize = 128;
pub const CACHED_SQL_BYTES_MAX: usize = 8 << 10;

/// A stream without a transaction expires after this time without a request.
pub const STREAM_IDLE: Duration = Duration::from_secs(300);
/// The same for a stream whose transaction is in nobody's way, unless the setting is longer.
pub const TRANSACTION_IDLE: Duration = Duration::from_secs(60);
/// Above this size of the WAL, each idle transaction counts as being in the way of a checkpoint.
pub const WAL_BYTES_HIGH: u64 = 64 << 20;
/// The WAL is cut to this size when it starts again.
pub const WAL_BYTES_KEPT: u64 = 8 << 20;
/// The writes to the WAL or to a temporary file that are collected for one call of the host.
pub const WRITE_BUFFER_BYTES_MAX: usize = 256 << 10;

/// If a sync takes this long, the next one can wait for further commits: for half of that time, up to the maximum.
pub const SYNC_SLOW: Duration = Duration::from_millis(1);
pub const GATHERING_MAX: Duration = Duration::from_millis(10);
/// One of so many such syncs waits for its whole time.
pub const GATHERING_PROBE_INTERVAL: u32 = 16;

/// How often the server looks for expired streams, while it has requests.
pub const SWEEP_INTERVAL: Duration = Duration::from_millis(250);
/// If it is so much too late for that, it may not have taken requests meanwhile.
pub const STALL: Duration = Duration::from_secs(1);
/// A request that has run for this time lets others run before its next statement.
pub const TURN: Duration = Duration::from_millis(20);
/// A request may take as long as so many statements that wait and run until their timeouts.
pub const TIMEOUTS_PER_REQUEST: u32 = 2;
/// How long a client may take to send or accept the next part of a body.
pub const TRANSFER_TIMEOUT: Duration = Duration::from_secs(30);
/// SQLite looks at the clock after so many instructions.
pub const INSTRUCTIONS_PER_CHECK: i32 = 2000;
