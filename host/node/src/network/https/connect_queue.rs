//! The requests that need a new connection to a service.
//!
//! An attempt to connect polls the tasks until one has room. Thousands of attempts for one overloaded service
//! would leave no time for other routes, so most of them wait here instead.
use std::collections::HashMap;
use std::sync::Arc;

use minicloud_core::http_table::HttpTarget;
use minicloud_core::id::ServiceId;
use minicloud_core::limits::CONNECT_READY_WAIT;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::limits::HTTPS_CONNECTING_MAX;

/// One queue for each service and port.
#[derive(Default)]
pub struct ConnectQueues(Mutex<HashMap<(ServiceId, u16), Arc<Semaphore>>>);

impl ConnectQueues {
    /// Returns `None` after a timeout. The turn lasts until the result is dropped.
    pub async fn wait_for_turn(&self, target: HttpTarget) -> Option<OwnedSemaphorePermit> {
        let waiting = self.queue(target).acquire_owned();
        timeout(CONNECT_READY_WAIT, waiting).await.ok()?.ok()
    }

    pub fn forget_unused(&self) {
        self.0
            .lock()
            .retain(|_, queue| Arc::strong_count(queue) > 1);
    }

    fn queue(&self, target: HttpTarget) -> Arc<Semaphore> {
        let mut queues = self.0.lock();
        let queue = queues.entry((target.service, target.port));
        queue
            .or_insert_with(|| Arc::new(Semaphore::new(HTTPS_CONNECTING_MAX)))
            .clone()
    }
}
