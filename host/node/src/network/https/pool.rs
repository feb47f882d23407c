//! The unused connections of a node to the tasks of routes. All clients share those with HTTP/1.1.
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::spec::HttpVersion;
use minicloud_net::{Lease, RouteTable};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::link::Link;
use super::share::Share;
use crate::limits::{HTTPS_IDLE_TIMEOUT, HTTPS_POOL_IDLE_MAX, HTTPS_POOL_LINKS_MAX};

/// The links to each task, with the time of their last use. The latest one is last.
#[derive(Default)]
pub struct Pool(Mutex<HashMap<Key, Vec<(Link, Instant)>>>);

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Key {
    pub service: ServiceId,
    pub task: TaskId,
    /// `None` means the HTTP port of the task.
    pub port: Option<u16>,
    pub version: HttpVersion,
}

/// A request with its response. Both bodies hold it, because either can outlast the other.
pub struct Exchange {
    pool: Arc<Pool>,
    key: Key,
    _load: Lease,
}

impl Pool {
    pub fn take(&self, key: Key, user: &Share) -> Option<Link> {
        let mut pool = self.0.lock();
        let links = pool.get_mut(&key)?;
        let position = links.iter().rposition(|(link, _)| link.can_serve(user))?;
        Some(links.remove(position).0)
    }

    pub fn exchange(self: &Arc<Self>, key: Key, load: Lease) -> Arc<Exchange> {
        Arc::new(Exchange {
            pool: self.clone(),
            key,
            _load: load,
        })
    }

    pub fn close_idle(&self, routes: &RouteTable) {
        self.0.lock().retain(|key, links| {
            links.retain(|(link, used_at)| {
                !link.is_useless() && used_at.elapsed() < keep_time(link, key, routes)
            });
            !links.is_empty()
        });
    }

    fn put(&self, key: Key, link: Link) {
        let mut pool = self.0.lock();
        let links = pool.entry(key).or_default();
        if links.len() < HTTPS_POOL_LINKS_MAX && !link.is_useless() {
            links.push((link, Instant::now()));
        }
    }
}

impl Exchange {
    /// Takes the link back after a complete response.
    pub fn release(self: &Arc<Self>, link: Link) {
        let is_uploading = Arc::strong_count(self) > 1;
        if is_uploading {
            link.close_after_upload();
        } else {
            self.pool.put(self.key, link);
        }
    }

    /// Closes the unused links to the same task. If one link has failed, the others probably would too.
    pub fn close_siblings(&self) {
        if let Some(links) = self.pool.0.lock().get_mut(&self.key) {
            links.retain(|(link, _)| !link.is_ready());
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
