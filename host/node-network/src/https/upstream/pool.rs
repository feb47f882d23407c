//! The unused connections of a node to the tasks of routes. All clients share those with HTTP/1.1.
//!
//! An overloaded task stops accepting, so a new connection can wait in its backlog for as long as a busy client
//! keeps the accepted ones in use. Other clients therefore wait for one of those, and get it first.
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::{NodeId, ServiceId, TaskId};
use minicloud_core::spec::HttpVersion;
use minicloud_net::{Lease, RouteTable};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::link::Link;
use crate::https::fairness::share::Share;
use crate::limits::{
    HTTPS_IDLE_TIMEOUT, HTTPS_POOL_IDLE_MAX, HTTPS_POOL_LINKS_MAX, HTTPS_POOL_POLL_INTERVAL,
    HTTPS_POOL_WAIT_MAX, HTTPS_POOL_WAITERS_MAX,
};

#[derive(Default)]
pub(crate) struct Pool(Mutex<HashMap<Key, Links>>);

/// The links to one task.
#[derive(Default)]
struct Links {
    /// With the time of their last use. The latest one is last.
    unused: Vec<(Link, Instant)>,
    /// When a busy client has last taken one that others could use.
    contested_at: Option<Instant>,
    /// Each request that waits for a link holds a clone.
    waiters: Arc<()>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub service: ServiceId,
    pub task: TaskId,
    /// `None` means the HTTP port of the task.
    pub port: Option<u16>,
    pub version: HttpVersion,
}

/// A request with its response. Both bodies hold it, because either can outlast the other.
pub(crate) struct Exchange {
    pool: Arc<Pool>,
    key: Key,
    load: Lease,
}

impl Pool {
    pub(crate) fn take(&self, key: Key, user: &Share) -> Option<Link> {
        let mut pool = self.0.lock();
        let links = pool.get_mut(&key)?;
        let is_contested = key.version == HttpVersion::Http1 && user.is_busy();
        let reserved = if is_contested { links.waiting() } else { 0 };

        let latest_first = (0..links.unused.len()).rev();
        let mut usable = latest_first.filter(|position| links.unused[*position].0.can_serve(user));
        let position = usable.nth(reserved)?;
        if is_contested {
            links.contested_at = Some(Instant::now());
        }
        Some(links.unused.remove(position).0)
    }

    /// Waits briefly for a link that a busy client would take otherwise. Returns at once if there is no such client.
    pub(crate) async fn take_from_busy_client(&self, key: Key, user: &Share) -> Option<Link> {
        let may_wait = |links: &&Links| {
            links.is_contested() && links.waiting() < HTTPS_POOL_WAITERS_MAX && !user.is_busy()
        };
        let _waiter = self.0.lock().get(&key).filter(may_wait)?.waiters.clone();

        // A link becomes ready a moment after its return, and nothing reports that.
        let deadline = Instant::now() + HTTPS_POOL_WAIT_MAX;
        while Instant::now() < deadline {
            sleep(HTTPS_POOL_POLL_INTERVAL).await;
            if let Some(link) = self.take(key, user) {
                return Some(link);
            }
        }
        None
    }

    pub(crate) fn exchange(self: &Arc<Self>, key: Key, load: Lease) -> Arc<Exchange> {
        Arc::new(Exchange {
            pool: self.clone(),
            key,
            load,
        })
    }

    pub(crate) fn close_idle(&self, routes: &RouteTable) {
        self.0.lock().retain(|key, links| {
            links.unused.retain(|(link, used_at)| {
                !link.is_useless() && used_at.elapsed() < keep_time(link, key, routes)
            });
            !links.unused.is_empty() || links.is_contested() || links.waiting() > 0
        });
    }

    fn put(&self, key: Key, link: Link) {
        let mut pool = self.0.lock();
        let links = &mut pool.entry(key).or_default().unused;
        if links.len() < HTTPS_POOL_LINKS_MAX && !link.is_useless() {
            links.push((link, Instant::now()));
        }
    }
}

impl Links {
    fn is_contested(&self) -> bool {
        self.contested_at
            .is_some_and(|at| at.elapsed() < HTTPS_POOL_WAIT_MAX)
    }

    fn waiting(&self) -> usize {
        Arc::strong_count(&self.waiters) - 1
    }
}

impl Exchange {
    pub(crate) fn task(&self) -> TaskId {
        self.load.task
    }

    /// Returns the node of the task.
    pub(crate) fn node(&self) -> NodeId {
        self.load.node
    }

    /// Takes the link back after a complete response.
    pub(crate) fn release(self: &Arc<Self>, link: Link) {
        let is_uploading = Arc::strong_count(self) > 1;
        if is_uploading {
            link.close_after_upload();
        } else {
            self.pool.put(self.key, link);
        }
    }

    /// Closes the unused links to the same task. If one link has failed, the others probably would too.
    pub(crate) fn close_siblings(&self) {
        if let Some(links) = self.pool.0.lock().get_mut(&self.key) {
            links.unused.retain(|(link, _)| !link.is_ready());
        }
    }
}

/// A link that is not ready still sends the end of an upload. A task that stops waits for its links.
fn keep_time(link: &Link, key: &Key, routes: &RouteTable) -> Duration {
    if !link.is_ready() {
        HTTPS_IDLE_TIMEOUT
    } else if routes.can_lease(key.service, key.task) {
        HTTPS_POOL_IDLE_MAX
    } else {
        Duration::ZERO
    }
}
