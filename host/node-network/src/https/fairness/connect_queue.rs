//! The requests that need a new connection to a service.
//!
//! An attempt to connect polls the tasks until one has room. Thousands of attempts for one overloaded service
//! would leave no time for other routes, so most of them wait here instead. They first wait in a queue of
//! their client, so that one client cannot fill that of the service.
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use minicloud_core::http_table::HttpTarget;
use minicloud_core::id::ServiceId;
use minicloud_net::client_of;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use crate::limits::{HTTPS_CONNECTING_MAX, HTTPS_CONNECTING_PER_CLIENT_MAX};

#[derive(Default)]
pub(crate) struct ConnectQueues(Mutex<HashMap<Key, Arc<Semaphore>>>);

/// A service, its port, and one client or all of them.
type Key = (ServiceId, u16, Option<IpAddr>);

impl ConnectQueues {
    /// Returns `None` at the deadline. The turn lasts until the result is dropped.
    pub(crate) async fn wait_for_turn(
        &self,
        target: HttpTarget,
        client: IpAddr,
        deadline: Instant,
    ) -> Option<[OwnedSemaphorePermit; 2]> {
        let waiting = async {
            let of_client = self.queue(target, Some(client_of(client)));
            let of_client = of_client.acquire_owned().await.ok()?;
            let of_all = self.queue(target, None).acquire_owned().await.ok()?;
            Some([of_client, of_all])
        };
        timeout_at(deadline, waiting).await.ok()?
    }

    pub(crate) fn forget_unused(&self) {
        self.0
            .lock()
            .retain(|_, queue| Arc::strong_count(queue) > 1);
    }

    fn queue(&self, target: HttpTarget, client: Option<IpAddr>) -> Arc<Semaphore> {
        let turns = match client {
            Some(_) => HTTPS_CONNECTING_PER_CLIENT_MAX,
            None => HTTPS_CONNECTING_MAX,
        };

        let mut queues = self.0.lock();
        let queue = queues.entry((target.service, target.port, client));
        queue
            .or_insert_with(|| Arc::new(Semaphore::new(turns)))
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use minicloud_core::limits::CONNECT_READY_WAIT;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn one_client_cannot_take_all_turns() {
        let queues = ConnectQueues::default();
        let target = HttpTarget {
            service: ServiceId(1),
            port: 80,
            follows_http_port: true,
            protocol: None,
        };
        let turn = |client: u8| {
            let deadline = Instant::now() + CONNECT_READY_WAIT;
            queues.wait_for_turn(target, [192, 0, 2, client].into(), deadline)
        };

        let _flood = join_all((0..2 * HTTPS_CONNECTING_MAX).map(|_| turn(1))).await;
        assert!(turn(2).await.is_some());
    }
}
