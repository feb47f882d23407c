//! `wasi:keyvalue`: the buckets of a task, which Redis servers store.
//!
//! `interfaces` links the functions, `bucket` turns them into commands, `pool` keeps the connections, and
//! `connection` implements the protocol. All of this runs inside the call of the guest. Its memory and CPU
//! time therefore count against the task, and it ends if the guest is cancelled.
//!
//! Decision 29 explains why the crate `redis` is not used.
mod bucket;
mod connection;
mod interfaces;
mod pool;

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_core::limits::BUCKET_TEXT_BYTES_MAX;
use minicloud_net::NetError;
use minicloud_net::monitor::Cause;

use crate::guest::store::TaskContext;
use crate::limits::{KEYVALUE_BATCH_KEYS_MAX, KEYVALUE_TIMEOUT};
use crate::spec::GuestBucket;
use pool::Pool;

pub(crate) use interfaces::add_to_linker;

/// The bucket that the empty name opens. Components for wasmCloud and wasmtime use the empty name, and those
/// for Spin use this one.
const DEFAULT_NAME: &str = "default";

/// The buckets of a task. All of its instances share them.
pub(crate) struct Buckets {
    pools: Vec<Pool>,
    has_logged_unknown_name: AtomicBool,
}

/// Why a call failed.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("cannot connect: {0}")]
    Connect(#[from] NetError),
    #[error("the connection failed: {0}")]
    Io(#[from] io::Error),
    #[error("no reply within {KEYVALUE_TIMEOUT:?}")]
    Timeout,
    #[error("the server replied: {0}")]
    Server(String),
    #[error("invalid reply: check that the URL names a Redis server")]
    InvalidReply,
    #[error("the reply is too large")]
    ReplyTooLarge,
    #[error("the task has too little memory for the data: raise --limit-memory")]
    Memory,
    #[error("too many keys: the maximum for one call is {KEYVALUE_BATCH_KEYS_MAX}")]
    TooManyKeys,
    #[error("invalid cursor: use one that list-keys has returned")]
    InvalidCursor,
    #[error("the number is out of range: use 0 to {}", i64::MAX)]
    OutOfRange,
}

impl Buckets {
    /// Opens no connection yet.
    pub(crate) fn new(buckets: &[GuestBucket]) -> Buckets {
        Buckets {
            pools: buckets.iter().cloned().map(Pool::new).collect(),
            has_logged_unknown_name: AtomicBool::new(false),
        }
    }

    /// Returns the index of a bucket. Explains the first unknown name in the log of the task.
    fn find(&self, task: &TaskContext, name: &str) -> Option<u32> {
        let name = if name.is_empty() { DEFAULT_NAME } else { name };
        let index = self.pools.iter().position(|pool| pool.spec().name == name);

        if index.is_none() {
            task.net.refusals().count(Cause::UnknownBucket, name);
        }
        if index.is_none() && !self.has_logged_unknown_name.swap(true, Ordering::Relaxed) {
            let name = name[..name.floor_char_boundary(BUCKET_TEXT_BYTES_MAX)].escape_debug();
            task.log_error(&format!(
                "no such key-value bucket: {name}; add it with --keyvalue {name}=redis://HOST"
            ));
        }
        index.map(|index| index as u32)
    }
}
