//! The limits and timeouts of buckets.
use std::time::Duration;

/// A restore of a volume repeats a request for this long, if the server is busy or the connection fails.
pub(crate) const BACKUP_RESTORE_RETRY_TIMEOUT: Duration = Duration::from_secs(300);
/// The time for a bucket to answer a request, and to send the next byte of its answer.
pub(crate) const BUCKET_STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// An upload to a bucket gets one more second for so many bytes.
pub(crate) const BUCKET_SECOND_BYTES: u64 = 2_000;
/// The first attempt of an upload for a continuous backup gets one more second for so many bytes.
pub(crate) const BUCKET_SECOND_BYTES_USUAL: u64 = 64_000;
/// The maximum size of an object of a backup, also after its decompression.
pub(crate) const OBJECT_BYTES_MAX: usize = 256 << 20;
