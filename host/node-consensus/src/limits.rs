//! The limits and timeouts of the replicated log and state. Sizes are in bytes.
use std::time::Duration;

/// The interval at which the leader sends heartbeats to the other managers.
pub const RAFT_HEARTBEAT: Duration = Duration::from_millis(130);
/// The maximum number of streams with Raft's messages that a manager serves for each peer. Further
/// ones are refused.
pub const RAFT_STREAMS_PER_PEER_MAX: usize = 32;
/// For how many leases the leader waits for the answer to a heartbeat, before it sends the next. If it receives
/// nothing, the other managers can elect a new leader in this time.
pub(crate) const RAFT_HEARTBEAT_TIMEOUT_LEASES: u32 = 3;
/// The shortest time without a heartbeat after which a manager starts an election.
pub const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(300);
/// The longest time without a heartbeat after which a manager starts an election. It is also the
/// duration of the leader's lease.
pub const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(400);
/// A leader of many nodes can be late, and an election adds to the load. Managers therefore wait this much longer for
/// each other for each node above [`ELECTION_SLACK_FREE_NODES`], unless the process of the leader has ended.
pub(crate) const ELECTION_SLACK_PER_NODE: Duration = Duration::from_millis(40);
/// See [`ELECTION_SLACK_PER_NODE`].
pub(crate) const ELECTION_SLACK_FREE_NODES: usize = 20;
/// The longest such additional time. An election still fits into [`PROPOSE_TIMEOUT`].
pub(crate) const ELECTION_SLACK_MAX: Duration = Duration::from_secs(3);
/// If the process of the leader has ended, the other managers stand for election at this interval.
pub(crate) const EARLY_ELECTION_STEP: Duration = Duration::from_millis(40);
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
/// The maximum number of appends that are on their way to a follower.
pub(crate) const APPENDS_UNANSWERED_MAX: usize = 8;
/// The leader waits so long for another entry that can tell a follower about a commit.
pub(crate) const COMMIT_NOTICE_DELAY: Duration = Duration::from_millis(1);
/// A leader that has heard from a majority within this time bases a change on its own state. Otherwise it asks them first.
pub(crate) const UNCONFIRMED_READ_AGE_MAX: Duration = Duration::from_millis(250);
/// The maximum size of a command. Larger ones are rejected.
pub const COMMAND_BYTES_MAX: usize = 8 << 20;
/// The maximum number of operations in one commit of the log.
pub const LOG_BATCH_OPS_MAX: usize = 512;
/// The maximum number of operations that wait for the writer of the log.
pub const LOG_QUEUE_OPS_MAX: usize = 4_096;
/// The size of the journal. When it is full, its entries move to the database of the log.
pub(crate) const LOG_JOURNAL_BYTES: usize = 512 << 10;
/// The maximum total size of the recent log entries that are kept in memory.
pub const LOG_CACHE_BYTES_MAX: usize = 4 << 20;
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
/// How long a leader waits until another manager has taken over the leadership.
pub const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);
/// A manager counts as reachable for this long after its last answer to the leader.
pub const REACHABLE_WINDOW: Duration = Duration::from_secs(2);

/// The clocks of two managers usually differ by less than this.
pub const CLOCK_DIFFERENCE_MAX: Duration = Duration::from_secs(60);

/// The number of cluster events that a manager keeps. A reader that falls further behind misses
/// some events, and is sent their number.
pub const EVENTS_KEPT_MAX: usize = 8_192;
/// The maximum size of the detail text of an event. Longer ones are truncated.
pub const EVENT_DETAIL_BYTES_MAX: usize = 512;

/// A manager keeps its latest states until this many rows have changed, so that sessions can resume.
pub(crate) const RECENT_ROWS_MIN: usize = 256;
/// It keeps this many more for each node. With 1,000 nodes, that covers several seconds under load.
pub(crate) const RECENT_ROWS_PER_NODE: usize = 10;
/// A manager also keeps at most this many older states, whose views nodes are still receiving.
pub(crate) const KEPT_STATES_MAX: usize = 256;
/// It keeps such a state this long after the leader has last asked for it.
pub(crate) const KEPT_STATE_LIFETIME: Duration = Duration::from_secs(120);
