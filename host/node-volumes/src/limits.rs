//! The limits and timeouts of the copies of volumes. Sizes are in bytes.
use std::time::Duration;

/// The maximum number of files, folders and links in a volume that has several copies.
pub const COPIED_ENTRIES_MAX: usize = 250_000;
/// A task waits while so many bytes of its changes to a volume have not reached all copies.
pub const COPY_QUEUE_BYTES_MAX: u64 = 16 << 20;
/// Changes without `fsync` are sent to the other copies after this time.
pub const COPY_DELAY: Duration = Duration::from_millis(50);
/// A copy in sync falls behind if it does not answer for this long.
pub const COPY_ANSWER_TIMEOUT: Duration = Duration::from_millis(1_200);
/// A repair starts again if its copy does not answer for this long.
pub const REPAIR_ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// The same, if that copy fills the queue of the task. It doubles with each attempt, so that a slow repair ends.
pub(crate) const REPAIR_ANSWER_TIMEOUT_URGENT: Duration = Duration::from_secs(5);
/// A follower that a task has needed and lost twice within this time is replaced, unless it then works for this long.
pub(crate) const COPY_PROBATION: Duration = Duration::from_secs(30);
/// The maximum number of repairs that one node sends at a time.
pub const REPAIRS_MAX: usize = 2;
/// A task is suspended this long after its node has last heard from a copy in sync.
pub const COPY_LEASE: Duration = Duration::from_secs(1);
/// The interval at which a node renews its lease with each node that follows it.
pub const COPY_LEASE_INTERVAL: Duration = Duration::from_millis(200);
/// A new leader waits this much longer than the lease of the old one, because clocks run at different
/// speeds.
pub const COPY_LEASE_MARGIN: Duration = Duration::from_millis(100);
/// The default interval at which the continuous backup of a volume uploads its changes.
pub const BACKUP_INTERVAL: Duration = Duration::from_secs(4);
/// The shortest interval that a user can choose.
pub const BACKUP_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The longest interval that a user can choose.
pub const BACKUP_INTERVAL_MAX: Duration = Duration::from_secs(3_600);
/// A node checks the owner and the key of a backup at this interval, or at half of the retention.
pub(crate) const BACKUP_OWNER_INTERVAL: Duration = Duration::from_secs(60);
/// A node checks that the bucket has the objects of a backup at this interval, or at half of the retention.
pub const BACKUP_LISTING_INTERVAL: Duration = Duration::from_secs(3_600);
/// If so many bytes of changes wait for a backup or a verification, it must start again.
pub const TAP_BYTES_MAX: u64 = 64 << 20;
/// A continuous backup stores the whole volume again after this time, if it has changed.
pub const BACKUP_BASE_INTERVAL: Duration = Duration::from_secs(24 * 3_600);
/// How long a command waits until the node of a volume leads it, or may write to it.
pub const VOLUME_ACCESS_WAIT: Duration = Duration::from_secs(15);
/// A snapshot or a restore leaves so much of a disk free. On small disks, it leaves a quarter.
pub const STAGE_RESERVED_BYTES_MAX: u64 = 512 << 20;
/// The data of removed volumes is dropped while less of their disk is free. On small disks, the limit is a third.
pub const DELETED_FREE_BYTES_MIN: u64 = 1 << 30;
/// A verification lists at most so many damaged files. It repairs the others too.
pub const FINDINGS_MAX: usize = 100;

/// Snapshots and backups read files in pieces of this size. It is also the size of an object in a bucket.
pub(crate) const PIECE_BYTES: u64 = 4 << 20;
/// The number of objects that one volume uploads or downloads at a time.
pub(crate) const TRANSFERS_MAX: usize = 4;
/// A leader starts writing a file to its disk in pieces of this size, without waiting for an `fsync`.
pub(crate) const WRITEBACK_BYTES: u64 = 1 << 20;
/// A repair, a snapshot or a restore syncs after so many bytes, so that other syncs on its disk do not wait long.
pub(crate) const UNSYNCED_BYTES_MAX: u64 = 32 << 20;
/// Changes are sent without delay when so many bytes have accumulated.
pub(crate) const BATCH_BYTES: u64 = 512 << 10;
/// Changes are compressed for the other copies if a message has at least so many bytes.
pub(crate) const PACKING_BYTES_MIN: usize = 2 << 10;
/// After a message that has not shrunk by a quarter, so many are sent as they are.
pub(crate) const PACKING_SKIPS: u32 = 8;
/// The maximum size of a message between copies.
pub(crate) const COPY_MESSAGE_BYTES_MAX: usize = 4 << 20;
/// A follower receives at most so many messages while its disk is busy. They share the next sync.
pub(crate) const COPY_MESSAGES_AHEAD_MAX: usize = 8;
/// A follower starts a new file of its journal after so many bytes, and applies the old one.
pub(crate) const SEGMENT_BYTES: u64 = 8 << 20;
/// A follower with so many files in its journal accepts changes only after it has applied some.
pub(crate) const SEGMENTS_BUSY: usize = 5;
/// A follower with so many files in its journal refuses further changes.
pub(crate) const SEGMENTS_MAX: usize = 16;
/// A repair compares and sends blocks of this size.
pub(crate) const REPAIR_BLOCK_BYTES: usize = 4 << 10;
/// A repair compares at most so many bytes with one message.
pub(crate) const REPAIR_ROUND_BYTES: u64 = 1 << 20;
/// A repair compares at most so many files with one message.
pub(crate) const REPAIR_ROUND_FILES: usize = 64;
/// The maximum number of such messages that wait for an answer.
pub(crate) const REPAIR_ROUNDS_MAX: usize = 4;
/// The delay after the first failed attempt to reach a copy. It doubles with each further one.
pub(crate) const COPY_RETRY_DELAY_FIRST: Duration = Duration::from_millis(50);
/// The longest delay after a failed attempt to reach a copy, or to use the local one.
pub(crate) const COPY_RETRY_DELAY_MAX: Duration = Duration::from_secs(5);
/// The delay after a volume could not be listed for its first copy. Each attempt pauses its changes.
pub(crate) const SCAN_RETRY_DELAY: Duration = Duration::from_secs(60);
/// The interval at which a leader repeats a request to change the roles.
pub(crate) const PROPOSAL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a node waits for a view that agrees with a request.
pub(crate) const ROLES_WAIT: Duration = Duration::from_secs(1);
/// Timeout for the first message of a stream between copies, and for the renewal of a lease.
pub(crate) const COPY_REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The interval at which each copy checks that some of its files still exist, and have their length.
pub(crate) const PATROL_INTERVAL: Duration = Duration::from_secs(5);
/// The number of files in one such check. A follower checks all before it applies its journal, or leads.
pub(crate) const PATROL_FILES: usize = 1_024;
/// A follower checks so many files before it confirms a change.
pub(crate) const PATROL_FILES_PER_WRITE: usize = 8;
/// The number of periodic checks that a node runs at a time.
pub(crate) const PATROLS_MAX: usize = 2;
/// A busy leader notes on its disk at this interval what all copies in sync have.
pub(crate) const NOTE_INTERVAL: Duration = Duration::from_millis(250);
/// A leader that has lost its last follower waits this long for its note. If its disk is full, it confirms an older one.
pub(crate) const LAST_NOTE_WAIT: Duration = Duration::from_secs(2);
/// A busy leader confirms its note to the cluster at this interval.
pub(crate) const CONFIRM_INTERVAL: Duration = Duration::from_secs(10);
/// How long a follower that has restarted waits for the positions of the other copies before it leads.
pub(crate) const COMPARISON_WAIT: Duration = Duration::from_secs(5);
/// The interval at which a node looks for a folder that is missing.
pub(crate) const FOLDER_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which a node with deleted volumes looks at the time, and at the free space of their disk.
pub(crate) const DELETED_POLL_INTERVAL: Duration = Duration::from_millis(500);
