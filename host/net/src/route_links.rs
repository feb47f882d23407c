//! Counts the connections that nodes have to one task for the requests of HTTP routes.
//!
//! A node closes such a connection soon after its last request. The engine therefore knows when it can end a
//! server without losing a request.
use tokio::sync::watch;

/// Clones share the count. They do not keep the task attached.
#[derive(Clone, Debug, Default)]
pub struct RouteLinks(watch::Sender<()>);

impl RouteLinks {
    /// Counts one connection until the result is dropped.
    pub(crate) fn add(&self) -> watch::Receiver<()> {
        self.0.subscribe()
    }

    /// Returns when no connection is open.
    pub async fn closed(&self) {
        self.0.closed().await;
    }
}
