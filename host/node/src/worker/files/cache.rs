//! Shares secrets and configs between the tasks of a node, and also the requests for them.
//!
//! The tasks of a service start together. With one request for each, a manager would get thousands
//! at once, and send the same bytes to each node many times.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use minicloud_core::id::FileId;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tracing::debug;

use crate::limits::{FILES_RETRY_DELAY, FILES_WAIT_MAX};
use crate::manager::files::{Content, Denied};

/// The files that tasks of this node use at the moment.
#[derive(Default)]
pub struct FileCache {
    held: Mutex<BTreeMap<FileId, Weak<Content>>>,
    /// Tasks that need the same files take turns.
    turns: Mutex<BTreeMap<BTreeSet<FileId>, Weak<Turn>>>,
}

/// Locked during a request. Contains the reason if the last one failed and can be repeated.
type Turn = tokio::sync::Mutex<Option<String>>;

type Contents = BTreeMap<FileId, Arc<Content>>;

impl FileCache {
    /// Returns the files. `request` gets the missing ones, and returns them in the same order.
    pub(super) async fn get_or_request<F>(
        &self,
        files: BTreeSet<FileId>,
        request: impl Fn(Vec<FileId>) -> F,
    ) -> Result<Contents, String>
    where
        F: Future<Output = Result<Vec<Content>, Denied>>,
    {
        let mut contents = Contents::new();
        if self.fill(&files, &mut contents).is_empty() {
            return Ok(contents);
        }

        let deadline = Instant::now() + FILES_WAIT_MAX;
        let turn = self.turn(&files);
        let mut failure = turn.lock().await;
        loop {
            let missing = self.fill(&files, &mut contents);
            if missing.is_empty() {
                return Ok(contents);
            }
            if let Some(reason) = &*failure
                && Instant::now() >= deadline
            {
                return Err(format!(
                    "no manager can send the secrets and configs of the task: {reason}"
                ));
            }

            match request(missing.clone()).await {
                Ok(received) => {
                    for (file, content) in missing.into_iter().zip(received) {
                        contents.insert(file, self.put(file, content));
                    }
                    *failure = None;
                    return Ok(contents);
                }
                // This concerns only one task, which may have ended.
                Err(Denied::Refused(reason)) => return Err(reason),
                Err(Denied::Later(reason)) => {
                    debug!(reason, "cannot get the files of a task yet");
                    *failure = Some(reason);
                    sleep(FILES_RETRY_DELAY).await;
                }
            }
        }
    }

    /// Adds the files that are in use to `contents`, and returns the others.
    fn fill(&self, files: &BTreeSet<FileId>, contents: &mut Contents) -> Vec<FileId> {
        let held = self.held.lock();
        let mut missing = Vec::new();
        for &file in files {
            match held.get(&file).and_then(Weak::upgrade) {
                Some(content) => {
                    contents.insert(file, content);
                }
                None => missing.push(file),
            }
        }
        missing
    }

    fn put(&self, file: FileId, content: Content) -> Arc<Content> {
        let content = Arc::new(content);
        let mut held = self.held.lock();
        held.retain(|_, content| content.strong_count() > 0);
        held.insert(file, Arc::downgrade(&content));
        content
    }

    fn turn(&self, files: &BTreeSet<FileId>) -> Arc<Turn> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| turn.strong_count() > 0);

        let turn = turns.get(files).and_then(Weak::upgrade).unwrap_or_default();
        turns.insert(files.clone(), Arc::downgrade(&turn));
        turn
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::time::Duration;

    use futures::future::join_all;

    use super::*;

    /// Starts 50 tasks. Each request takes a second, and `deny` gets its number. Returns the errors
    /// of the tasks, and the number of requests.
    async fn start_tasks(deny: impl Fn(u64) -> Option<Denied>) -> (Vec<String>, u64) {
        let (cache, requests) = (FileCache::default(), Cell::new(0));
        let request = |_| async {
            let number = requests.replace(requests.get() + 1);
            sleep(Duration::from_secs(1)).await;
            deny(number).map_or(Ok(vec![Content::new(b"key".to_vec().into())]), Err)
        };

        let mut errors = Vec::new();
        let tasks = (0..50).map(|_| cache.get_or_request([FileId(1)].into(), request));
        for result in join_all(tasks).await {
            match result {
                Ok(contents) => assert_eq!(contents[&FileId(1)].bytes(), "key"),
                Err(error) => errors.push(error),
            }
        }
        (errors, requests.get())
    }

    #[tokio::test(start_paused = true)]
    async fn tasks_share_a_request_and_its_retries() {
        let deny = |number| (number < 2).then(|| Denied::Later("busy".into()));
        assert_eq!(start_tasks(deny).await, (Vec::new(), 3));
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_fails_only_its_task() {
        let deny = |number| (number == 0).then(|| Denied::Refused("ended".into()));
        assert_eq!(start_tasks(deny).await, (vec!["ended".into()], 2));
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_tasks_fail_together_with_the_reason() {
        let started = Instant::now();
        let (errors, requests) = start_tasks(|_| Some(Denied::Later("busy".into()))).await;

        assert_eq!(errors.len(), 50);
        assert!(errors.iter().all(|error| error.ends_with(": busy")));
        assert!(requests <= FILES_WAIT_MAX.as_secs());
        assert!(started.elapsed() < FILES_WAIT_MAX + Duration::from_secs(2));
    }
}
