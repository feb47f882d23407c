//! Provides the file of a component, and starts a `search` if this node does not have it. The API
//! gets the result of one search. For a task of the agent, the search is repeated.
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use minicloud_core::spec::{Digest, Image};
use minicloud_node_base::backoff::Backoff;
use tokio::time::{Instant, sleep};

use super::search::{Found, Missing, Workers};
use super::{ImageError, Images};
use crate::limits::{IMAGE_RETRY_DELAY_FIRST, IMAGE_RETRY_DELAY_MAX};
use crate::worker::agent::ImageSource;

/// What the callers that wait for one component share.
#[derive(Default)]
pub(super) struct Fetch {
    /// The number of searches that have started.
    searches: AtomicU64,
    /// Locked during a search.
    failed: tokio::sync::Mutex<Option<FailedSearch>>,
}

struct FailedSearch {
    /// Counts from 0.
    number: u64,
    workers: Workers,
    missing: Missing,
}

impl Images {
    /// Returns the file of a component. Fetches it from a peer if it is missing. Simultaneous
    /// callers share one fetch.
    pub async fn ensure(&self, digest: Digest) -> Result<PathBuf, ImageError> {
        let found = self.attempt(digest, Workers::All).await?;
        found.map_err(|missing| missing.into_error(digest))
    }

    /// Like [`Images::ensure`], but waits for managers that are busy or do not answer.
    async fn ensure_with_retries(&self, digest: Digest) -> Result<PathBuf, ImageError> {
        let (started, peers) = (Instant::now(), self.shared.peers.clone());
        let mut backoff = Backoff::new(IMAGE_RETRY_DELAY_FIRST, IMAGE_RETRY_DELAY_MAX)
            .with_jitter(50, move || peers.random());

        let mut deadline = started;
        loop {
            let missing = match self.attempt(digest, Workers::Sample).await? {
                Ok(path) => return Ok(path),
                Err(missing) => missing,
            };

            // A busy manager sometimes does not answer at all. That must not shorten the wait.
            deadline = deadline.max(started + missing.retry_for);
            if missing.retry_for.is_zero() || Instant::now() >= deadline {
                return Err(missing.into_error(digest));
            }
            sleep(backoff.next_delay()).await;
        }
    }

    async fn attempt(&self, digest: Digest, workers: Workers) -> io::Result<Found> {
        let fetches = &self.shared.fetches;
        let fetch = fetches.lock().entry(digest).or_default().clone();
        let found = self.join(&fetch, digest, workers).await;

        drop(fetch);
        fetches
            .lock()
            .retain(|_, fetch| Arc::strong_count(fetch) > 1);
        found
    }

    /// Waits for the earlier callers, and searches unless one of them has the answer.
    async fn join(&self, fetch: &Fetch, digest: Digest, workers: Workers) -> io::Result<Found> {
        let earlier_searches = fetch.searches.load(Ordering::Relaxed);
        if let Some(path) = self.shared.store.verified(digest).await? {
            return Ok(Ok(path));
        }

        let mut failed = fetch.failed.lock().await;
        if let Some(path) = self.local(digest).await? {
            return Ok(Ok(path));
        }

        // A search that started before this call can have missed an upload that the caller knows of.
        if let Some(search) = &*failed
            && search.number >= earlier_searches
            && search.workers >= workers
        {
            return Ok(Err(search.missing.clone()));
        }

        let number = fetch.searches.fetch_add(1, Ordering::Relaxed);
        let found = self.search(digest, workers).await?;
        *failed = found.clone().err().map(|missing| FailedSearch {
            number,
            workers,
            missing,
        });
        Ok(found)
    }

    /// Returns the file of the component if this node or the binary has it.
    pub(super) async fn local(&self, digest: Digest) -> io::Result<Option<PathBuf>> {
        if let Some(path) = self.shared.store.verified(digest).await? {
            return Ok(Some(path));
        }
        match self.bundled(digest) {
            Some(bundled) => self
                .shared
                .store
                .write(digest, &(bundled.component)())
                .await
                .map(Some),
            None => Ok(None),
        }
    }
}

#[async_trait]
impl ImageSource for Images {
    async fn ensure(&self, digest: Digest) -> Result<PathBuf, String> {
        let fetched = self.ensure_with_retries(digest).await;
        fetched.map_err(|error| error.to_string())
    }

    async fn replacement(&self, image: &Image) -> Option<Digest> {
        // Each task whose component has failed calls this, and most images need no search.
        self.bundled_with_name_of(image)?;

        let found = self.attempt(image.digest, Workers::Sample).await.ok()?;
        self.successor(image, &found.err()?.into_error(image.digest))
    }
}
