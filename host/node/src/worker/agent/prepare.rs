//! Fetches and compiles components, once per digest, however many tasks wait for them.
//!
//! This file shares the work between tasks and limits how many components are fetched at a time.
//! The image source fetches components, and the executor compiles them. If this fails, the next
//! task that needs the component tries again.
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::spec::{Digest, Image};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tracing::warn;

use crate::limits::FETCHES_MAX;
use crate::worker::executor::{Executor, TaskError};

/// Provides the files of components.
#[async_trait]
pub trait ImageSource: Send + Sync + 'static {
    /// Returns the file with the component of this digest. Fetches it from another node if
    /// necessary. The error is one line for the user.
    async fn ensure(&self, digest: Digest) -> Result<PathBuf, String>;

    /// Returns the component to run if no node has that of the image.
    async fn replacement(&self, _image: &Image) -> Option<Digest> {
        None
    }
}

/// A component that is ready to run.
#[derive(Clone)]
pub(super) struct Prepared {
    pub(super) digest: Digest,
    pub(super) path: PathBuf,
}

type Outcome = Result<PathBuf, TaskError>;

pub(crate) struct Preparer {
    images: Arc<dyn ImageSource>,
    executor: Arc<dyn Executor>,
    permits: Semaphore,
    digests: Mutex<BTreeMap<Digest, watch::Receiver<Option<Outcome>>>>,
}

impl Preparer {
    pub(super) fn new(images: Arc<dyn ImageSource>, executor: Arc<dyn Executor>) -> Arc<Self> {
        Arc::new(Preparer {
            images,
            executor,
            permits: Semaphore::new(FETCHES_MAX),
            digests: Mutex::default(),
        })
    }

    /// Returns the component if it is already prepared. This is the fast path of every
    /// start but the first.
    pub(super) fn ready(&self, digest: Digest) -> Option<Prepared> {
        let path = self.digests.lock().get(&digest)?.borrow().clone()?.ok()?;
        path.exists().then_some(Prepared { digest, path })
    }

    /// Waits until the component of the image, or its replacement, is prepared. Cancel safe: the
    /// preparation continues.
    pub(super) async fn prepare(self: &Arc<Self>, image: &Image) -> Result<Prepared, TaskError> {
        let digest = image.digest;
        let error = match self.outcome(digest).await {
            Ok(path) => return Ok(Prepared { digest, path }),
            Err(error) => error,
        };

        let digest = self.images.replacement(image).await.ok_or(error)?;
        warn!(
            image = image.name,
            "no node has the bundled image of an earlier version; using that of this version"
        );
        let path = self.outcome(digest).await?;
        Ok(Prepared { digest, path })
    }

    /// Prepares the image of a task that is not assigned yet. Returns whether that has succeeded.
    pub(crate) async fn prepare_ahead(self: &Arc<Self>, image: &Image) -> bool {
        self.prepare(image).await.is_ok()
    }

    /// Fetches and compiles a component that no task needs yet. Returns whether that has succeeded.
    pub(crate) async fn stand_by(&self, digest: Digest) -> bool {
        let Ok(path) = self.images.ensure(digest).await else {
            return false;
        };
        self.executor.compile(digest, &path).await.is_ok()
    }

    /// Waits until the component is prepared, and starts the preparation if necessary.
    async fn outcome(self: &Arc<Self>, digest: Digest) -> Outcome {
        let mut preparation = self.join(digest);
        let outcome = preparation
            .wait_for(Option::is_some)
            .await
            .map(|outcome| outcome.clone());
        match outcome {
            Ok(Some(outcome)) => outcome,
            _ => Err(TaskError::new(
                "the preparation of the component ended without a result",
            )),
        }
    }

    /// Joins the running preparation of the component, or starts a new one.
    fn join(self: &Arc<Self>, digest: Digest) -> watch::Receiver<Option<Outcome>> {
        let mut digests = self.digests.lock();
        if let Some(preparation) = digests.get(&digest)
            && is_usable(preparation)
        {
            return preparation.clone();
        }

        let (done, preparation) = watch::channel(None);
        digests.insert(digest, preparation.clone());

        let preparer = Arc::clone(self);
        crate::spawn(async move {
            let outcome = preparer.work(digest).await;
            done.send_replace(Some(outcome));
        });
        preparation
    }

    async fn work(&self, digest: Digest) -> Outcome {
        let permit = self
            .permits
            .acquire()
            .await
            .map_err(|_| TaskError::new("the node is shutting down"))?;

        let path = self.images.ensure(digest).await.map_err(TaskError::new)?;
        drop(permit);

        // The executor has its own limits, which let fast components pass slow ones.
        self.executor.prepare(digest, &path).await?;
        Ok(path)
    }
}

/// Whether the preparation is still running, or has succeeded and the file still exists. If the
/// sender is gone without a result, the preparation panicked.
fn is_usable(preparation: &watch::Receiver<Option<Outcome>>) -> bool {
    match &*preparation.borrow() {
        None => preparation.has_changed().is_ok(),
        Some(Ok(path)) => path.exists(),
        Some(Err(_)) => false,
    }
}
