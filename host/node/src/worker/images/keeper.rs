//! Decides which components a node keeps. Managers keep every component that a service uses, and
//! fetch missing ones. Every node keeps the components of its own tasks and those with a name.
//! Other components are removed when they were not used for [`IMAGE_GRACE`], or earlier if they
//! take too much space.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use minicloud_core::spec::{Digest, Image};
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::ClusterSlot;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use super::Images;
use crate::limits::{IMAGE_GRACE, IMAGE_SWEEP_INTERVAL, IMAGES_UNUSED_BYTES_MAX};
use minicloud_core::view::NodeView;

/// Regularly fetches missing components on managers, and removes unused ones on every node.
pub struct ImageReconciler {
    pub images: Images,
    /// Only managers have a cluster here.
    pub cluster: ClusterSlot,
    pub view: watch::Receiver<Arc<NodeView>>,
}

impl ImageReconciler {
    /// Runs forever.
    pub async fn run(self) {
        loop {
            sleep(IMAGE_SWEEP_INTERVAL).await;
            self.sweep().await;
        }
    }

    async fn sweep(&self) {
        let referred = match self.cluster.get() {
            Some(cluster) => referred_images(&cluster.state()),
            None => BTreeMap::new(),
        };

        // This stores bundled images too, because the next version of the program contains others.
        for image in referred.values() {
            if let Err(error) = self.images.ensure(image.digest).await
                && self.images.successor(image, &error).is_none()
            {
                warn!(%error, "cannot fetch a component that a service uses");
            }
        }

        let view = self.view.borrow().clone();
        let mut kept: BTreeSet<Digest> = referred.into_keys().collect();
        kept.extend(view.tasks.values().map(|task| task.template.image.digest));
        kept.extend(self.images.shared.names.digests());
        if let Err(error) = self.images.collect(&kept).await {
            warn!(%error, "cannot remove unused components");
        }
    }
}

/// Returns the components of all services, of the versions to which they or their stacks can roll back, and of all
/// tasks that have not ended.
pub fn referred(state: &ClusterState) -> BTreeSet<Digest> {
    referred_images(state).into_keys().collect()
}

fn referred_images(state: &ClusterState) -> BTreeMap<Digest, Image> {
    let mut images = BTreeMap::new();
    let mut add = |image: &Image| {
        images.entry(image.digest).or_insert_with(|| image.clone());
    };

    for service in state.services.values() {
        add(&service.spec.task.image);
        if let Some(previous) = &service.previous_spec {
            add(&previous.task.image);
        }
        if let Some(proven) = &service.proven {
            add(&proven.spec.task.image);
        }
    }
    for spec in state.needed_specs() {
        add(&spec.task.image);
    }
    for task in state.tasks.values() {
        if !task.status.state.is_final() {
            add(&state.template(task).image);
        }
    }
    images
}

impl Images {
    /// Removes every component that has no name, to which `state` does not refer, and that is not
    /// in `own`. Returns the removed components with their sizes.
    pub async fn prune(
        &self,
        state: &ClusterState,
        own: BTreeSet<Digest>,
    ) -> std::io::Result<Vec<(Digest, u64)>> {
        let mut kept = referred(state);
        kept.extend(own);
        kept.extend(self.shared.names.digests());
        // Bundled images always have a name, which is not in `names`.
        kept.extend(self.shared.bundled.values().map(|image| image.digest));

        let mut removed = self.shared.store.list().await?;
        removed.retain(|(digest, _)| !kept.contains(digest));
        for (digest, _) in &removed {
            self.shared.store.remove(*digest).await;
        }
        Ok(removed)
    }

    /// Removes components that are not in `referred` and were not used for some time.
    pub(super) async fn collect(&self, referred: &BTreeSet<Digest>) -> std::io::Result<()> {
        let store = &self.shared.store;
        let stored = store.list().await?;
        let mut unused: Vec<_> = stored
            .into_iter()
            .filter(|(digest, _)| !referred.contains(digest))
            .collect();
        unused.sort_by_cached_key(|(digest, _)| store.untouched(*digest));

        let mut bytes: u64 = 0;
        // The most recently used component comes first, so the oldest ones exceed the limit.
        for (digest, size_bytes) in unused {
            bytes += size_bytes;
            if store.untouched(digest) >= IMAGE_GRACE || bytes > IMAGES_UNUSED_BYTES_MAX {
                info!(%digest, "removing an unused component");
                store.remove(digest).await;
            }
        }
        Ok(())
    }
}
