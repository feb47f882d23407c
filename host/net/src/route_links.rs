//! Counts the connections that nodes have to one task for the requests of HTTP routes.
//!
//! A node closes such a connection soon after its last request. The engine therefore knows when it can end a
//! server without losing a request.
use tokio::sync::watch;

use crate::sleep::Sleep;

/// Clones share the count. They do not keep the task attached.
#[derive(Clone, Debug, Default)]
pub struct RouteLinks {
    links: watch::Sender<()>,
    sleep: Option<Sleep>,
}

impl RouteLinks {
    /// Counts one connection until the result is dropped.
    pub(crate) fn add(&self) -> watch::Receiver<()> {
        self.links.subscribe()
    }

    pub(crate) fn with_sleep(&self, sleep: Option<Sleep>) -> RouteLinks {
        RouteLinks {
            links: self.links.clone(),
            sleep,
        }
    }

    /// Returns when no connection is open. Those of a task that has fallen asleep wait for its next instance, so
    /// they do not count.
    pub async fn closed(&self) {
        if !self.sleep.as_ref().is_some_and(Sleep::is_asleep) {
            self.links.closed().await;
        }
    }
}
