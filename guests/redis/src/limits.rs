//! All limits and intervals of this server.

use std::time::Duration;

/// The maximum length of a bulk string, and therefore of a value (`proto-max-bulk-len`). Redis
/// allows 512 MB. A task has only 256 MiB of memory by default, and several copies of a value exist
/// while it is written or read.
pub const BULK_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The maximum length of all arguments of one request together.
pub const REQUEST_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The maximum number of arguments of one request.
pub const REQUEST_ITEMS_MAX: usize = 1024 * 1024;
/// The maximum length of an inline command and of a line that contains a length.
pub const INLINE_BYTES_MAX: usize = 64 * 1024;
/// The maximum length of the arguments of all commands that one `MULTI` queues.
pub const TRANSACTION_BYTES_MAX: usize = 32 * 1024 * 1024;
/// If more output than this is waiting, the next command of the client waits until the client has
/// read its replies.
pub const OUTPUT_BYTES_HIGH: usize = 256 * 1024;
/// If more output than this is waiting for a subscriber, the subscriber is disconnected.
pub const PUSHED_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The maximum number of connected clients.
pub const CLIENTS_MAX: usize = 4096;
/// The number of databases that `SELECT` can choose from.
pub const DATABASES: usize = 16;
/// The number of bytes that the first read of a client asks for.
pub const READ_BYTES_MIN: usize = 4 * 1024;
/// The maximum number of bytes that a read asks for. Up to this limit, each read that the client
/// fills doubles the size of the next one.
pub const READ_BYTES_MAX: usize = 64 * 1024;
/// The number of reads of one client after which other clients get a turn.
pub const READS_PER_TURN: u32 = 16;
/// The maximum time for sending the last bytes of a closed connection.
pub const CLIENT_LINGER: Duration = Duration::from_secs(5);
/// The delay after a failed write to the append-only file.
pub const WRITE_RETRY: Duration = Duration::from_secs(1);
/// The time for which the reply to a write waits while the file cannot be written. A failed rewrite frees space.
pub const UNSAVED_REPLY_WAIT: Duration = Duration::from_secs(2);
/// The interval between two syncs of the append-only file with `appendfsync everysec`.
pub const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The append-only file is rewritten when it has doubled in size and has at least this size.
pub const REWRITE_BYTES_MIN: u64 = 64 * 1024 * 1024;
/// The size of one append during a rewrite.
pub const REWRITE_STEP_BYTES: usize = 256 * 1024;
/// A rewrite can finish when at most this many changed keys are left to write.
pub const REWRITE_CHANGES_FEW: usize = 256;
/// A rewrite finishes after this many rounds, even if more changed keys are left to write.
pub const REWRITE_ROUNDS_MAX: u32 = 8;
/// The memory that an argument needs in addition to its bytes.
pub const ARGUMENT_BYTES: usize = 32;
/// The maximum number of copies of a request in memory: the received bytes, the arguments, the
/// value, the logged command, and the journal, whose buffer can double in size.
pub const REQUEST_COPIES: usize = 6;
/// The maximum number of copies of a reply in memory: the reply and the output, whose buffer can
/// double in size.
pub const REPLY_COPIES: usize = 3;
/// Requests and replies up to this size are handled without a check of the free memory.
pub const SMALL_BYTES: usize = 64 * 1024;
/// The memory that must be free in addition to the estimated need of an operation, because a table
/// that grows allocates a large block at once.
pub const MEMORY_HEADROOM_BYTES: usize = 32 * 1024 * 1024;
/// A pop up to this size may use the headroom, so that clients can empty the queue of a full server.
pub const POP_BYTES_UNCHECKED_MAX: usize = MEMORY_HEADROOM_BYTES / 8;
/// Below this memory usage, small commands run without a check of the free memory.
pub const MEMORY_PROBE_FROM_BYTES: usize = 32 * 1024 * 1024;
/// The maximum number of arguments of a request before the client has sent the password.
pub const UNAUTHENTICATED_ITEMS_MAX: usize = 10;
/// The maximum size of a request before the client has sent the password. It is below
/// `SMALL_BYTES`, so such a request claims no memory.
pub const UNAUTHENTICATED_REQUEST_BYTES_MAX: usize = 4 * 1024;
/// The maximum length of the password, which must fit in such a request.
pub const PASSWORD_BYTES_MAX: usize = 2 * 1024;
/// The number of bytes that a read asks for before the client has sent the password.
pub const UNAUTHENTICATED_READ_BYTES: usize = 512;
/// A client that has not sent the password is disconnected if more output than this is waiting.
pub const UNAUTHENTICATED_OUTPUT_BYTES_MAX: usize = 1024;
/// The maximum number of clients that have not sent the password. A new one replaces an older one.
pub const UNAUTHENTICATED_CLIENTS_MAX: usize = 512;
/// An upper estimate of the memory of such a client: its session, request and buffers.
pub const UNAUTHENTICATED_CLIENT_BYTES: usize = 20 * 1024;
/// A client that sends more than this while it is blocked is disconnected.
pub const BLOCKED_INPUT_BYTES_MAX: usize = 32 * 1024 * 1024;
/// A blocked client compares its deadline with the clock at least this often.
pub const BLOCKED_SLEEP_MAX: Duration = Duration::from_secs(3600);
/// The number of random keys of each database among which a key to evict is chosen.
pub const EVICTION_SAMPLES: usize = 10;
/// The maximum number of keys that one command evicts, so that other clients do not wait long.
pub const EVICTIONS_MAX: usize = 10_000;
/// The maximum number of keys that one command evicts so that the table of keys need not grow.
pub const EVICTIONS_FOR_GROWTH_MAX: usize = 64;
/// Eviction starts at most this far below the memory usage at which the task would reject writes.
pub const EVICTION_RESERVE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// In a small task, that reserve is the memory usage divided by this number.
pub const EVICTION_RESERVE_DIVISOR: usize = 2;
/// The divisor if `maxmemory` is set. The size that the user asks for matters more than the reserve.
pub const EVICTION_RESERVE_DIVISOR_WITH_MAXMEMORY: usize = 8;
