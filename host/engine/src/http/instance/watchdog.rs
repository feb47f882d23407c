//! Notices that a WASI 0.3 instance is blocked: its guest computes or waits in a synchronous call, so no
//! other call can begin.
//!
//! A guest may do this while nobody needs the instance. It is needed when a request arrives, and when a
//! client gives up on a call.
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;
use tokio::time::sleep;

use crate::guest::store::TaskContext;
use crate::limits::BLOCKED_SHARE;

/// The number of checks in a row that must find the instance blocked. Unlike one long timer, they do not
/// all expire while the process is frozen.
const CHECKS: u32 = 8;

#[derive(Default)]
pub(super) struct Watchdog {
    is_needed: AtomicBool,
    /// Whether the instance was able to take a call since the last check.
    was_responsive: AtomicBool,
    needed: Notify,
}

/// Makes the instance needed if it is dropped.
struct Client<'a>(&'a Watchdog);

impl Watchdog {
    /// Waits for the answer to a request that has just arrived.
    pub(super) async fn watch<T>(&self, answer: impl Future<Output = T>) -> T {
        self.need();

        let client = Client(self);
        let answer = answer.await;
        std::mem::forget(client);
        answer
    }

    pub(super) fn record_progress(&self, requests_waiting: usize) {
        self.was_responsive.store(true, Ordering::Relaxed);
        if requests_waiting == 0 {
            self.is_needed.store(false, Ordering::Relaxed);
        }
    }

    /// Returns when the instance was needed and blocked for too long, and says so in the log of its task.
    pub(super) async fn report_blocked(&self, context: &TaskContext) {
        let Some(timeout) = context.spec.request_timeout else {
            return std::future::pending().await;
        };
        let patience = timeout / BLOCKED_SHARE;

        let mut failed_checks = 0;
        while failed_checks < CHECKS {
            if !self.is_needed.load(Ordering::Relaxed) {
                failed_checks = 0;
                self.needed.notified().await;
            }

            self.was_responsive.store(false, Ordering::Relaxed);
            sleep(patience / CHECKS).await;
            if self.was_responsive.load(Ordering::Relaxed) {
                failed_checks = 0;
            } else if self.is_needed.load(Ordering::Relaxed) {
                failed_checks += 1;
            }
        }

        context.log_error(&format!(
            "minicloud: an instance was blocked for {patience:?} and is replaced; if it needs longer, raise --request-timeout"
        ));
    }

    pub(super) fn need(&self) {
        if !self.is_needed.swap(true, Ordering::Relaxed) {
            self.needed.notify_one();
        }
    }
}

impl Drop for Client<'_> {
    fn drop(&mut self) {
        self.0.need();
    }
}
