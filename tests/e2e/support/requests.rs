//! Sends HTTP requests to a published port, and counts those that fail.
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;

use super::http;

/// A client that sends one request after the other until it is dropped.
pub(crate) struct Requests {
    counters: Arc<Counters>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Counters {
    answered: AtomicUsize,
    failed: AtomicUsize,
    stop: AtomicBool,
}

impl Requests {
    pub(crate) fn start(address: SocketAddr) -> Requests {
        let counters = Arc::new(Counters::default());
        let shared = counters.clone();
        let thread = std::thread::spawn(move || {
            while !shared.stop.load(Ordering::Relaxed) {
                let counter = match http(address, "/") {
                    Some((200, _)) => &shared.answered,
                    _ => &shared.failed,
                };
                counter.fetch_add(1, Ordering::Relaxed);
            }
        });
        Requests {
            counters,
            thread: Some(thread),
        }
    }

    pub(crate) fn answered(&self) -> usize {
        self.counters.answered.load(Ordering::Relaxed)
    }

    pub(crate) fn failed(&self) -> usize {
        self.counters.failed.load(Ordering::Relaxed)
    }

    /// Stops after the current request.
    pub(crate) fn stop(&mut self) {
        self.counters.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }

    pub(crate) fn reset_failures(&self) {
        self.counters.failed.store(0, Ordering::Relaxed);
    }
}

impl Drop for Requests {
    fn drop(&mut self) {
        self.stop();
    }
}
