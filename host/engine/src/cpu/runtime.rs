//! The Tokio runtimes that run guests. Raft, QUIC and the API run on other threads.
//!
//! The I/O drivers are only for the sockets that HTTP tasks take from published ports.
use std::io;

use tokio::runtime::{Builder, Runtime};

use crate::limits::BLOCKING_THREADS_MAX;

/// The number of turns after which a thread checks its timers. It is small because one turn of a
/// spinning guest lasts a millisecond.
const EVENT_INTERVAL_TURNS: u32 = 4;

/// Starts the runtime that all tasks share.
pub(crate) fn shared_runtime(threads: usize) -> io::Result<Runtime> {
    start("guest", threads)
}

/// Starts a runtime for one saturated guest at a time.
pub(crate) fn dedicated_runtime() -> io::Result<Runtime> {
    start("dedicated-guest", 1)
}

fn start(name: &str, threads: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread()
        .worker_threads(threads)
        .max_blocking_threads(BLOCKING_THREADS_MAX)
        .thread_name(name)
        .on_thread_park(minicloud_heap::trim_thread)
        .enable_all()
        .event_interval(EVENT_INTERVAL_TURNS)
        .build()
}
